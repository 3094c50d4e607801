import pino from 'pino';
import type { MasterBrokerEvents } from '#master/broker/master-broker';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import type { AppendRequest, Outcome } from '#master/core/append';
import { entryOf } from '#protocol/record';
import { StorageError } from '#storage/log-store';
import { MemoryLogStore } from '#storage/memory';
import { appendUnit } from '#tests/support/append-unit';

/** The events of the last broker that a node made. */
let events: MasterBrokerEvents | null = null;

jest.mock('#master/broker/master-broker', () => ({
  /** A broker that confirms everything and brings nothing. */
  MasterBroker: class {
    constructor(_: unknown, given: MasterBrokerEvents) {
      events = given;
    }
    start(): void {
      events?.up({ freshBroker: true });
    }
    readonly sizes = { limit: { knownBytes: Number.MAX_SAFE_INTEGER, isKnown: () => true } };
    readonly warnings = [];
    status = () => ({ dropped: 2, malformed: 3 });
    close = async (): Promise<void> => undefined;
    publishEntries = async (): Promise<void> => undefined;
    declareLog = (): void => undefined;
    ensureMember = async (): Promise<void> => undefined;
    sendControl = (): void => undefined;
    sendTo = (): void => undefined;
  },
}));

const APPEND: AppendRequest = { message: 'text', id: 'order-1', writeConcern: 1, timeoutMs: null };
const NEVER = { hasLeft: false, onLeave: () => undefined };

let node: MasterNode;

/** A master alone, which leads. */
beforeEach(async () => {
  const settings = readMasterSettings({});
  const store = new MemoryLogStore();
  const fail = (error: unknown): never => {
    throw error;
  };
  node = createMaster({ settings, store, logger: pino({ level: 'silent' }), fail, restart: fail });
  node.start('http://localhost:8000');
  while (!node.readiness().ready) await new Promise(setImmediate);
});
afterEach(() => node.stop());

const entryAt = async (seq) => entryOf((await node.reader.read({ from: seq, to: seq, maxBytes: 1 }))[0]);
const seqOf = (outcome: Outcome): number => ('seq' in outcome ? outcome.seq : 0);

test('an append is answered with its entry', async () => {
  const outcome = await appendUnit(node, APPEND, NEVER);
  expect(outcome).toMatchObject({ outcome: 'acknowledged', repeated: false, seq: 1, w: 1, acks: ['master'] });
  if (outcome.outcome === 'acknowledged')
    expect(await entryAt(outcome.seq)).toMatchObject({ seq: 1, id: 'order-1', message: 'text' });
});

test('the same id and message again is the same append', async () => {
  await appendUnit(node, APPEND, NEVER);
  expect(await appendUnit(node, APPEND, NEVER)).toMatchObject({ outcome: 'acknowledged', repeated: true, seq: 1 });
  expect(node.reader.position().head).toBe(1);
});

test('the same id twice in one turn of the event loop takes one seq', async () => {
  const outcomes = await Promise.all([appendUnit(node, APPEND, NEVER), appendUnit(node, APPEND, NEVER)]);
  expect(outcomes.map(seqOf)).toEqual([1, 1]);
  expect(node.reader.position().head).toBe(1);
});

test('an id that is taken by another message is a conflict, in the same turn and later', async () => {
  const both = await Promise.all([
    appendUnit(node, APPEND, NEVER),
    appendUnit(node, { ...APPEND, message: 'other' }, NEVER),
  ]);
  expect(both.map(({ outcome }) => outcome)).toEqual(['acknowledged', 'id-conflict']);
  expect(await appendUnit(node, { ...APPEND, message: 'other' }, NEVER)).toEqual({
    outcome: 'id-conflict',
    lines: [1],
    seq: 1,
  });
  expect(node.reader.position().head).toBe(1);
});

