/** What an append in flight shows. */
import { progressOf, type SentAppend, waitsFor } from '#console/page/state/sent-append';
import { clusterView } from '#tests/support/console-view';

const SENT: SentAppend = {
  request: { message: 'a', w: 'all', timeoutMs: null, id: 'mine', expectedSeq: null },
  typed: {},
  sentAt: 0,
  receipt: null,
  outcome: null,
  holders: [],
};
const NODES = ['master', 'secondary-1', 'secondary-2'];

test('an append in flight is found by its id among those that wait', () => {
  const other = { seq: 6, id: 'other', w: 2, acks: ['master'], sinceMs: 0 };
  const own = { ...other, seq: 7, id: 'mine', w: 3, acks: ['master', 'secondary-2'] };
  const view = clusterView({ waiting: [other, own], waitingCount: 2 });
  expect(progressOf(SENT, view)).toEqual({ seq: 7, acks: ['master', 'secondary-2'], required: 3 });
  expect(progressOf(SENT, null)).toEqual({ seq: null, acks: [], required: null });
});

test('an append that the master does not list shows what the source told of it', () => {
  const receipt = { seq: 9, w: 3, acks: ['master'] };
  const progress = { seq: 9, acks: ['master'], required: 3 };
  expect(progressOf({ ...SENT, receipt }, clusterView())).toEqual(progress);
});

test('an acknowledged append shows the nodes that hold its entry now', () => {
  const outcome = { status: 'acknowledged', seq: 7, w: 1, acks: ['master'], elapsedMs: 2 } as const;
  expect(progressOf({ ...SENT, outcome, holders: NODES }, clusterView())).toEqual({ seq: 7, acks: NODES, required: 1 });
});

test.each([
  [3, ['master', 'secondary-1'], 'secondary-2'],
  [2, ['master'], '1 of secondary-1, secondary-2'],
  [3, ['master'], 'secondary-1, secondary-2'],
  [2, ['master', 'secondary-1'], null],
  [3, ['secondary-1', 'secondary-2'], 'the master’s sync'],
  [2, ['secondary-1', 'secondary-2'], 'the master’s sync'],
  [3, ['secondary-1'], 'the master’s sync and secondary-2'],
  [2, ['secondary-1'], 'the master’s sync'],
  [null, [], null],
])('w=%p, held by %p: it waits for %p', (required, acks, expected) => {
  expect(waitsFor({ acks, required }, NODES, 'master')).toBe(expected);
});
