/** Controls slow-disk.js in another process. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface DiskPace {
  readonly syncMs?: number;
  readonly bytesPerMs?: number;
  /** No sync ends until another pace is set. */
  readonly isHeld?: true;
  /** Every sync fails with this code. */
  readonly error?: string;
}

/** The environment of a node whose disk follows the file. */
export function pacedBy(file: string): Readonly<Record<string, string>> {
  return { SLOW_DISK: file, NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, 'slow-disk.js'))}` };
}

export function setPace(file: string, pace: DiskPace): void {
  writeFileSync(`${file}.new`, JSON.stringify(pace));
  renameSync(`${file}.new`, file);
}
