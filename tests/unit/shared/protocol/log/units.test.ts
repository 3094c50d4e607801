import { LogOutline } from '#protocol/log/outline';
import { type LogEffect, ReplicaLog } from '#protocol/log/replica-log';
import { controlRecord, entryRecord } from '#protocol/record';

const SENDER = { epoch: 2, reign: 'r2', log: 'r1' };

/** Two control records, then units at the indexes 3–5 (seqs 1–3) and 6–8 (seqs 4–6). */
const RECORDS = [
  controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: 'r1', node: 'm', store: 's' }),
  controlRecord({ index: 2, epoch: 1, seq: 0 }, { control: 'format', format: 3 }),
  ...[1, 2, 3, 1, 2, 3].map((number, at) =>
    entryRecord(at + 3, { seq: at + 1, epoch: 1, id: `id-${at}`, ts: '', part: [number, 3], message: '' }),
  ),
];

function opened(lastIndex: number, { commit = 0, baseIndex = 0 } = {}) {
  const outline = new LogOutline();
  for (const record of RECORDS.slice(0, lastIndex)) outline.append(record);
  const lastPart = lastIndex > baseIndex ? RECORDS[lastIndex - 1]?.part : undefined;
  return new ReplicaLog({ outline, checksum: 0, commit, baseIndex, lastPart });
}

function receive(log: ReplicaLog, upTo: number) {
  for (const record of RECORDS.slice(log.outline.lastIndex, upTo)) log.append(record);
}

function store(log: ReplicaLog, upTo: number) {
  receive(log, upTo);
  const out: LogEffect[] = [];
  log.flush(out);
  for (const effect of out) if (effect.do === 'store') log.recordStored(effect.generation, 0);
}

function cut(log: ReplicaLog) {
  const out: LogEffect[] = [];
  log.truncateIncompleteUnit(out);
  return out.flatMap((effect) => (effect.do === 'truncate' ? [effect.index] : []));
}

describe.each([
  [3, 2],
  [4, 2],
  [5, 5],
  [6, 5],
  [7, 5],
  [8, 8],
])('a log of %i records is whole up to %i', (last, whole) => {
  const shown = { durableIndex: last, commitIndex: whole, durableSeq: whole - 2, commitSeq: whole - 2 };

  test('at startup, even with a higher saved commit', () => {
    expect(opened(last, { commit: 8 })).toMatchObject(shown);
  });

  test('while it catches up with committed records', () => {
    const log = opened(2);
    store(log, last);
    log.recordCommit(8);
    expect(log).toMatchObject(shown);
  });

  test('for the master that reads its ack', () => {
    expect(opened(8).wholeIndexOf({ index: last, applied: opened(last).durableSeq })).toBe(whole);
  });

  test('after it wins an election', () => {
    const log = opened(last);
    expect(cut(log)).toEqual(last === whole ? [] : [whole]);
    expect(log.outline.lastIndex).toBe(whole);
  });
});

test('a committed unit stays hidden until all of it is durable, also across a failed write', () => {
  const log = opened(7);
  receive(log, 8);
  log.recordCommit(8);
  expect(log).toMatchObject({ durableSeq: 3, durableCommitIndex: 5, wholeSeq: 6 });
  log.dropUnstored();
  expect(log).toMatchObject({ durableSeq: 3, durableCommitIndex: 5, wholeSeq: 3 });
  store(log, 8);
  expect(log).toMatchObject({ durableSeq: 6, durableCommitIndex: 5 });
  log.recordCommit(8);
  expect(log.durableCommitIndex).toBe(8);
});

test('a truncation lowers the head, and the next incomplete unit is hidden', () => {
  const log = opened(8);
  log.truncateFor({ type: 'diverged', ...SENDER, endEpoch: 1, endReign: 'r1', endIndex: 2 }, {}, []);
  store(log, 4);
  log.recordCommit(5);
  expect(log).toMatchObject({ durableSeq: 0, commitIndex: 2 });
});

describe('a base inside a unit', () => {
  test.each([3, 4])('bounds the head, the commit and the truncation (opened with %i records)', (last) => {
    const log = opened(last, { commit: 3, baseIndex: 3 });
    store(log, 4);
    log.recordCommit(8);
    expect(log).toMatchObject({ firstVisibleSeq: 2, durableSeq: 1, commitIndex: 3 });
    expect(cut(log)).toEqual([3]);
  });

  test('is not sent to other nodes as the commit index', () => {
    const log = opened(8, { commit: 3, baseIndex: 3 });
    expect(log.header(8, SENDER).commit).toBe(0);
    log.recordCommit(5);
    expect(log.header(8, SENDER).commit).toBe(5);
  });
});
