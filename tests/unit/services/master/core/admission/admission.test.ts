import { Admission, type Admitting } from '#master/core/admission/admission';
import type { Append, AppendAnswer, Await, MasterEffect } from '#master/core/events';
import type { Leadership } from '#master/core/leadership/leadership';
import { refused } from '#master/core/refusals';
import { SizeLimit } from '#master/core/size-limit';
import { generatedId, type NewEntry } from '#protocol/entry';
import { entryOf, entryRecord, type LogRecord } from '#protocol/record';
import type { WriteConcern } from '#protocol/write-concern';
import { LeadershipHarness, REIGN } from '../leadership-harness';

const TS = '2026-01-01T00:00:00.000Z';
const SITUATION = { quorum: { required: 2, alive: 3, ok: true }, missing: [] };

/**
 * A leadership that its three nodes confirm at once, and a store whose readings end when the test says so.
 */
class Desk {
  readonly harness = new LeadershipHarness(['s1', 's2']);
  readonly loads: Extract<MasterEffect, { do: 'load' }>[] = [];
  readonly admission: Admission;
  readonly sizeLimit = new SizeLimit();
  leadership: Leadership | null;
  isStopping = false;
  isRefused = false;
  /** The log has lost its entries. */
  isCut = false;
  truncations = 0;
  commit: number | null = null;
  isDamaged = false;
  /** Entries below it were trimmed. */
  first = 1;
  private requests = 0;

  constructor() {
    this.harness.begin();
    this.harness.ack('s1');
    this.leadership = this.harness.leadership;
    this.admission = new Admission(this.master(), {
      seqOfId: (id) => {
        if (this.isDamaged) return 'unreadable';
        return this.isCut ? null : (this.harness.stored.find((record) => record.id === id)?.seq ?? null);
      },
      headOf: () => null,
      hadText: (id, { message }) => {
        const record = this.harness.stored.find((each) => each.id === id);
        return record === undefined ? null : entryOf(record.bytes).message === message;
      },
    });
  }

  append(entries: readonly NewEntry[], writeConcern: WriteConcern = 1, holds = false, separate = false): number {
    this.requests += 1;
    const asked = { entries, ts: TS, writeConcern, deferFlush: holds, separate };
    const event: Append = { type: 'append', request: this.requests, ...asked };
    this.do((out) => this.admission.ask(event, { now: 0, leadership: this.leadership, out }));
    return this.requests;
  }

  /** An append that expects the last entry to be `expectedSeq`. */
  appendAt(expectedSeq: number, entries: readonly NewEntry[]): number {
    this.requests += 1;
    const asked = { entries, ts: TS, writeConcern: 1, expectedSeq };
    const event: Append = { type: 'append', request: this.requests, ...asked };
    this.do((out) => this.admission.ask(event, { now: 0, leadership: this.leadership, out }));
    return this.requests;
  }

  /** An append that is durable. */
  stored(id: string, message: string): void {
    this.append([{ id, message }]);
    this.harness.store();
  }

  await(seq: number, writeConcern: WriteConcern): number {
    this.requests += 1;
    const event: Await = { type: 'await', request: this.requests, seq, writeConcern };
    this.do((out) => this.admission.ask(event, { now: 0, leadership: this.leadership, out }));
    return this.requests;
  }

  /** The oldest reading ends. */
  loaded(records?: readonly LogRecord[] | null): void {
    const load = this.loads.shift();
    if (load === undefined) throw new Error('nothing is being read');
    const { request, indexes } = load;
    const there = this.harness.stored.filter(({ index }) => indexes.includes(index));
    const event = { type: 'loaded', request, records: records === undefined ? there : records } as const;
    this.do((out) => this.admission.loaded(event, { now: 0, leadership: this.leadership, out }));
  }

  giveUp(request: number, why: 'timeout' | 'gone'): boolean {
    return this.admission.giveUp({ type: 'giveUp', request, why });
  }

  do(act: (out: MasterEffect[]) => void): MasterEffect[] {
    const out = this.harness.do((effects) => {
      act(effects);
      this.leadership?.reads.release(() => true, effects);
    });
    for (const effect of out) if (effect.do === 'load') this.loads.push(effect);
    return out;
  }

