/** Tunes V8's heap for a node, which keeps little alive and allocates quickly. */
import { setFlagsFromString } from 'node:v8';

/**
 * The default of Node 20 and 22. Node 24 has four times as much, which costs about 100 MiB. V8 reads
 * it only at startup, so the image and the systemd unit repeat it.
 */
export const SEMI_SPACE_FLAG = '--max-semi-space-size=16';

/**
 * Lets the heap grow 1.7-fold between full collections. V8's own choice is up to fourfold, which takes a busy
 * master far past 200 MiB. After a quiet period it is so low that batches of records trigger one
 * collection after another.
 */
export function steadyHeapGrowth(): void {
  if (!process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag)))
    setFlagsFromString('--heap-growing-percent=70');
}
