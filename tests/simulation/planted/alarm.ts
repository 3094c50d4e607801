/** Runs seeds with a planted bug until one breaks a rule. */

import type { ProfileWish } from '#simulator/nemesis/profile';
import { type Failure, simulate } from '#simulator/simulation';
import type { PlantedBug } from './planted-bug';

export const FIRST_SEED = 50_000;

interface Found {
  readonly seed: number;
  readonly failure: Failure;
}

/**
 * The runs that a bug is looked for in. Unless the bug says otherwise, the roles of the nodes are fixed:
 * a bug that only a rare run shows would need more seeds if any node could lead in some of them.
 */
export function wishOf(bug: PlantedBug): ProfileWish {
  const { schedule, wild, promotable, slow, timers, oldLog, stragglers, erasures, streams = false } = bug;
  return {
    streams,
    slow: slow ?? false,
    promotable: promotable ?? false,
    ...(schedule === undefined ? {} : { schedule }),
    ...(wild === undefined ? {} : { wild }),
    ...(oldLog === undefined ? {} : { oldLog }),
    ...(stragglers === undefined ? {} : { stragglers }),
    ...(erasures === undefined ? {} : { erasures }),
    ...(timers === undefined ? {} : { timers }),
  };
}

/** Null: none of the seeds shows it. By default, tries as many as the bug's bound allows. */
export function findBug(
  bug: PlantedBug,
  seeds = Array.from({ length: bug.seeds }, (_, at) => FIRST_SEED + at),
): Found | null {
  const uproot = bug.plant?.() ?? (() => undefined);
  const wish = wishOf(bug);
  const cores = bug.cores === undefined ? {} : { cores: bug.cores };
  try {
    for (const seed of seeds) {
      const { failure } = simulate({ seed, ...wish, ...cores });
      if (failure !== null && failure.rule === (bug.rule ?? failure.rule)) return { seed, failure };
    }
  } finally {
    uproot();
  }
  return null;
}
