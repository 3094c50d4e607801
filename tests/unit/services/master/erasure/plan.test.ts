/** What a request to erase counts, and which notices and records it plans. */
import { planErasure } from '#master/erasure/plan';
import { rangeRecords } from '#master/erasure/records';
import { eraseRequestOf } from '#master/erasure/request';
import { ERASE_RECORD_BYTES_MAX, ErasureSelection } from '#protocol/erasure';
import { ERASE_PREFIXES_MAX, ERASE_STREAMS_MAX } from '#protocol/limits';
import { controlRecord } from '#protocol/record';
import { StreamLog } from '#tests/support/fakes/stream-log';

const BLANK = { message: '', headers: { 'rlog-erased': 'true' } };
const NOTICE = { message: '{}', headers: { 'rlog-erasure-notice': 'true' } };
const OF_7 = { headers: { customer: '7' } };

let log: StreamLog;
let dropped: number;
let earlier: object[];

beforeEach(() => {
  log = new StreamLog();
  dropped = 0;
  earlier = [];
});

async function plan(body: object) {
  const erasureFacts = {
    droppedSeq: () => dropped,
    async *erasuresUpTo() {
      yield* earlier;
    },
  };
  const master = { reader: log.reader, erasureFacts, erasure: () => ({ index: 0 }) };
  return planErasure(
    eraseRequestOf({ notice: false, ...body }),
    log.entries.length,
    master,
    new AbortController().signal,
  );
}

/** The seqs that the planned records name. */
async function named(body: object): Promise<number[]> {
  const selection = new ErasureSelection((await plan(body)).records);
  return log.entries.filter((entry) => selection.names(entry)).map(({ seq }) => seq);
}

function drop(upTo: number, first = upTo + 1): void {
  log.trim(first, upTo + 1);
  dropped = upTo;
}

const listOf = (...seqs: number[]) => seqs.map((seq) => ({ seq, id: `id-${seq}` }));
const timeOf = (seq: number) => new Date(seq * 1000).toISOString();

test.each([
  [{ stream: 'a.1' }, [1, 5]],
  [{ prefix: 'a.' }, [1, 3, 5]],
  [{ stream: ['b', 'a.1'], prefix: 'a.' }, [1, 2, 3, 5]],
  [OF_7, [2, 3, 4]],
  [{ ...OF_7, prefix: 'a.' }, [3]],
  [{ ...OF_7, stream: 'b' }, [2]],
  [{ list: listOf(5, 2, 2) }, [2, 5]],
  [{ prefix: 'a.', before: 5 }, [1, 3]],
  [{ prefix: 'a.', before: timeOf(3) }, [1]],
  [{ ...OF_7, before: timeOf(4) }, [2, 3]],
  [{ list: listOf(2, 5), before: 5 }, [2]],
  [{ prefix: 'a.', upTo: 4 }, [1, 3]],
])('%j selects and counts %j', async (body, seqs) => {
  log.append('a.1', { stream: 'b', ...OF_7 }, { stream: 'a.2', ...OF_7 }, OF_7, 'a.1');
  expect(await named(body)).toEqual(seqs);
  expect((await plan(body)).count.entries).toBe(seqs.length);
});

test('matches after an earlier count are reported and kept', async () => {
  log.append('a.1', 'a.2', 'a.1', 'b');
  expect((await plan({ prefix: 'a.', upTo: 1 })).count).toMatchObject({ entries: 1, streams: 1, upTo: 1, later: 2 });
});

test('a young entry between old ones is spared, as after a wrong clock', async () => {
  log.append('a', { stream: 'a', ts: timeOf(9_000) }, 'a', { stream: 'a', ts: timeOf(9_000) });
  expect(await named({ stream: 'a', before: timeOf(100) })).toEqual([1, 3]);
});

test('the names show a longer word behind many streams of the meant tenant', async () => {
  log.append(...Array.from({ length: 50 }, (_, at) => `clinic-7.${at}`), 'clinic-70.a');
  const { count } = await plan({ prefix: 'clinic-7' });
  expect([count.streams, count.names.length]).toEqual([51, 6]);
  expect(count.names).toEqual(expect.arrayContaining(['clinic-7.0', 'clinic-70.a']));
});

test('a notice goes to each stream with something to blank, but to no consumer', async () => {
  log.append('a.1', { stream: 'a.1', ...BLANK }, { stream: 'a.1', ...NOTICE }, { stream: 'a.2', ...BLANK });
  log.append('a.consumer', { stream: 'a.consumer', position: 1 });
  const { noticed, count } = await plan({ prefix: 'a.', notice: 'forgotten' });
  expect([noticed, count.entries]).toEqual([[['a.1', 2]], 2]);
});

test('blanks and notices leave nothing to erase', async () => {
  log.append({ stream: 'a', ...BLANK }, { stream: 'a', ...NOTICE });
  expect(await plan({ stream: 'a', notice: 'gone' })).toMatchObject({
    count: { entries: 0 },
    noticed: [],
    records: [],
  });
});