  answerTo(request: number): AppendAnswer | undefined {
    return this.harness.answers.get(request);
  }

  get lastSeq(): number {
    return this.harness.log.outline.lastSeq;
  }

  private master(): Admitting {
    const desk = this;
    const { log } = this.harness;
    const { outline } = log;
    return {
      outline: Object.assign(Object.create(outline), {
        indexOf: (seq: number) => (desk.isCut ? null : outline.indexOf(seq)),
        formatAt: () => 3,
      }),
      get epoch() {
        return desk.harness.leadership.id;
      },
      get first() {
        return desk.first;
      },
      get head() {
        return outline.seqAt(log.durableIndex);
      },
      get lastSeq() {
        return outline.lastSeq;
      },
      get commit() {
        return desk.commit ?? log.commitSeq;
      },
      get isAuthoritative() {
        return desk.leadership !== null;
      },
      get isStopping() {
        return desk.isStopping;
      },
      get truncations() {
        return desk.truncations;
      },
      hasEnoughVoters: true,
      sizeLimit: desk.sizeLimit,
      pendingHead: (stream) => desk.harness.pending.headOf(stream),
      pendingRecord: (id) => desk.harness.pending.get(id),
      unsatisfiable: (w) => (typeof w === 'number' && w > 3 ? { w, nodes: 3 } : null),
      refusal: () => (desk.isRefused ? refused('standby', 'another reigns', SITUATION) : null),
      situation: () => SITUATION,
    };
  }
}

const A = { id: 'a', message: 'text a' };
const B = { id: 'b', message: 'text b' };

let desk: Desk;
beforeEach(() => {
  desk = new Desk();
});

