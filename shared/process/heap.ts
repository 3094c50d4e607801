/** Tunes V8's heap for a node, which has few live objects but allocates quickly. */
import { setFlagsFromString } from 'node:v8';

/**
 * Limits the young generation, which V8 would otherwise let grow several times as large. V8 reads this flag
 * only at startup, so the image and the systemd unit repeat it.
 */
export const SEMI_SPACE_FLAG = '--max-semi-space-size=16';

/**
 * The percentage by which the heap may grow between two full collections. V8 itself allows up to 300 %, which
 * takes a busy node far past 200 MiB.
 *
 * A master has twice as much live data as a secondary, so it needs the lower limit. Applying that limit to
 * the secondaries too would cost a sixth of the bulk append rate.
 */
const GROWTH_PERCENT = { master: 70, secondary: 150 } as const;

/** Sets V8's garbage collection flags for a role. Call it whenever the process takes a role. */
export function steadyHeapGrowth(role: keyof typeof GROWTH_PERCENT): void {
  // Once a few collections have found entries alive, V8's pretenuring allocates new entries directly in the
  // old generation. An entry is garbage within milliseconds, but in the old generation it and its message
  // would stay in memory until a full collection.
  setFlagsFromString('--no-allocation-site-pretenuring');
  if (!process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag)))
    setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT[role]}`);
}
