/** Compares two measurements in interleaved rounds, so that other load on the machine affects both. */
import { digits } from '../digits';
import type { BenchContext, RowResult } from '../row';

/** Measures for this many seconds. */
export type Measure = (seconds: number) => Promise<number>;

type Compared = Required<Pick<RowResult, 'value' | 'ratio' | 'limit' | 'judged' | 'notes'>>;

/** The round with the median ratio. `what` names the baseline. */
export async function inPairs(
  context: BenchContext,
  measure: Measure,
  what: string,
  baseline: Measure,
): Promise<Compared> {
  const rounds = context.isQuick ? 3 : 5;
  const values: number[] = [];
  const limits: number[] = [];
  const turns = [
    async () => limits.push(await baseline(context.seconds / 2)),
    async () => values.push(await measure(context.seconds / 2)),
  ];
  // Neither side's first round should include the compilation of its code.
  for (const warmUp of [baseline, measure]) await warmUp(context.seconds / 2);
  for (let round = 1; round <= rounds; round += 1) {
    context.say(`against ${what}: round ${round} of ${rounds}`);
    for (const turn of round % 2 === 1 ? turns : turns.toReversed()) await turn();
  }
  return medianRound(
    values.map((value, round) => [value, limits[round] ?? Number.NaN]),
    what,
  );
}

/** The figures of the round whose ratio is the median, so that a ratio agrees with the figures beside it. */
export function medianRound(rounds: readonly (readonly [value: number, limit: number])[], what: string): Compared {
  const sorted = rounds.toSorted(([a, b], [c, d]) => a / b - c / d);
  const [value = 0, limit = 0] = sorted[(sorted.length - 1) >> 1] ?? [];
  return {
    value,
    ratio: digits(value / limit),
    limit: { what, value: limit },
    judged: 'ratio',
    notes: [`ratios of the rounds: ${rounds.map(([own, other]) => (own / other).toFixed(2)).join(', ')}`],
  };
}
