/** Which nodes the row of a finished append shows as holding its entry. */
import { type Entry, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';
import { Holders } from '#console/page/state/holders';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';

const entry = (id: string): Entry[] => [{ seq: 7, epoch: 1, id, ts: 0, message: 'a' }];

/** Follows entry 7, which only the master has acknowledged. */
function follow() {
  const entries = jest.fn(async (_node: string): Promise<readonly Entry[]> => entry('mine'));
  let shown: readonly string[] = ['master'];
  const onChange = (holders: readonly string[]): void => {
    shown = holders;
  };
  const holders = new Holders({ source: { entries }, seq: 7, id: 'mine', acks: shown, onChange });
  const after = async (master: Partial<NodeView>, other: Partial<NodeView>): Promise<readonly string[]> => {
    await holders.observe(clusterView({ nodes: [masterView(master), nodeView('other', other)] }));
    return shown;
  };
  return { entries, after };
}

const HAS_SEQ = { applied: 7 };

test('a node that gets the entry later is read once, and a report older than an ack does not undo it', async () => {
  const { entries, after } = follow();
  expect(await after({ applied: 6 }, { applied: 6 })).toEqual(['master']);
  expect(await after({ applied: 6 }, HAS_SEQ)).toEqual(['master', 'other']);
  expect(await after({ applied: 6 }, { applied: 9 })).toEqual(['master', 'other']);
  expect(entries.mock.calls).toEqual([['other', 7, 1]]);
});

test('another entry that a failover has put at the seq does not count', async () => {
  const { entries, after } = follow();
  await after(HAS_SEQ, { applied: 6 });
  entries.mockImplementation(async (node) => entry(node === 'master' ? 'mine' : 'theirs'));
  const next = { ...HAS_SEQ, epoch: 2 };
  expect(await after(next, next)).toEqual(['master']);
  entries.mockResolvedValue(entry('theirs'));
  expect(await after({ ...next, truncated: { from: 7, to: 7 } }, next)).toEqual([]);
});

test.each<[string, Partial<NodeView>, boolean]>([
  ['has lost its disk', { applied: 0 }, false],
  ['holds another log', { applied: 9, foreignLog: 'foreign' }, false],
  ['cannot be read', { applied: 0, hasReported: false }, true],
])('a holder that %s', async (_, change, holds) => {
  const { after } = follow();
  await after(HAS_SEQ, HAS_SEQ);
  expect((await after(HAS_SEQ, change)).includes('other')).toBe(holds);
});

test('a node that stops before it is read counts by its last ack at the master', async () => {
  const { entries, after } = follow();
  const stopped = (acked) => ({ applied: acked, acked, hasReported: false });
  expect(await after(HAS_SEQ, stopped(6))).toEqual(['master']);
  expect(await after(HAS_SEQ, stopped(7))).toEqual(['master', 'other']);
  expect(entries.mock.calls).toEqual([['master', 7, 1]]);
});

test('a failed read is repeated with the next view', async () => {
  const { entries, after } = follow();
  entries.mockRejectedValueOnce(new Refusal('The node does not answer.', 'unreachable'));
  expect(await after(HAS_SEQ, HAS_SEQ)).toEqual(['master']);
  expect(await after(HAS_SEQ, HAS_SEQ)).toEqual(['master', 'other']);
});

test('the late answer to an earlier read is ignored', async () => {
  const { entries, after } = follow();
  const late = Promise.withResolvers<readonly Entry[]>();
  entries.mockReturnValueOnce(late.promise);
  const reading = after(HAS_SEQ, HAS_SEQ);
  await after(HAS_SEQ, { applied: 0 });
  late.resolve(entry('mine'));
  expect(await reading).toEqual(['master']);
});