describe('an append', () => {
  test('that is new gets a seq in the same step', () => {
    const request = desk.append([A]);
    expect(desk.lastSeq).toBe(1);
    desk.harness.store();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', repeated: false, first: 1, seq: 1 });
  });

  test('of an id that is pending waits for that entry, and reads nothing', () => {
    const requests = [desk.append([A]), desk.append([A]), desk.append([{ ...A, message: 'other' }])];
    expect([desk.lastSeq, desk.loads]).toEqual([1, []]);
    desk.harness.store();
    expect(requests.map((request) => desk.answerTo(request))).toMatchObject([
      { outcome: 'acknowledged', repeated: false },
      { outcome: 'acknowledged', repeated: true, seq: 1 },
      { outcome: 'id-conflict', seq: 1, lines: [1] },
    ]);
  });

  test('of an id that is stored is compared with its entry, and takes no seq', () => {
    desk.stored('a', 'text a');
    const requests = [desk.append([A]), desk.append([{ ...A, message: 'other' }])];
    expect(requests.map((request) => desk.answerTo(request))).toEqual([undefined, undefined]);
    desk.loaded();
    desk.loaded();
    expect(requests.map((request) => desk.answerTo(request))).toMatchObject([
      { outcome: 'acknowledged', repeated: true, seq: 1 },
      { outcome: 'id-conflict', seq: 1 },
    ]);
    expect(desk.lastSeq).toBe(1);
  });

  test('of a known id is told a conflict, and waits, where a new one is refused', () => {
    desk.stored('a', 'text a');
    desk.isRefused = true;
    const requests = [desk.append([A]), desk.append([{ ...A, message: 'other' }]), desk.append([B])];
    desk.loaded();
    desk.loaded();
    const outcomes = requests.map((request) => desk.answerTo(request)?.outcome);
    expect(outcomes).toEqual(['acknowledged', 'id-conflict', 'refused']);
    expect(desk.answerTo(requests[2] ?? 0)).not.toHaveProperty('stored');
  });

  test('of several entries waits for the last of them, as a repeat too', () => {
    const first = desk.append([A, B], 2);
    desk.harness.store();
    const second = desk.append([B, A], 2);
    desk.loaded();
    expect([first, second].map((request) => desk.answerTo(request))).toEqual([undefined, undefined]);
    desk.harness.ack('s1');
    expect([first, second].map((request) => desk.answerTo(request))).toMatchObject([
      { outcome: 'acknowledged', repeated: false, first: 1, seq: 2, w: 2 },
      { outcome: 'acknowledged', repeated: true, first: 1, seq: 2, w: 2 },
    ]);
  });

  test('of which a part is known appends nothing', () => {
    desk.stored('a', 'text a');
    const request = desk.append([B, A]);
    desk.loaded();
    expect(desk.answerTo(request)).toEqual({ outcome: 'ids-known', lines: [2] });
    expect(desk.lastSeq).toBe(1);
  });

  test('that no message of the broker could carry takes no seq; a known one is answered all the same', () => {
    desk.stored('a', 'text a');
    desk.sizeLimit.bytesMax = 20_000;
    const large = { id: null, message: 'x'.repeat(20_000) };
    const told = { outcome: 'too-large', bytesMax: 20_000 };
    expect(desk.answerTo(desk.append([large]))).toEqual({ ...told, lines: [1] });
    expect(desk.answerTo(desk.append([B, large, B, large]))).toEqual({ ...told, lines: [2, 4] });
    expect(desk.lastSeq).toBe(1);
    // Six bytes a character at worst: only what JSON really takes counts.
    desk.append([{ id: null, message: 'x'.repeat(15_000) }]);
    expect(desk.lastSeq).toBe(2);
    desk.sizeLimit.bytesMax = 1;
    const repeat = desk.append([A]);
    desk.loaded();
    expect(desk.answerTo(repeat)).toMatchObject({ outcome: 'acknowledged', seq: 1 });
  });

  test('with an id that this leadership will give is told so', () => {
    const request = desk.append([{ id: generatedId(REIGN, 1), message: 'x' }]);
    expect(desk.answerTo(request)).toEqual({ outcome: 'id-reserved', lines: [1] });
    expect(desk.lastSeq).toBe(0);
  });

  test('for more nodes than there are says whether an earlier attempt stored it', () => {
    desk.stored('a', 'text a');
    const requests = [desk.append([A], 4), desk.append([B], 4)];
    desk.loaded();
    const unsatisfiable = { outcome: 'unsatisfiable', w: 4, nodes: 3 };
    expect(requests.map((request) => desk.answerTo(request))).toEqual([
      { ...unsatisfiable, stored: true },
      unsatisfiable,
    ]);
  });

  test.each([
    ['a new id', [B]],
    ['a known and a new id', [A, B]],
    ['the id of another, uncommitted message', [{ ...A, message: 'other' }]],
  ])('with %s is unknown to a node that does not lead', (_, entries) => {
    desk.stored('a', 'text a');
    desk.commit = 0;
    desk.leadership = null;
    desk.isRefused = true;
    const request = desk.append(entries);
    if (desk.loads.length > 0) desk.loaded();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'refused', stored: 'unknown' });
  });

  test.each([
    [0, { outcome: 'refused', problem: 'ids-pending', stored: 'unknown' }],
    [1, { outcome: 'ids-known', lines: [1] }],
  ])('is told of known lines only once they are committed (commit %i)', (commit, told) => {
    desk.stored('a', 'text a');
    desk.commit = commit;
    const request = desk.append([A, B]);
    desk.loaded();
    expect(desk.answerTo(request)).toMatchObject(told);
  });

  test.each([false, true])('with a position between commit and head is refused (separate: %s)', (separate) => {
    desk.stored('a', 'text a');
    desk.stored('b', 'text b');
    desk.commit = 1;
    const at = (position: number) => [{ id: null, stream: 'consumer', expectedVersion: 0, position, message: '{}' }];
    const refusal = { outcome: 'position-ahead', commit: 1 };
    expect(desk.answerTo(desk.append(at(2), 1, false, separate))).toEqual(refusal);
    desk.append(at(1), 1, false, separate);
    expect(desk.lastSeq).toBe(3);
  });

  test('that arrives after the store was closed is refused without a look-up', () => {
    desk.isStopping = true;
    desk.isDamaged = true;
    expect(desk.answerTo(desk.append([A]))).toMatchObject({ outcome: 'refused', stored: 'unknown' });
  });

  test('is answered when the store cannot be read, and takes no seq', () => {
    desk.stored('a', 'text a');
    const read = desk.append([A]);
    desk.loaded(null);
    desk.isDamaged = true;
    const lookedUp = desk.append([B]);
    for (const request of [read, lookedUp]) expect(desk.answerTo(request)).toEqual({ outcome: 'unreadable' });
    expect(desk.lastSeq).toBe(1);
  });
});

