/** What the row of an append says after all of its attempts. */
import { Refusal } from '#console/model/source';
import { canRepeat } from '#console/page/state/sent-append';
import { SentAppends } from '#console/page/state/sent-appends';
import { clusterView } from '#tests/support/console-view';

// Jest cannot load Preact, and these tests render nothing.
jest.mock('@preact/signals', () => ({ signal: (value) => ({ value }) }));

const REQUEST = { message: 'a', w: 'all', timeoutMs: null, id: null, expectedSeq: null };
const failed = (status, verdict) => ({ status, seq: null, detail: '', elapsedMs: 1, ...verdict });
const FAILURES = {
  'checked and refused': failed('refused', { stored: false, appended: false }),
  'refused unchecked': failed('refused', { stored: 'unknown', appended: false }),
  'in conflict': failed('refused', { stored: false, appended: false, isFinal: true }),
  'invalid and unchecked': failed('refused', { stored: 'unknown', appended: false, isFinal: true }),
  'timed out': failed('timeout', { stored: true }),
  lost: failed('unknown', { stored: 'unknown' }),
};

function appendsTo(append) {
  const source = { append: jest.fn(append), entries: async () => [] };
  const onTokenRefused = jest.fn();
  return { source, onTokenRefused, appends: new SentAppends(source, onTokenRefused) };
}

test.each([
  [['checked and refused'], 'refused', false],
  [['refused unchecked'], 'refused', 'unknown'],
  [['refused unchecked', 'checked and refused'], 'refused', false],
  [['timed out', 'refused unchecked'], 'unknown', 'unknown'],
  [['lost', 'checked and refused'], 'unknown', 'unknown'],
  [['lost', 'checked and refused', 'checked and refused'], 'unknown', 'unknown'],
  [['lost', 'timed out'], 'timeout', true],
])('after the attempts %j, the one row is %s and stored is %s', async (attempts, status, stored) => {
  const outcomes = attempts.map((name) => FAILURES[name]);
  const { appends, source } = appendsTo(async () => outcomes.shift());
  await appends.submit(REQUEST);
  while (outcomes.length > 0) await appends.repeat(appends.list.value[0]);
  expect(appends.list.value).toMatchObject([{ outcome: { status, stored } }]);
  expect(new Set(source.append.mock.calls.map(([{ id }]) => id)).size).toBe(1);
});

test('an append that the master listed as waiting is unknown if the browser repeats it and is refused', async () => {
  const answer = Promise.withResolvers();
  const { appends, onTokenRefused } = appendsTo(() => answer.promise);
  const sending = appends.submit({ ...REQUEST, id: 'mine' });
  appends.observe(clusterView({ waiting: [{ seq: 7, id: 'mine', w: 3, acks: ['master'], sinceMs: 0 }] }));
  answer.reject(new Refusal('revoked', 'token'));
  await sending;
  expect(appends.list.value[0].outcome).toMatchObject({ status: 'unknown', stored: 'unknown', seq: 7 });
  expect(onTokenRefused).toHaveBeenCalledWith('revoked');
});

test('an id that is typed again is a retry only for the same entry', async () => {
  const outcomes = [FAILURES.lost, FAILURES['checked and refused'], FAILURES['checked and refused']];
  const { appends } = appendsTo(async () => outcomes.shift());
  for (const stream of [undefined, 'other', undefined]) await appends.submit({ ...REQUEST, id: 'x', stream });
  expect(appends.list.value.map(({ request, outcome }) => [request.stream, outcome.stored])).toEqual([
    [undefined, 'unknown'],
    ['other', false],
  ]);
});

const TYPED = { message: 'a', id: 'mine', expectedVersion: '3', expectedSeq: '9', stream: 'orders' };
const CLEARED = { message: '', id: '', expectedVersion: '', expectedSeq: '', stream: 'orders' };
const ACKNOWLEDGED = { status: 'acknowledged', seq: 1, w: 1, acks: ['master'], elapsedMs: 1 };

/** Returns appends whose form is filled in, and whose attempts end with these outcomes. */
function filledIn(...outcomes) {
  const made = appendsTo(async () => outcomes.shift());
  for (const [field, text] of Object.entries(TYPED)) made.appends.edit(field, text);
  return made;
}

