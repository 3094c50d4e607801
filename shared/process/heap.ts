/** Tunes V8's heap for a node, which keeps little alive and allocates quickly. */
import { setFlagsFromString } from 'node:v8';

/**
 * The default of Node 20 and 22. Node 24 has four times as much, which costs about 100 MiB. V8 reads
 * it only at startup, so the image and the systemd unit repeat it.
 */
export const SEMI_SPACE_FLAG = '--max-semi-space-size=16';

/**
 * By how much the heap grows between full collections. V8's own choice is up to 300 %, which takes a
 * busy node far past 200 MiB. A master keeps twice as much alive as a secondary, whose collections would
 * cost a sixth of the bulk rate at the master's figure.
 */
const GROWTH_PERCENT = { master: 70, secondary: 150 } as const;

/** Call it whenever the process takes a role. */
export function steadyHeapGrowth(role: keyof typeof GROWTH_PERCENT): void {
  // V8 otherwise allocates entries in the old generation once a few collections have found them alive. There
  // they keep their messages until a full collection, although they die within milliseconds.
  setFlagsFromString('--no-allocation-site-pretenuring');
  if (!process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag)))
    setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT[role]}`);
}