describe('an append that expects a head', () => {
  test('is appended behind that entry; the next one that expects the same is told the new head', () => {
    const [first, second] = [desk.appendAt(0, [A, B]), desk.appendAt(0, [{ id: null, message: 'c' }])];
    expect(desk.answerTo(second)).toEqual({ outcome: 'wrong-expected-seq', head: 2 });
    desk.harness.store();
    expect(desk.answerTo(first)).toMatchObject({ outcome: 'acknowledged', first: 1, seq: 2 });
    expect(desk.answerTo(desk.appendAt(3, [{ id: null, message: 'd' }]))).toMatchObject({ head: 2 });
    expect(desk.lastSeq).toBe(2);
  });

  test('and is a repeat is answered as ever', () => {
    desk.stored('a', 'text a');
    const repeat = desk.appendAt(0, [A]);
    desk.loaded();
    expect(desk.answerTo(repeat)).toMatchObject({ outcome: 'acknowledged', repeated: true, seq: 1 });
  });

  test('is refused as ever where no append is taken', () => {
    desk.isRefused = true;
    expect(desk.answerTo(desk.appendAt(7, [A]))).toMatchObject({ outcome: 'refused', problem: 'standby' });
  });

  test('whose id was in the log when it was first decided may be in another log', () => {
    desk.stored('a', 'text a');
    const request = desk.appendAt(0, [A]);
    desk.isCut = true;
    desk.truncations += 1;
    desk.loaded();
    expect(desk.answerTo(request)).toEqual({ outcome: 'wrong-expected-seq', head: 1, stored: 'unknown' });
  });
});

describe('appends that share an event', () => {
  const C = { id: 'c', message: 'text c' };
  const share = (entries: readonly NewEntry[], w: WriteConcern = 1) => desk.append(entries, w, false, true);

  test('take their seqs in order when all are new, and end together', () => {
    const request = share([A, B], 2);
    desk.harness.store();
    expect(desk.answerTo(request)).toBeUndefined();
    desk.harness.ack('s1');
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', repeated: false, first: 1, seq: 2, w: 2 });
  });

  /** The effects of the event's step, without those of the store. */
  function effectsOf(entries) {
    const out = [];
    const event = { type: 'append', request: 99, entries, ts: TS, writeConcern: 1, deferFlush: true, separate: true };
    desk.admission.ask(event, { now: 0, leadership: desk.leadership, out });
    return out;
  }
  const D = { id: 'd', message: 'text d' };

  test.each([
    ['a stored id', A],
    ['a pending id', B],
    ['an id of the same event', C],
    ['a reserved id', { id: generatedId(REIGN, 9), message: 'x' }],
    ['no id', { id: null, message: 'x' }],
    ['a size that the broker refuses', { id: 'x', message: 'x'.repeat(20_000) }],
    ['a wrong version', { id: 'x', message: 'x', stream: 's', expectedVersion: 1 }],
  ])('are taken up to an entry with %s', (_, odd) => {
    desk.sizeLimit.bytesMax = 20_000;
    desk.stored('a', 'text a');
    desk.append([B]);
    expect(effectsOf([C, D, odd, { id: 'e', message: 'text e' }])).toEqual([{ do: 'took', request: 99, count: 2 }]);
    expect(desk.lastSeq).toBe(4);
  });

  test('leave the rest undecided when the first one is answered alone', () => {
    desk.isDamaged = true;
    expect(effectsOf([C, D])).toEqual([
      { do: 'took', request: 99, count: 1 },
      { do: 'answer', request: 99, answer: { outcome: 'unreadable' } },
    ]);
    expect(desk.lastSeq).toBe(0);
  });

  test('are refused together', () => {
    desk.isRefused = true;
    expect(desk.answerTo(share([A, B]))).toMatchObject({ outcome: 'refused', problem: 'standby' });
    expect(desk.answerTo(share([A, B], 4))).toEqual({ outcome: 'unsatisfiable', w: 4, nodes: 3 });
    expect(desk.lastSeq).toBe(0);
  });
});

