import type { Entry } from '#console/model/log-reader';
import { nearestSelected, seqOfId, seqOfTime } from '#console/page/messages/reads/locate';
import { holdersOf, nodeToRead } from '#console/page/messages/reads/replicas';
import { newerPage, scan } from '#console/page/messages/reads/scan';
import { UnindexedReader } from '#tests/support/console-reader';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';

function logOf(head: number, fields: (seq: number) => Partial<Entry> | undefined = () => ({}), first = 1) {
  const entry = (seq: number) => ({ seq, epoch: 1, id: `${seq}`, ts: seq * 10, message: `m${seq}`, ...fields(seq) });
  const entries = async (_: string, from: number, length: number) =>
    Array.from({ length }, (_, at) => entry(from + at));
  return new UnindexedReader(
    { entries },
    masterView({ first, applied: head, commit: head }),
    new AbortController().signal,
  );
}

test.each([
  [0, 1, 0, 'none'],
  [50, 1, 50, 'none'],
  [51, 1, 50, 1],
  [60, 31, 30, 'trimmed'],
])('a page from %i of a log that starts at %i has %i rows, then %s', async (from, first, length, older) => {
  const page = await scan(logOf(60, undefined, first), { from }, jest.fn());
  expect(page.rows.map(({ seq }) => seq)).toEqual(Array.from({ length }, (_, at) => from - at));
  expect(page.older).toBe(older);
});

test('pages of 1 MiB messages are short, keep only previews and leave no gap', async () => {
  const message = 'x'.repeat(2 ** 20);
  const log = logOf(100, () => ({ message }));
  const page = await scan(log, { from: 50 }, jest.fn());
  expect(page.older).toBe(42);
  expect(JSON.stringify(page).length).toBeLessThan(3_000);
  const newer = await scan(log, { from: await newerPage(log, { from: 50 }) }, jest.fn());
  expect(newer.rows.map(({ seq }) => seq)).toContain(51);
});

test('a search is literal, reports progress, stops at its bound and can be continued', async () => {
  const log = logOf(100_010, (seq) => (seq === 10 ? { message: `${'x'.repeat(999)}Київ (1)` } : {}));
  const report = jest.fn();
  const text = 'київ (';
  expect(await scan(log, { from: 100_010, text }, report)).toEqual({
    rows: [],
    scanned: 100_000,
    progress: 1,
    older: 10,
  });
  expect(report).toHaveBeenCalledWith(expect.objectContaining({ scanned: 50_000, progress: 0.5 }));
  expect((await scan(log, { from: 10, text }, report)).rows).toMatchObject([{ preview: `…${'x'.repeat(20)}Київ (1)` }]);
});

describe('a filtered page', () => {
  const everyTenth = (seq: number) => (seq % 10 === 0 ? { type: 'paid' } : { position: 1 });
  const seqsOf = ({ rows }) => rows.map(({ seq }) => seq);
  const tens = (from: number, length: number) => Array.from({ length }, (_, at) => from - 10 * at);

  test.each([{ type: 'paid' }, { positions: false }])('of %j is full, and paging leaves no gap', async (filter) => {
    const log = logOf(2_000, everyTenth);
    const page = await scan(log, { from: 1_005, filter }, jest.fn());
    expect([seqsOf(page), page.older]).toEqual([tens(1_000, 50), 509]);
    const newer = await scan(log, { from: await newerPage(log, { from: 1_005, filter }), filter }, jest.fn());
    expect(seqsOf(newer)).toEqual(tens(1_500, 50));
  });

  test.each([
    [1, 'none'],
    [101, 'trimmed'],
    [150, 'trimmed'],
  ])('of a log that starts at %i ends with %s', async (first, older) => {
    const log = logOf(600, (seq) => (seq === 300 ? { type: 'paid' } : {}), first);
    const page = await scan(log, { from: 600, filter: { type: 'paid' } }, jest.fn());
    expect(page).toMatchObject({ rows: [{ seq: 300 }], older });
  });

  test('says where a long scan has stopped', async () => {
    const page = await scan(logOf(7_000), { from: 7_000, filter: { prefix: 'none' } }, jest.fn());
    expect(page).toMatchObject({ rows: [], older: 1_000, isUnfinished: true });
  });
});

test.each([
  [0, 7],
  [12_340, 1_234],
  [12_341, 1_235],
  [1e12, 5e6],
])('bisection finds time %i at seq %i', async (ms, seq) => {
  const log = logOf(5e6, undefined, 7);
  const read = jest.spyOn(log, 'read');
  expect(await seqOfTime(log, { from: 7, to: 5e6 }, ms)).toBe(seq);
  expect(read.mock.calls.length).toBeLessThanOrEqual(23);
});

test('a former master does not hold the entry that replaced its own, and is not read', () => {
  const nodes = [
    masterView({ state: 'unreachable', applied: 9, commit: 5 }),
    nodeView('next', { epoch: 2, applied: 7 }),
  ];
  const view = clusterView({ epoch: 2, nodes });
  expect(holdersOf(view, { seq: 6, epoch: 1 })).toEqual(['master', 'next']);
  expect(holdersOf(view, { seq: 7, epoch: 2 })).toEqual(['next']);
  expect(nodeToRead(view)?.id).toBe('next');
});

test.each([
  [{ type: 'paid' }, 11, 1_500],
  [{ prefix: 'order-' }, 1_501, 1_500],
  [{ header: 'tenant:acme' }, 1, 10],
  [{ type: 'unused' }, 700, null],
])('a jump with the filter %j from seq %d opens seq %s', async (filter, from, seq) => {
  const wanted = { type: 'paid', stream: 'order-7', headers: { tenant: 'acme' } };
  const log = logOf(3_000, (each) => (each === 10 || each === 1_500 ? wanted : {}));
  expect(await nearestSelected(log, { from, filter })).toBe(seq);
});

test('an id is found as it is typed, or else without the spaces around it', async () => {
  const log = logOf(3, (seq) => ({ id: ['a', 'a ', 'b'][seq - 1] }));
  expect(await Promise.all(['a', 'a ', ' b '].map((id) => seqOfId(log, id)))).toEqual([1, 2, 3]);
});

test.each([
  ['müller', String.raw`{"name":"M\u00fcller"}`, '{"name":"Müller"}'],
  ['😀', String.raw`"\ud83d\ude00"`, '"😀"'],
  ['a/b', String.raw`"a\/b"`, '"a/b"'],
  [String.raw`\u00fc`, String.raw`"M\u00fcller"`, String.raw`"M\u00fcller"`],
  ['müller', String.raw`"M\\u00fcller"`, undefined],
])('a search for %s in %s shows %s', async (text, message, preview) => {
  const { rows } = await scan(
    logOf(1, () => ({ message })),
    { from: 1, text },
    jest.fn(),
  );
  expect(rows[0]?.preview).toBe(preview);
});
