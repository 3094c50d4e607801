/** Interprets the block counts of statfs(2). */
import type { StatsFs } from 'node:fs';

/**
 * Returns the size of the blocks that `blocks` and `bavail` count. That size is `frsize`, which older Node.js
 * releases omit. `bsize` is only the fallback, because it is far larger on virtiofs.
 */
export function blockBytesOf({ bsize, frsize = 0 }: Pick<StatsFs, 'bsize'> & { readonly frsize?: number }): number {
  return frsize > 0 ? frsize : bsize;
}
