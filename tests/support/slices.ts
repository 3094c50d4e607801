import type { Sliced } from '#master/requests/scheduler';

/** Runs sliced work to its end, and counts its slices. */
export function runSlices<Result>(work: Sliced<Result>): { readonly result: Result; readonly slices: number } {
  for (let slices = 1; ; slices += 1) {
    const step = work.next();
    if (step.done === true) return { result: step.value, slices };
  }
}

/** Runs `act` while counting the turns of the event loop. It gets a function that reads the count. */
export async function countingTurns<Result>(act: (turn: () => number) => Promise<Result>): Promise<Result> {
  let turn = 0;
  const count = (): void => {
    turn += 1;
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  try {
    return await act(() => turn);
  } finally {
    clearImmediate(next);
  }
}

/** How often the most frequent of these turns occurs. */
export function mostInOneTurn(turns: readonly number[]): number {
  const counts = new Map<number, number>();
  for (const turn of turns) counts.set(turn, (counts.get(turn) ?? 0) + 1);
  return Math.max(...counts.values());
}
