/** What the row of an append says after all of its attempts. */
import { Refusal } from '#console/model/source';
import { SentAppends } from '#console/page/state/sent-appends';
import { clusterView } from '#tests/support/console-view';

// Jest cannot load Preact, and these tests render nothing.
jest.mock('@preact/signals', () => ({ signal: (value) => ({ value }) }));

const REQUEST = { message: 'a', w: 'all', timeoutMs: null, id: null, expectedSeq: null };
const failed = (status, verdict) => ({ status, seq: null, detail: '', elapsedMs: 1, ...verdict });
const FAILURES = {
  'checked and refused': failed('refused', { stored: false, appended: false }),
  'refused unchecked': failed('refused', { stored: 'unknown', appended: false }),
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

test('a refused message returns to the form, but neither over a new one nor beside its own retry', async () => {
  const { appends } = appendsTo(async () => FAILURES['checked and refused']);
  await appends.submit(REQUEST);
  expect(appends.draft.value.message).toBe('a');
  await appends.repeat(appends.list.value[0]);
  expect(appends.draft.value.message).toBe('');
  const sending = appends.submit(REQUEST);
  appends.edit('message', 'next');
  await sending;
  expect(appends.draft.value.message).toBe('next');
});

test('a message that may be stored does not return to the form, which would give it a new id', async () => {
  const { appends } = appendsTo(async () => FAILURES.lost);
  await appends.submit(REQUEST);
  expect(appends.draft.value.message).toBe('');
});