test('a client that names no id gets one, and it means the same append when it comes back', async () => {
  const first = await appendUnit(node, { ...APPEND, id: null }, NEVER);
  const id = first.outcome === 'acknowledged' ? (await entryAt(first.seq)).id : '';
  expect(await appendUnit(node, { ...APPEND, id }, NEVER)).toMatchObject({ repeated: true, seq: 1 });
  const next = id.replace(/-1$/, '-2');
  expect(await appendUnit(node, { ...APPEND, id: next }, NEVER)).toMatchObject({ outcome: 'id-reserved' });
});

test('a known append whose time is up at once is answered all the same', async () => {
  await appendUnit(node, APPEND, NEVER);
  const again = await appendUnit(node, { ...APPEND, timeoutMs: 0 }, NEVER);
  expect(again).toMatchObject({ outcome: 'acknowledged', repeated: true, seq: 1 });
});

describe('a bulk append', () => {
  const BULK = { writeConcern: 1, timeoutMs: null } as const;
  const lines = (...ids: string[]) => ids.map((id) => ({ id, message: `text ${id}` }));

  test('again is the same append', async () => {
    const told = { outcome: 'acknowledged', first: 1, seq: 3, w: 1, acks: ['master'] };
    const entries = lines('a', 'b', 'c');
    expect(await appendUnit(node, { ...BULK, entries }, NEVER)).toEqual({ ...told, repeated: false });
    expect(await appendUnit(node, { ...BULK, entries }, NEVER)).toEqual({ ...told, repeated: true });
    expect(node.reader.position().head).toBe(3);
  });

  test('of which a part is known, or is in conflict, appends nothing', async () => {
    await appendUnit(node, { ...BULK, entries: lines('a', 'b') }, NEVER);
    const part = await appendUnit(node, { ...BULK, entries: lines('x', 'b') }, NEVER);
    expect(part).toEqual({ outcome: 'ids-known', lines: [2] });
    const entries = [...lines('x', 'b'), { id: 'a', message: 'other' }];
    expect(await appendUnit(node, { ...BULK, entries }, NEVER)).toEqual({ outcome: 'id-conflict', lines: [3], seq: 1 });
    expect(node.reader.position().head).toBe(2);
  });

  test('with an id that the master will give is in conflict', async () => {
    const first = await appendUnit(node, { ...APPEND, id: null }, NEVER);
    const id = first.outcome === 'acknowledged' ? (await entryAt(first.seq)).id.replace(/-1$/, '-2') : '';
    const told = await appendUnit(node, { ...BULK, entries: lines('x', id) }, NEVER);
    expect(told).toEqual({ outcome: 'id-reserved', lines: [2] });
  });
});

describe('an entry that is there', () => {
  const HOLD = { seq: 1, writeConcern: 1, timeoutMs: null } as const;

  test('is waited for', async () => {
    await appendUnit(node, APPEND, NEVER);
    expect(await node.awaitConcern(HOLD, NEVER)).toEqual({
      outcome: 'acknowledged',
      repeated: true,
      first: 1,
      seq: 1,
      w: 1,
      acks: ['master'],
    });
  });

  test('is not waited for when it is not there, nor for more nodes than there are', async () => {
    expect(await node.awaitConcern(HOLD, NEVER)).toBeNull();
    const told = await node.awaitConcern({ ...HOLD, writeConcern: 2 }, NEVER);
    expect(told).toEqual({ outcome: 'unsatisfiable', w: 2, nodes: 1 });
  });
});

test.each(['look-up', 'record'] as const)(
  'a damaged %s costs the request, and is repaired by a start',
  async (what) => {
    const damaged = new StorageError('a checksum does not match', { code: 'damaged', fatal: false });
    class DamagedStore extends MemoryLogStore {
      isDamaged = false;
      override seqOfId(id: string): number | null {
        if (this.isDamaged && what === 'look-up') throw damaged;
        return super.seqOfId(id);
      }
      override async read(...given: Parameters<MemoryLogStore['read']>): ReturnType<MemoryLogStore['read']> {
        if (this.isDamaged && what === 'record') throw damaged;
        return super.read(...given);
      }
    }
    const store = new DamagedStore();
    const failures: unknown[] = [];
    const restarts: unknown[] = [];
    const other = createMaster({
      settings: readMasterSettings({}),
      store,
      logger: pino({ level: 'silent' }),
      fail: (error) => failures.push(error),
      restart: (error) => restarts.push(error),
    });
    other.start('http://localhost:8000');
    while (!other.readiness().ready) await new Promise(setImmediate);
    await appendUnit(other, APPEND, NEVER);
    store.isDamaged = true;
    await expect(appendUnit(other, APPEND, NEVER)).rejects.toBe(damaged);
    expect([failures, restarts]).toEqual([[], [damaged]]);
    store.isDamaged = false;
    expect(await appendUnit(other, APPEND, NEVER)).toMatchObject({ outcome: 'acknowledged', repeated: true });
    await other.stop();
  },
);

