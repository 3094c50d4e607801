import type { MasterEffect, MasterEvent } from '#master/core/events';
import type { Leadership } from '#master/core/leadership/leadership';
import { EntryHistory } from '#master/history/entry-history';
import { entryRecord } from '#protocol/record';
import { beat, LeadershipHarness } from '../core/leadership-harness';

const TS = '2026-01-01T00:00:00.000Z';
const record = (seq: number) => entryRecord(seq + 2, { seq, epoch: 1, id: `id-${seq}`, ts: TS, message: '' });

/** A master whose positions the test moves. */
class Watched {
  readonly history: EntryHistory;
  leadership: Leadership | null = new LeadershipHarness([]).leadership;
  lastSeq = 0;
  head = 0;
  commit = 0;
  readonly acked = new Map<string, number>();

  constructor(capacity: number) {
    this.history = new EntryHistory(capacity);
    this.step(0, { type: 'flush' });
  }

  ackedBy(node: string): number {
    return this.acked.get(node) ?? 0;
  }

  step(now: number, event: MasterEvent, ...out: MasterEffect[]): void {
    this.history.observe({ now, event, out }, this);
  }

  append(now: number, count: number, requestId: string): void {
    this.lastSeq += count;
    this.step(now, { type: 'append', request: 1, entries: [], ts: TS, writeConcern: 1, requestId });
  }

  ack(now: number, node: string, seq: number): void {
    this.acked.set(node, seq);
    this.step(now, { type: 'wire', message: beat(node), replyTo: null });
  }
}

let master: Watched;
beforeEach(() => {
  master = new Watched(5);
});

test('an entry is known from its request to its commit', () => {
  master.append(100, 1, 'one');
  master.append(101, 2, 'two');
  const nothing = { storedMs: null, publishedMs: null, confirmedMs: null, acks: [], committedMs: null };
  expect(master.history.of(1)).toEqual({ requestId: 'one', ...nothing });
  master.head = 3;
  const header = new LeadershipHarness([]).leadership.header(0);
  const publish = { id: 7, records: [record(1), record(2), record(3)] };
  master.step(102.4, { type: 'stored', generation: 1, checksum: 0 }, { do: 'publish', publish, header });
  master.ack(104, 's2', 3);
  master.commit = 3;
  master.step(105, { type: 'flush' }, { do: 'visible' });
  master.step(106, { type: 'confirmed', publish: 7 });
  master.ack(110, 's1', 2);
  const acks = [
    { node: 's2', ms: 4 },
    { node: 's1', ms: 10 },
  ];
  const whole = { storedMs: 2, publishedMs: 2, confirmedMs: 6, acks, committedMs: 5 };
  expect(master.history.of(1)).toEqual({ requestId: 'one', ...whole });
  expect(master.history.of(3)).toMatchObject({ requestId: 'two', storedMs: 1, acks: [{ node: 's2', ms: 3 }] });
});

test('only the newest entries are kept', () => {
  for (let seq = 1; seq <= 12; seq += 1) master.append(seq, 1, `r${seq}`);
  expect([7, 8, 12, 13].map((seq) => master.history.of(seq)?.requestId)).toEqual([undefined, 'r8', 'r12', undefined]);
});

test('the seq of an entry that could not be stored belongs to the next one', () => {
  master.append(1, 3, 'lost');
  master.lastSeq = 1;
  master.step(2, { type: 'storeFailed', generation: 1, fatal: false, what: 'full' });
  master.append(9, 1, 'next');
  expect(master.history.of(2)).toMatchObject({ requestId: 'next' });
});

test('a new leadership knows nothing of what was there before', () => {
  master.append(1, 3, 'former');
  master.leadership = null;
  master.step(2, { type: 'locked' });
  expect(master.history.of(3)).toBeNull();
  master.leadership = new LeadershipHarness([]).leadership;
  master.step(3, { type: 'flush' });
  master.append(4, 1, 'new');
  expect([3, 4].map((seq) => master.history.of(seq)?.requestId)).toEqual([undefined, 'new']);
});

test.each(['confirmed', 'nacked', 'unconfirmed'])('the history forgets a batch once it is %s', (type) => {
  master.append(100, 1, 'one');
  const header = new LeadershipHarness([]).leadership.header(0);
  master.step(101, { type: 'flush' }, { do: 'publish', publish: { id: 7, records: [record(1)] }, header });
  const { unconfirmed } = master.history.positions;
  expect([...unconfirmed.keys()]).toEqual([7]);
  master.step(102, { type, publish: 7, random: 0 });
  expect([...unconfirmed.keys()]).toEqual([]);
  expect(master.history.of(1)?.confirmedMs).toBe(type === 'confirmed' ? 2 : null);
});