describe('waiting for an entry that is there', () => {
  test('for more nodes than there are is refused, also where there is no such entry', () => {
    desk.stored('a', 'text a');
    for (const seq of [1, 7])
      expect(desk.answerTo(desk.await(seq, 4))).toEqual({ outcome: 'unsatisfiable', w: 4, nodes: 3 });
  });

  test('is for what is visible only', () => {
    desk.append([A]);
    expect(desk.answerTo(desk.await(1, 1))).toEqual({ outcome: 'no-such-entry' });
  });

  test('names the entry when its leadership ends first', () => {
    desk.stored('a', 'text a');
    const request = desk.await(1, 3);
    desk.loaded();
    desk.do((out) => desk.harness.leadership.end('deposed', out));
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'unresolved', problem: 'deposed', seq: 1, id: 'a' });
  });
});

describe('while the known entry is read', () => {
  let request: number;
  beforeEach(() => {
    desk.stored('a', 'text a');
    request = desk.append([A], 2, true);
  });

  test('the leadership ends: the entry may be kept or truncated', () => {
    desk.do((out) => desk.harness.leadership.end('deposed', out));
    desk.leadership = null;
    desk.isRefused = true;
    desk.loaded();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'refused', problem: 'standby', stored: 'unknown' });
  });

  test('the leadership ends and the entry is truncated: another node may have it', () => {
    desk.leadership = null;
    desk.isRefused = true;
    desk.isCut = true;
    desk.truncations += 1;
    desk.loaded();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'refused', problem: 'standby', stored: 'unknown' });
  });

  test('the entry is truncated: it is appended, and stored without waiting for a flush', () => {
    desk.isCut = true;
    desk.truncations += 1;
    desk.loaded();
    expect(desk.lastSeq).toBe(2);
    expect(desk.harness.effects.at(-1)).toMatchObject({ do: 'store' });
  });

  test('the log is truncated, and another record takes the position: what was read of the former one counts for nothing', () => {
    const [load] = desk.loads;
    const other = entryRecord(load?.indexes[0] ?? 0, { seq: 1, epoch: 2, id: 'a', ts: TS, message: 'other' });
    desk.truncations += 1;
    desk.loaded();
    expect(desk.answerTo(request)).toBeUndefined();
    desk.loaded([other]);
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'id-conflict', seq: 1 });
  });

  test('the timeout passes: a concern that is met is acknowledged all the same', () => {
    desk.harness.ack('s1');
    expect(desk.giveUp(request, 'timeout')).toBe(true);
    desk.loaded();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', seq: 1 });
  });

  test('the timeout passes: a concern that is not met is answered with the entry', () => {
    desk.giveUp(request, 'timeout');
    desk.loaded();
    const told = { outcome: 'unresolved', problem: 'write-concern-timeout', seq: 1, id: 'a', stored: true };
    expect(desk.answerTo(request)).toMatchObject(told);
  });

  test('the client leaves: nothing waits for it', () => {
    expect(desk.giveUp(request, 'gone')).toBe(true);
    desk.loaded();
    expect([desk.answerTo(request), desk.harness.leadership.clients.size]).toEqual([undefined, 0]);
  });

  test('the master stops: it is answered at once, and once', () => {
    desk.isStopping = true;
    desk.isRefused = true;
    desk.do((out) => desk.admission.end({ now: 0, leadership: desk.leadership, out }));
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'refused', stored: 'unknown' });
    desk.loaded();
  });

  test('an append that is not being read is none of its business', () => {
    expect(desk.giveUp(99, 'timeout')).toBe(false);
  });
});

