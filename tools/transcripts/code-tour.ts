/** The transcripts of docs/code-tour.md: breaks each line in a fresh clone, and records how its command fails. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeTourPage, findBreaks } from '../reference/code-tour';
import { cloned } from './clone';
import { typedLines } from './replay';
import { run } from './terminal';

/** The verdict of the demo without the nodes' log lines, or the first violation that the simulation finds. */
const FAILURE = /✗ failed: .*(?:\n {2}[^|\n]+$)*|^seed \d+ violates .*\nreplay: .*\nwatch: .*/m;

/** @param home an empty folder. @throws Error when a command passes with its break */
export async function codeTour(home: string): Promise<Record<string, string>> {
  const page = codeTourPage();
  const place = await cloned(home);
  const made: Record<string, string> = {};
  for (const { file, from, to, mark } of findBreaks(page)) {
    const [typed = ''] = typedLines(page, mark);
    const path = join(place.cwd, file);
    const source = readFileSync(path, 'utf8');
    writeFileSync(path, source.replace(from, to));
    const failure = FAILURE.exec(await run(place, typed.slice(2)))?.[0];
    writeFileSync(path, source);
    if (failure === undefined) throw new Error(`${mark} does not fail: ${typed}`);
    made[mark] = `${typed}\n${failure}`;
  }
  return made;
}