describe('a selection that has never matched', () => {
  beforeEach(() => log.append('a', { stream: 'consumer', position: 1 }));

  test.each([
    [{ stream: ['a', 'typo'] }, 'the stream "typo"'],
    [{ prefix: ['a', 'typo'] }, 'the prefix "typo"'],
    [OF_7, 'these headers'],
    [{ stream: 'consumer' }, 'positions and fences cannot be erased'],
  ])('fails with %j, unless it has before', async (body, cause) => {
    await expect(plan(body)).rejects.toThrow(new RegExp(`^nothing-selected: .*${cause}`));
    const warning = expect.stringContaining('no entry matches');
    expect(await plan({ ...body, before: 1 })).toMatchObject({ records: [], count: { warning } });
  });

  test('passes with headers that a count has matched, because a former master may have erased them', async () => {
    expect(await plan({ ...OF_7, upTo: 2 })).toMatchObject({ count: { warning: expect.any(String) }, records: [] });
  });
});

test.each([
  [{ list: [{ seq: 1, id: 'other' }] }, 'another id than entry 1'],
  [{ list: [...listOf(1), { seq: 1, id: 'other' }] }, 'another id than entry 1'],
  [{ list: listOf(1, 3) }, 'the log ends with 2'],
  [{ list: listOf(2) }, 'position or fence'],
  [{ stream: 'a', upTo: 3 }, 'the log ends with 2'],
])('%j does not fit the log', async (body, cause) => {
  log.append('a', { stream: 'consumer', position: 1 });
  await expect(plan(body)).rejects.toThrow(new RegExp(`^not-erasable: .*${cause}`));
});

describe('on a trimmed log', () => {
  beforeEach(() => {
    log.append('old', 'b', { stream: 'hidden', ...OF_7 }, 'b', 'b');
    drop(2, 4);
  });

  test('the entries that the store still has are counted apart', async () => {
    expect((await plan({ prefix: 'hid' })).count).toMatchObject({ entries: 0, trimmed: 1 });
  });

  test('headers cover all dropped entries, and a list only its own', async () => {
    expect(await named(OF_7)).toEqual([1, 2, 3]);
    expect(await named({ list: listOf(2, 5) })).toEqual([2, 5]);
    await expect(plan({ list: [{ seq: 1, id: 'id-2' }] })).rejects.toThrow('another id');
  });

  test('a dropped stream is erased and gets a notice', async () => {
    const { records, noticed } = await plan({ stream: 'old', notice: 'gone' });
    expect([records, noticed]).toEqual([[{ control: 'erase', upTo: 1, streams: ['old'], count: 0 }], [['old', 1]]]);
  });

  test('a prefix without a match fails with a way out, which is needed only once', async () => {
    await expect(plan({ prefix: 'ol' })).rejects.toThrow('erase with before 3');
    earlier = (await plan({ prefix: 'ol', before: 3 })).records;
    expect(earlier).toEqual([{ control: 'erase', upTo: 2, prefixes: ['ol'], count: 0 }]);
    expect((await plan({ prefix: 'ol', before: 3 })).records).toEqual([]);
  });
});

test.each([
  [{}, 'nothing is selected'],
  [{ prefix: '' }, 'prefix: must not be empty'],
  [{ prefix: ['a', ''] }, 'prefix: must not be empty'],
  [{ stream: [] }, 'stream: must have 1 to'],
  [{ headers: {} }, 'headers: must not be empty'],
  [{ list: [] }, 'list: must not be empty'],
  [{ list: [{ seq: 1, id: 'a', message: 'mask' }] }, 'message: not known'],
  [{ list: listOf(1), stream: 'a' }, 'cannot be combined'],
  [{ stream: 'a', notice: undefined }, 'notice: must be the type'],
  [{ stream: 'a', notice: true }, 'notice: must be the type'],
  [{ stream: 'a', notice: 'gone', before: 5 }, 'must be false with before'],
  [{ stream: 'a', before: null }, 'before: must not be null'],
  [{ stream: 'a', before: '2017-01-01T00:00' }, 'must have a time of day and a zone'],
  [{ stream: 'a', before: 0 }, 'before: must be a seq'],
  [{ stream: 'a', dryrun: true }, 'dryrun: not known'],
])('%j is no request', (body, cause) => {
  expect(() => eraseRequestOf({ notice: false, ...body })).toThrow(cause);
});

describe('every record is within the size limit', () => {
  const seq = Number.MAX_SAFE_INTEGER;
  const by = `${'😀'.repeat(128)} at ${'f'.repeat(45)}`;
  const bytesOf = (control) => controlRecord({ index: seq, epoch: seq, seq }, { ...control, by }).bytes.length;

  test('with many ranges, which are all kept', () => {
    const ranges = Array.from({ length: 20_000 }, (_, at) => [1e12 + 2 * at, 1e12 + 2 * at]);
    const records = rangeRecords(ranges.toReversed(), 1);
    expect(records.flatMap(({ seqs }) => seqs)).toEqual(ranges);
    expect(Math.max(...records.map(bytesOf))).toBeLessThanOrEqual(ERASE_RECORD_BYTES_MAX);
  });

  test('with the most and longest names', () => {
    const names = (count) => Array(count).fill('x'.repeat(128));
    const control = {
      control: 'erase',
      upTo: seq,
      streams: names(ERASE_STREAMS_MAX),
      prefixes: names(ERASE_PREFIXES_MAX),
    };
    expect(bytesOf(control)).toBeLessThanOrEqual(ERASE_RECORD_BYTES_MAX);
  });
});