describe('an append of several slices', () => {
  const LARGE = Array.from({ length: 2_100 }, (_, at) => ({ id: `id-${at}`, message: `text ${at}` }));
  const steps = (count: number) => {
    for (let step = 0; step < count; step += 1) desk.loaded();
  };
  const finish = () => {
    while (desk.loads.length > 0) desk.loaded();
    desk.harness.store();
  };
  /** Up to the step that encodes the last slice: three for the ids, one for the conditions, three more. */
  const drafted = (entries: readonly NewEntry[] = LARGE) => {
    const request = desk.append(entries);
    steps(6);
    expect(desk.lastSeq).toBe(0);
    return request;
  };
  const places = () =>
    desk.harness.stored.filter(({ id }) => id?.startsWith('id-')).map(({ bytes }) => entryOf(bytes).seq);
  const from = (first: number) => LARGE.map((_, at) => first + at);

  test('enters the log whole, in its last step', () => {
    const request = drafted();
    steps(1);
    expect(desk.lastSeq).toBe(2_100);
    finish();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', first: 1, seq: 2_100 });
    expect(places()).toEqual(from(1));
  });

  test('has its ids known before it is durable, and so have earlier appends', () => {
    desk.append([A]);
    desk.append(LARGE);
    steps(7);
    const clashes = ['a', 'id-2099'].map((id) => desk.answerTo(desk.append([{ id, message: 'other' }])));
    expect(clashes).toMatchObject([1, 2_101].map((seq) => ({ outcome: 'id-conflict', seq })));
  });

  test('is encoded again when another append takes its seqs', () => {
    drafted();
    desk.append([A]);
    finish();
    expect(places()).toEqual(from(2));
  });

  test('finds an id that was appended after it was looked up', () => {
    const request = drafted();
    desk.append([{ id: 'id-0', message: 'other' }]);
    finish();
    expect(desk.answerTo(request)).toEqual({ outcome: 'id-conflict', lines: [1], seq: 1 });
  });

  test('follows a control record that was appended meanwhile', () => {
    drafted();
    desk.do((out) => desk.leadership?.trim({ first: 1, idsFrom: 1, purge: 1 }, out));
    steps(1);
    desk.harness.store();
    expect(places()).toEqual(from(1));
  });

  test('is refused if the master becomes unavailable before its last step', () => {
    const request = drafted();
    desk.isRefused = true;
    finish();
    expect(desk.answerTo(request)).toMatchObject({ outcome: 'refused' });
    expect(desk.lastSeq).toBe(0);
  });

  describe('that is retried', () => {
    beforeEach(() => {
      desk.append(LARGE);
      finish();
    });

    test('reads one slice at a time, whatever is appended meanwhile', () => {
      const request = desk.append(LARGE);
      const sizes: unknown[] = [];
      for (let step = 0; step < 5; step += 1) {
        sizes.push(desk.loads[0]?.indexes.length);
        desk.stored(`other-${step}`, '');
        desk.loaded();
      }
      expect(sizes).toEqual([1_024, 0, 1_024, 0, 52]);
      expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', repeated: true, first: 1, seq: 2_100 });
    });

    test('names the conflicts of all slices', () => {
      const request = desk.append(LARGE.map((entry, at) => (at % 2_000 === 5 ? { ...entry, message: '' } : entry)));
      finish();
      expect(desk.answerTo(request)).toEqual({ outcome: 'id-conflict', lines: [6, 2_006], seq: 6 });
    });

    test('forgets what it has found when the log is truncated', () => {
      const request = desk.append(LARGE);
      steps(1);
      desk.isCut = true;
      desk.truncations += 1;
      finish();
      expect(desk.answerTo(request)).toMatchObject({ outcome: 'acknowledged', repeated: false });
    });
  });
});

test('a record that is too long to match is a conflict without being parsed', () => {
  desk.stored('a', 'x'.repeat(20_000));
  const request = desk.append([A]);
  const record = desk.harness.stored.at(-1) as LogRecord;
  desk.loaded([{ ...record, bytes: new Uint8Array(record.bytes.length) }]);
  expect(desk.answerTo(request)).toEqual({ outcome: 'id-conflict', lines: [1], seq: 1 });
});

test('a retry counts as erased once all its entries are committed, however long the mask is', () => {
  desk.append([{ ...A, type: 'set', headers: { 'rlog-erased': 'true' }, message: 'x'.repeat(20_000) }]);
  desk.append([B]);
  desk.harness.store();
  const answerAt = (commit: number) => {
    desk.commit = commit;
    const request = desk.append([{ ...A, type: 'set' }, B]);
    desk.loaded();
    return desk.answerTo(request);
  };
  expect(answerAt(1)).toMatchObject({ outcome: 'refused', problem: 'ids-pending' });
  expect(answerAt(2)).toMatchObject({ outcome: 'id-conflict', lines: [1], erased: { first: 1, last: 2 } });
});
