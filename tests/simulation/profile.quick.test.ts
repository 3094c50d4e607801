import { describeProfile, drawProfile } from '#simulator/nemesis/profile';
import { SeededRandom } from '#simulator/seeded-random';

test.each([
  [300, '300'],
  [610, '610'],
  [1_500, '1500'],
  [0.5, '0.5'],
  [0.012345, '0.0123'],
])('a report shows the fault setting %d as %s', (slowHopMs, shown) => {
  const profile = drawProfile(new SeededRandom(1));
  const description = describeProfile({ ...profile, faults: { ...profile.faults, slowHopMs } });
  expect(description.split(/\s+/)).toContain(`slowHopMs=${shown}`);
});
