/** The transcripts of docs/tutorial.md: its commands and the demo's steps, in a fresh clone of this checkout. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../build';
import { cloned } from './clone';
import { EQUAL, removeVolume, startCluster } from './cluster';
import { exercise } from './exercise';
import { replay, saveListings } from './replay';

/** The echo comes last, because its server still logs after it was killed. */
const WITH_FIXED_ROLES = ['functions', 'append', 'ids', 'all-faults', 'stream', 'update', 'projection', 'echo'];

export function tutorialPage(): string {
  return readFileSync(join(ROOT, 'docs', 'tutorial.md'), 'utf8');
}

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function tutorial(home: string): Promise<Record<string, string>> {
  const page = tutorialPage();
  const place = await cloned(home);
  saveListings(page, place.cwd);
  let cluster = await startCluster(place);
  try {
    const start = place.shown(nodeTable(cluster.text));
    const fixed = await replay(place, page, WITH_FIXED_ROLES);
    await cluster.stop();
    const steps = await exercise(place);
    cluster = await startCluster(place, EQUAL);
    return { start, ...fixed, ...steps, ...(await replay(place, page, ['equal'])) };
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}

function nodeTable(greeting: string): string {
  const table = /^ {2}node +URL.*?RabbitMQ UI[^\n]*/ms.exec(greeting)?.[0];
  if (table === undefined || table.includes('not ready')) throw new Error('npm start did not bring up every node');
  return table;
}
