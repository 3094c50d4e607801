/** A run is the same run however far its caller goes at once. */
import { Simulation, simulate } from '#simulator/simulation';

const SEEDS = [1, 4, 50_009, 50_021];

test.each(SEEDS)('seed %i has one hash, at once, by moments and by single events', (seed) => {
  const atOnce = simulate({ seed });

  const byMoments = new Simulation({ seed });
  for (let ms = 1; !byMoments.isOver; ms = (ms * 7) % 101) byMoments.runUntil(byMoments.world.now + ms);
  expect(byMoments.result).toEqual(atOnce);

  const byEvents = new Simulation({ seed });
  while (!byEvents.isOver) byEvents.step(Number.MAX_SAFE_INTEGER);
  expect(byEvents.result).toEqual(atOnce);
});
