import { LagWatch } from '#secondary/lag-watch';

/**
 * The seconds, of ten, at whose end the node is lagging. Both positions are functions of the time in
 * seconds.
 */
function laggingAt(commitAt, appliedAt) {
  const view = {};
  const watch = new LagWatch(view);
  const seconds = [];
  for (let ms = 0; ms <= 10_000; ms += 50) {
    const [commit, applied] = [commitAt(ms / 1_000), appliedAt(ms / 1_000)].map(Math.round);
    Object.assign(view, { masterCommitIndex: commit, head: commit + 1, durableIndex: applied, applied });
    watch.tick(ms);
    if (ms % 1_000 === 0 && watch.isLagging) seconds.push(ms / 1_000);
  }
  return seconds;
}

const busy = (s) => 1_000 + 100 * s;

test.each([
  ['lacks one committed entry from second 2 on', (s) => (s < 2 ? 1 : 2), () => 1, [5, 6, 7, 8, 9, 10]],
  ['lacks only an uncommitted entry', () => 1, () => 1, []],
  ['is always a second behind a busy log', busy, (s) => busy(s - 1), []],
  ['falls ever further behind', busy, (s) => 1_000 + 45 * s, [6, 7, 8, 9, 10]],
  ['works off a backlog', busy, (s) => 150 * s, []],
  ['stops, gains from second 5, and has caught up at 8', () => 900, (s) => 300 * Math.max(0, s - 5), [3, 4, 5, 6, 7]],
])('a node that %s', (_, commitAt, appliedAt, seconds) => expect(laggingAt(commitAt, appliedAt)).toEqual(seconds));