test('more nodes than there are cannot be waited for', async () => {
  const outcome = await appendUnit(node, { ...APPEND, writeConcern: 2 }, NEVER);
  expect(outcome).toEqual({ outcome: 'unsatisfiable', w: 2, nodes: 1 });
  expect(node.reader.position().head).toBe(0);
});

test('a group that finds the store closed when the node stops is no failure', async () => {
  const held: (() => void)[] = [];
  class HeldStore extends MemoryLogStore {
    isHeld = false;
    override async append(...given: Parameters<MemoryLogStore['append']>): Promise<void> {
      await super.append(...given);
      if (this.isHeld) await new Promise<void>((resolve) => held.push(resolve));
    }
  }
  const store = new HeldStore();
  const failures: unknown[] = [];
  const fail = (error: unknown) => failures.push(error);
  const stopped = createMaster({
    settings: readMasterSettings({}),
    store,
    logger: pino({ level: 'silent' }),
    fail,
    restart: fail,
  });
  stopped.start('http://localhost:8000');
  while (!stopped.readiness().ready) await new Promise(setImmediate);
  store.isHeld = true;
  const answers = [];
  for (const id of ['first', 'second']) {
    answers.push(appendUnit(stopped, { ...APPEND, id }, NEVER));
    await new Promise(setImmediate);
    await new Promise(setImmediate);
  }
  stopped.release();
  await stopped.stop();
  expect(await Promise.all(answers)).toMatchObject([{ problem: 'shutting-down' }, { problem: 'shutting-down' }]);
  for (const resolve of held) resolve();
  await new Promise(setImmediate);
  expect(failures).toEqual([]);
});

test('what happened to appends, batches and elections is counted', async () => {
  await appendUnit(node, APPEND, NEVER);
  await appendUnit(node, APPEND, NEVER);
  await appendUnit(node, { ...APPEND, message: 'other' }, NEVER);
  const readings = await node.readings();
  expect(readings.rlog_appends_total).toEqual([
    { labels: { w: 'all', outcome: 'acknowledged' }, value: 0 },
    { labels: { w: '1', outcome: 'acknowledged' }, value: 1 },
    { labels: { w: '1', outcome: 'repeated' }, value: 1 },
    { labels: { w: '1', outcome: 'id-conflict' }, value: 1 },
  ]);
  expect(readings.rlog_append_duration_seconds.map(({ value: { count } }) => count)).toEqual([0, 2]);
  expect(readings).toMatchObject({ rlog_is_master: 1, rlog_quorum_ok: 1, rlog_head_seq: 1, rlog_commit_seq: 1 });
  expect(readings.rlog_elections_total.map(({ value }) => value)).toEqual([1, 0]);
  expect(readings.rlog_dropped_messages_total.map(({ value }) => value)).toEqual([2, 3]);
});

test('an append whose client leaves is counted as that, and once', async () => {
  const left = appendUnit(node, { ...APPEND, id: 'order-2' }, { hasLeft: true, onLeave: () => undefined });
  await Promise.all([left, appendUnit(node, APPEND, NEVER)]);
  expect((await node.readings()).rlog_appends_total.slice(1)).toEqual([
    { labels: { w: '1', outcome: 'client-left' }, value: 1 },
    { labels: { w: '1', outcome: 'acknowledged' }, value: 1 },
  ]);
});
