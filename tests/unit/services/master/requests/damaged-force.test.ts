import { withDamage } from '#master/requests/damaged-force';

test('an order that waits while a master with a hole is elected gets the plan for that hole', async () => {
  const intact = {
    forcePlan: () => ({ state: 'listening', from: null, detail: '' }),
    force: async () => ({ state: 'refused', problem: 'not-recovering', detail: '' }),
  };
  const unrepaired = { node: 'master', index: 9, seq: 7, keptSeq: 6, lastSeq: 8, cut: { canRun: true, undone: [] } };
  const node = { repairer: { unrepaired }, abandon: jest.fn() };
  expect(await withDamage(intact, node).force('best', 'none')).toMatchObject({
    problem: 'plan-changed',
    detail: expect.stringContaining('cannot read entry 7'),
  });
  expect(node.abandon).not.toHaveBeenCalled();
});
