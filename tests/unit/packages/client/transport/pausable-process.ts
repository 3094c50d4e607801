/** Pauses the process of a client in simulated time, as SIGSTOP or a blocked event loop does. */

/** Call it after `jest.useFakeTimers()`. `jest.useRealTimers()` undoes it. */
export function pausableProcess() {
  const { setTimeout: start, clearTimeout: stop } = globalThis;
  const overdue = new Map<unknown, () => void>();
  const unread: (() => void)[] = [];
  let isPaused = false;
  const startPausable = (action, ms, ...given) => {
    const timer = start(() => (isPaused ? overdue.set(timer, () => action(...given)) : action(...given)), ms);
    return timer;
  };
  const stopPausable = (timer) => {
    overdue.delete(timer);
    stop(timer);
  };
  globalThis.setTimeout = Object.assign(startPausable, start);
  globalThis.clearTimeout = Object.assign(stopPausable, stop);
  return {
    /** Resolves when a value that the network delivers after `ms` is read. */
    arrives: <Value>(ms: number, value?: Value) =>
      new Promise<Value>((resolve) => start(() => (isPaused ? unread.push(() => resolve(value)) : resolve(value)), ms)),

    /** As in Node, the overdue timers fire before anything is read from a socket. */
    async pause(ms: number) {
      isPaused = true;
      await jest.advanceTimersByTimeAsync(ms);
      isPaused = false;
      for (const [timer, fire] of [...overdue]) if (overdue.delete(timer)) fire();
      for (const read of unread.splice(0)) read();
    },
  };
}
