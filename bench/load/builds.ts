/** Measures this build and that of `--other-dist` in turns. */
import { basename, resolve } from 'node:path';
import { digits } from '../digits';
import type { BenchContext, RowResult } from '../row';

type Builds = Pick<BenchContext, 'dist' | 'otherDist'>;

/** This build comes first. */
export function distsOf({ dist, otherDist }: Builds): string[] {
  return otherDist === null ? [dist] : [dist, otherDist];
}

/** A table names a build by the folder of its checkout. */
export function buildNameOf(dist: string): string {
  return basename(resolve(dist, '..'));
}

/** Reverses every second round, so that neither build always runs first. */
export function inOrderOf<Side>(round: number, sides: readonly Side[]): readonly Side[] {
  return round % 2 === 0 ? sides : sides.toReversed();
}

/** Takes one value for each of `distsOf`. There is no ratio with zero. */
export function compared(
  { otherDist }: Builds,
  [value = Number.NaN, other]: readonly number[],
): Pick<RowResult, 'value' | 'limit' | 'ratio'> {
  if (otherDist === null || other === undefined) return { value };
  const limit = { what: buildNameOf(otherDist), value: other };
  return { value, limit, ...(value > 0 && other > 0 && { ratio: digits(value / other) }) };
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}