test.each([
  ['acknowledged', CLEARED, true],
  ['lost', CLEARED, true],
  ['refused unchecked', CLEARED, true],
  ['checked and refused', TYPED, true],
  ['in conflict', TYPED, false],
  ['invalid and unchecked', TYPED, false],
])('an append that is %s leaves the form as %j, and can be sent again: %s', async (name, draft, isOffered) => {
  const { appends } = filledIn(FAILURES[name] ?? ACKNOWLEDGED);
  await appends.submit(REQUEST);
  expect(appends.draft.value).toEqual(draft);
  expect(canRepeat(appends.list.value[0])).toBe(isOffered);
});

test('refused texts leave the form during their retry, and return if it is refused too', async () => {
  const refused = FAILURES['checked and refused'];
  const { appends } = filledIn(refused, refused, ACKNOWLEDGED);
  await appends.submit(REQUEST);
  const retry = appends.repeat(appends.list.value[0]);
  expect(appends.draft.value).toEqual(CLEARED);
  await retry;
  expect(appends.draft.value).toEqual(TYPED);
  await appends.repeat(appends.list.value[0]);
  expect(appends.draft.value).toEqual(CLEARED);
});

test('neither a refusal nor a retry replaces what the user has typed since', async () => {
  const { appends } = filledIn(FAILURES['checked and refused'], ACKNOWLEDGED);
  const sending = appends.submit(REQUEST);
  appends.edit('message', 'next');
  await sending;
  await appends.repeat(appends.list.value[0]);
  expect(appends.draft.value).toEqual({ ...CLEARED, message: 'next' });
});

test('an acknowledged append is sent again with its id, and keeps its row', async () => {
  const { appends } = filledIn(ACKNOWLEDGED, { ...ACKNOWLEDGED, repeated: true });
  await appends.submit(REQUEST);
  const [first] = appends.list.value;
  await appends.repeat(first);
  expect(appends.list.value).toMatchObject([{ request: first.request, outcome: { repeated: true } }, first]);
});

test('the text of an acknowledged append stays out of the form if its retry is refused, as after an erasure', async () => {
  const { appends } = filledIn(ACKNOWLEDGED, FAILURES['in conflict']);
  await appends.submit(REQUEST);
  await appends.repeat(appends.list.value[0]);
  expect(appends.draft.value).toEqual(CLEARED);
});

test('a refused text returns on request, once the form is empty again', async () => {
  const { appends } = filledIn(FAILURES['in conflict']);
  const sending = appends.submit(REQUEST);
  appends.edit('message', 'next');
  await sending;
  const [refused] = appends.list.value;
  appends.restore(refused);
  expect([appends.isBlank, appends.draft.value.message]).toEqual([false, 'next']);
  appends.edit('message', '');
  appends.restore(refused);
  expect(appends.draft.value).toEqual(TYPED);
});

test('the nodes that held a waiting entry still count when its master stops answering', async () => {
  const answer = Promise.withResolvers();
  const { appends } = appendsTo(() => answer.promise);
  const sending = appends.submit({ ...REQUEST, id: 'mine' });
  for (const acks of [[], ['master']])
    appends.observe(clusterView({ waiting: [{ seq: 7, id: 'mine', w: 3, acks, sinceMs: 0 }] }));
  appends.observe(clusterView({ master: null, nodes: [] }));
  answer.reject(new Refusal('gone', 'unreachable'));
  await sending;
  expect(appends.list.value[0].holders).toEqual(['master']);
});

test('an append is timed by the clock of its source, which may stand still', async () => {
  let nowMs = 5_000;
  const append = (_, signal) => new Promise((_, reject) => signal.addEventListener('abort', reject));
  const appends = new SentAppends({ append, now: () => nowMs }, jest.fn());
  const submitted = appends.submit(REQUEST);
  const [sent] = appends.list.value;
  expect(appends.elapsedMs(sent)).toBe(0);
  nowMs += 7;
  appends.stopWaiting(sent);
  await submitted;
  nowMs += 1_000;
  expect(appends.elapsedMs(appends.list.value[0])).toBe(7);
});
