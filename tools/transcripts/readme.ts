/**
 * The transcripts of README.md and docs/install.md: each page's first append, on an empty log in a fresh
 * clone.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../build';
import { cloned } from './clone';
import { removeVolume, startCluster, untilAllVote } from './cluster';
import { replay } from './replay';
import { run } from './terminal';

/**
 * The command of docs/install.md uses a pipe, because Windows PowerShell removes double quotes from
 * arguments.
 */
const MARKS = { 'README.md': 'post-and-get', 'docs/install.md': 'first-append' };

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function readme(home: string): Promise<Record<string, string>> {
  const place = await cloned(home);
  const made: Record<string, string> = {};
  for (const [file, mark] of Object.entries(MARKS)) {
    const cluster = await startCluster(place);
    try {
      await untilAllVote();
      Object.assign(made, await replay(place, readFileSync(join(ROOT, file), 'utf8'), [mark]));
    } finally {
      await cluster.stop();
      await removeVolume(place, cluster);
    }
    await run(place, 'rm -r data');
  }
  return made;
}
