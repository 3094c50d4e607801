/** Forced garbage collections, for tests of what stays in memory. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { eventually } from './eventually';

export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
}

/** Resolves once all of these objects have been collected. Otherwise the failure names the ones that are alive. */
export function untilCollected(references: ReadonlyMap<string, WeakRef<object>>): Promise<void> {
  return eventually('nothing refers to them', async () => {
    // A `deref` keeps its object alive until the end of that turn.
    await nextTurn();
    collectGarbage();
    expect([...references].filter(([, each]) => each.deref() !== undefined).map(([name]) => name)).toEqual([]);
  });
}
