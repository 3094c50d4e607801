/**
 * Calls many functions when one signal aborts, by one listener. A caller may share a signal among
 * many appends, and Node 20 warns of a leak at more than ten listeners. `AbortSignal.any` would add
 * none, but in Node 20 and 22 each of its signals takes memory for as long as the shared one lives.
 */
const waiting = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `run` once, when the signal aborts. @returns a function that ends the wait */
export function whenAborted(signal: AbortSignal, run: () => void): () => void {
  const runs = waiting.get(signal) ?? listenTo(signal);
  runs.add(run);
  return () => runs.delete(run);
}

function listenTo(signal: AbortSignal): Set<() => void> {
  const runs = new Set<() => void>();
  waiting.set(signal, runs);
  const runAll = () => {
    for (const run of runs) run();
    runs.clear();
  };
  signal.addEventListener('abort', runAll, { once: true });
  return runs;
}
