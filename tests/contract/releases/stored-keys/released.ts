/**
 * Keeps released.txt: every key that a release has stored, one per line. The recordings lack the files
 * of interrupted operations, such as repair.json, so only this list notices a renamed key in those.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILE = join(__dirname, 'released.txt');

export function releasedNames(): string[] {
  return readFileSync(FILE, 'utf8').trimEnd().split('\n');
}

/** Only adds: a name that a release has lost stays in the list, and fails the test. */
export function addReleasedNames(names: readonly string[]): void {
  writeFileSync(FILE, `${[...new Set([...releasedNames(), ...names])].sort().join('\n')}\n`);
}
