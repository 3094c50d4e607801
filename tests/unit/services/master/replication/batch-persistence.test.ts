import { BatchPersistence } from '#master/replication/batch-persistence';

function after(acking, untilMs) {
  const persistence = new BatchPersistence(() => ['a', 'b']);
  for (let now = 0; now <= untilMs; now += 10) for (const node of acking(now)) persistence.recordAck(node, now);
  return persistence.isNeeded(untilMs);
}

test('batches are transient while all members acknowledge a sustained load', () => {
  expect(after(() => ['a', 'b'], 500)).toBe(false);
});

test.each([
  ['during a short burst', () => ['a', 'b'], 490],
  ['under a light load', (now) => (now % 250 === 0 ? ['a', 'b'] : []), 5_000],
  ['for a member that never answered', () => ['a', 'stranger'], 5_000],
  ['for a member that has fallen silent', (now) => (now <= 1_000 ? ['a', 'b'] : ['a']), 1_200],
  ['for a member that has just returned', (now) => (now <= 1_000 || now >= 2_000 ? ['a', 'b'] : ['a']), 2_100],
])('batches are persistent %s', (_, acking, untilMs) => {
  expect(after(acking, untilMs)).toBe(true);
});
