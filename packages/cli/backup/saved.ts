/** Describes the file that `rlog backup` has written, for each form of output. */
import type { BackupFile } from '#storage/backup/file';
import { sizeOf } from '../io/output';

interface Saved {
  /** The result with `--json`. */
  readonly saved: {
    readonly file: string;
    readonly log: string;
    readonly node: string;
    readonly first: number;
    readonly seq: number;
    readonly bytes: number;
    readonly stale?: true;
  };
  readonly cells: readonly (string | number)[];
  readonly sentence: string;
}

export function savedOf({ path, header, end, framesTo: bytes }: BackupFile, stale: boolean): Saved {
  const { log, node, after } = header;
  const first = after.seq + 1;
  const from = after.seq === 0 ? '' : ` from entry ${first}`;
  const isEmpty = after.seq > 0 && after.seq === end.seq;
  const range = isEmpty ? ` with no entry after ${end.seq}` : `${from} up to entry ${end.seq}`;
  return {
    saved: { file: path, log, node, first, seq: end.seq, bytes, ...(stale && { stale }) },
    cells: [path, end.seq, log, node, bytes],
    sentence: `${path} has the log ${log}${range}, as ${node} holds it (${sizeOf(bytes)}).`,
  };
}
