/** What every log store must do. Run on each implementation by log-store.test.ts. */
import { crc32 } from 'node:zlib';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { FrameKind } from '#storage/disk/format/frame';
import { scanBuffer } from '#storage/disk/format/frame-scan';
import { type LogStore, type ReadLimits, StorageError } from '#storage/log-store';
import { NO_LIMITS, RecordSource } from './log-records';
import { checkStreams } from './stream-oracle';

interface LogStoreFactory {
  /** An empty store. */
  create(): Promise<LogStore>;
  /** Closes the store and opens it again; null: it does not outlive its process. */
  readonly reopen: ((store: LogStore) => Promise<LogStore>) | null;
}

const ODD_MESSAGES = [
  '',
  '\u0000',
  '\n\r\u2028',
  '😀👩‍👩‍👧',
  '\ud800 alone',
  '__proto__',
  '"]}\\',
  'x'.repeat(256 * 1024),
];

export function checksumOf(records: readonly LogRecord[]): number {
  return records.reduce((running, { bytes, control }) => crc32(bytes, control?.control === 'erase' ? 0 : running), 0);
}

/** Everything from `from` on, in as many reads as it takes. */
export async function readAll(store: LogStore, from = 1): Promise<LogRecord[]> {
  const records: LogRecord[] = [];
  for (;;) {
    const some = await store.read(from + records.length, NO_LIMITS);
    if (some.length === 0) return records;
    records.push(...some);
  }
}

export function plain(records: readonly LogRecord[]): unknown[] {
  return records.map((record) => ({ ...record, bytes: Buffer.from(record.bytes).toString() }));
}

export function logStoreContract(name: string, factory: LogStoreFactory): void {
  describe(`${name} log store`, () => {
    let store: LogStore;
    let source: RecordSource;

    beforeEach(async () => {
      store = await factory.create();
      source = new RecordSource();
    });

    afterEach(() => store.close());

    test('a truncation uncovers the previous version and position of a stream', async () => {
      const log = [source.epochRecord(), source.formatRecord()];
      log.push(
        ...source.entries(6, (at) => ({ stream: 'busy', version: at + 1, position: at % 3 === 0 ? at : undefined })),
      );
      const appended = store.append(log);
      checkStreams(store, log);
      await appended;
      await store.truncateAfter(4);
      expect([store.streamAt('busy', 9), store.positionAt('busy', 9)]).toEqual([{ index: 4, version: 2 }, 0]);
      store = (await factory.reopen?.(store)) ?? store;
      checkStreams(store, log.slice(0, 4));
    });

    test('an erasure blanks what it selects once it is committed, and changes nothing else', async () => {
      const content = { type: 'visit', headers: { email: 'ann@example.com' }, message: 'secret' };
      const log = [source.epochRecord(), source.formatRecord()];
      log.push(
        source.entry({ ...content, id: 'a', stream: 'clinic-7.a', version: 1 }),
        source.entry({ ...content, id: 'b', stream: 'clinic-70.a', version: 1 }),
        source.entry({ ...content, stream: 'clinic-7.reader', version: 1, position: 1 }),
        source.entry({ stream: 'clinic-7.a', version: 2, headers: { 'rlog-erasure-notice': 'true' }, message: '{}' }),
        source.entry(content),
        source.entry({ ...content, stream: 'clinic-7.a', version: 3 }),
        source.eraseRecord({ upTo: 5, prefixes: ['clinic-7.'], seqs: [[5, 6]], by: 'ops', count: 2 }),
        source.entry({ ...content, stream: 'clinic-7.a', version: 4 }),
      );
      await store.append(log);
      expect([await store.erase(), store.erasure.isPending]).toEqual([[], false]);
      await store.saveHardState({ ...NO_HARD_STATE, identity: source.reign, commit: 10 });
      expect(store.erasure).toEqual({ finishedIndex: 0, appliedIndex: 0, isPending: true });

      expect(await store.erase()).toEqual([{ index: 9, by: 'ops', count: 2 }]);

      const entries = log.map(({ bytes }) => JSON.parse(Buffer.from(bytes).toString()));
      for (const at of [2, 6]) Object.assign(entries[at], { headers: { 'rlog-erased': 'true' }, message: '' });
      for (const reopen of [null, factory.reopen]) {
        store = (await reopen?.(store)) ?? store;
        expect((await readAll(store)).map(({ bytes }) => JSON.parse(Buffer.from(bytes).toString()))).toEqual(entries);
        expect(store.erasure).toEqual({ finishedIndex: 9, appliedIndex: 9, isPending: false });
        expect(store.checksum).toBe(checksumOf(log.slice(8)));
        expect([store.seqOfId('a'), store.hadText('a', { ...content, stream: 'clinic-7.a' })]).toEqual([1, null]);
        expect(store.hadText('b', { ...content, stream: 'clinic-70.a' })).toBe(true);
        checkStreams(store, log);
      }
    });

    test('an entry that arrives blank has no content hash', async () => {
      await store.append([
        source.entry({ id: 'blank', headers: { 'rlog-erased': 'true' }, message: '' }),
        source.entry({ id: 'empty', message: '' }),
      ]);
      expect([store.hadText('blank', { message: 'm' }), store.hadText('empty', { message: 'm' })]).toEqual([
        null,
        false,
      ]);
    });

    test('a scattered read keeps its order, and stops at its limit or the end', async () => {
      await store.append(source.entries(9));
      const read = async (indexes: number[], maxBytes = 1e6) =>
        (await store.readAt(indexes, maxBytes)).map(({ seq }) => seq);
      expect(await read([1, 4, 9, 10])).toEqual([1, 4, 9]);
      expect(await read([9, 4, 1])).toEqual([9, 4, 1]);
      expect(await read([4, 1], 0)).toEqual([4]);
      expect(await read([10])).toEqual([]);
    });

    test('the content hash covers stream, type, position and message, and no header', async () => {
      const content = { stream: 's', type: 'a,"message":\\', position: 1, message: 'm' };
      const headers = { a: '}', message: 'x', type: 'y' };
      await store.append([source.entry({ ...content, id: 'a",', part: [1, 2], version: 1, headers })]);
      expect(store.hadText('a",', content)).toBe(true);
      for (const other of [{ stream: 't' }, { type: undefined }, { position: 2 }, { message: 'n' }])
        expect(store.hadText('a",', { ...content, ...other })).toBe(false);
    });

    test('an empty store holds nothing and has no hard state', async () => {
      expect(store.opened.last).toEqual({ index: 0, epoch: 0, reign: '', log: null });
      expect(store.hardState).toEqual({ epoch: 0, reign: '', votedFor: null, log: null, identity: null, commit: 0 });
      expect([store.durableIndex, store.checksum]).toEqual([0, 0]);
      expect(await store.read(1, NO_LIMITS)).toEqual([]);
      expect(store.storeId).toMatch(/^[0-9a-f]{16}$/);
    });

    test('what was appended is read back equal, controls and odd messages too', async () => {
      const records = [
        source.epochRecord(),
        source.membersRecord(['a', 'b']),
        ...ODD_MESSAGES.map((message) => source.entry({ message })),
      ];
      await store.append(records);
      expect(plain(await readAll(store))).toEqual(plain(records));
      expect(store.durableIndex).toBe(records.length);
      expect(store.checksum).toBe(checksumOf(records));
    });

    test('its size follows the log, also down', async () => {
      await store.append(source.entries(10));
      const full = store.bytes;
      await store.truncateAfter(5);
      expect(store.bytes).toBeGreaterThan(0);
      expect(store.bytes).toBeLessThan(full);
    });

    test('appends resolve in order, and each only when it is durable', async () => {
      const done: number[] = [];
      const appends = Array.from({ length: 50 }, (_, at) => {
        const records = source.entries(1 + (at % 3));
        const end = source.index;
        return store.append(records).then(() => {
          expect(store.durableIndex).toBeGreaterThanOrEqual(end);
          done.push(end);
        });
      });
      await Promise.all(appends);
      expect(done).toEqual([...done].sort((a, b) => a - b));
      expect(done).toHaveLength(50);
    });

    test('an append is read before it is durable', async () => {
      const records = source.entries(3);
      const appended = store.append(records);
      expect(plain(await store.read(2, NO_LIMITS))).toEqual(plain(records.slice(1)));
      await appended;
    });

    test('an empty append resolves behind the ones before it', async () => {
      const order: string[] = [];
      await Promise.all([
        store.append(source.entries(1)).then(() => order.push('entry')),
        store.append([]).then(() => order.push('empty')),
      ]);
      expect(order).toEqual(['entry', 'empty']);
    });

    test('a record that does not follow is refused, and nothing of its append is taken', async () => {
      await store.append(source.entries(2));
      const next = source.entry();
      await expect(store.append([next, next])).rejects.toThrow('does not follow');
      await store.append([next]);
      expect(await readAll(store)).toHaveLength(3);
    });

    test('a read keeps to its limits but gives at least one record', async () => {
      await store.append(source.entries(10, () => ({ message: 'x'.repeat(100) })));
      const indexes = async (from: number, limits: Partial<typeof NO_LIMITS>) =>
        (await store.read(from, { ...NO_LIMITS, ...limits })).map(({ index }) => index);
      expect(await indexes(3, { to: 5 })).toEqual([3, 4, 5]);
      expect(await indexes(3, { maxRecords: 2 })).toEqual([3, 4]);
      expect(await indexes(3, { maxBytes: 1 })).toEqual([3]);
      expect(await indexes(3, { maxBytes: 300 })).toEqual([3, 4]);
      expect(await indexes(3, { to: 2 })).toEqual([]);
      expect(await indexes(11, {})).toEqual([]);
    });

    test('entries come in one piece as they come one by one, without the control records between them', async () => {
      const records: LogRecord[] = [];
      for (let group = 0; group < 12; group += 1) {
        const added = [source.epochRecord(), ...source.entries(group, (at) => ({ message: `${at} \u2028 "é"` }))];
        records.push(...added);
        await store.append(added);
      }
      for (let from = 1; from <= records.length; from += 1) {
        for (const limits of [
          NO_LIMITS,
          { ...NO_LIMITS, maxBytes: 400 },
          { ...NO_LIMITS, to: from + 5, maxRecords: 3 },
        ]) {
          const entries = (await store.read(from, limits)).filter(({ control }) => control === null);
          const { bytes, count } = await store.readEntries(from, limits, 0x0a);
          const lines = Buffer.from(bytes).toString();
          expect(lines).toBe(entries.map((entry) => `${Buffer.from(entry.bytes)}\n`).join(''));
          expect(count).toBe(entries.length);
        }
      }
      expect(await store.readEntries(records.length + 1, NO_LIMITS, 0x0a)).toMatchObject({ count: 0 });
      await store.close();
      await expect(store.readEntries(1, NO_LIMITS, 0x0a)).rejects.toMatchObject({ code: 'closed' });
    });

    test('a slice is a part of a record, and there is none beyond the end', async () => {
      const large = Array.from({ length: 30_000 }, (_, at) => at).join();
      const records = source.entries(6, (at) => ({ message: at % 3 === 1 ? `small ${at}` : large }));
      await store.append(records);
      for (const { index, bytes } of records) {
        for (const offset of [0, 7, bytes.length - 20]) {
          const length = Math.min(65_536, bytes.length - offset);
          const slice = await store.readSlice(index, offset, length);
          expect(slice?.toString()).toBe(Buffer.from(bytes).toString('utf8', offset, offset + length));
        }
      }
      await store.truncateAfter(2);
      expect(await store.readSlice(3, 0, 10)).toBeNull();
      await store.close();
      await expect(store.readSlice(1, 0, 10)).rejects.toMatchObject({ code: 'closed' });
    });

    test('the frames are those of the records, and follow from their checksums', async () => {
      const records = [
        source.epochRecord(),
        ...source.entries(40, (at) => ({ message: 'x'.repeat(at * 7), ...(at % 3 === 0 && { id: `id-${at}` }) })),
        source.epochRecord(),
        ...source.entries(2),
      ];
      await store.append(records);
      const framesOf = async (limits: ReadLimits) => {
        const found: { record: string; kind: number }[] = [];
        let [index, running] = [0, 0];
        while (index < Math.min(limits.to, records.length)) {
          const frames = await store.readFrames(index + 1, limits);
          expect(frames.runningBefore).toBe(running);
          const end = scanBuffer(Buffer.from(frames.bytes), { offset: 0, index, running }, ({ bytes, kind }) => {
            found.push({ record: bytes.toString(), kind });
            return true;
          });
          expect(end).toMatchObject({ stop: 'end', index: frames.lastIndex, running: frames.running });
          [index, running] = [frames.lastIndex, frames.running];
        }
        expect(running).toBe(await store.checksumAt(index));
        return found;
      };
      const expected = records.map(({ id, control, bytes }) => {
        const kind = id?.startsWith('id-') ? FrameKind.namedEntry : FrameKind.entry;
        return { record: Buffer.from(bytes).toString(), kind: control === null ? kind : FrameKind.control };
      });
      expect(await framesOf(NO_LIMITS)).toEqual(expected);
      expect(await framesOf({ ...NO_LIMITS, maxBytes: 1 })).toEqual(expected);
      expect(await framesOf({ ...NO_LIMITS, to: 11, maxRecords: 3 })).toEqual(expected.slice(0, 11));
      await store.close();
      await expect(store.readFrames(1, NO_LIMITS)).rejects.toMatchObject({ code: 'closed' });
    });

    test('a truncation takes the records and their ids, and the log goes on from there', async () => {
      const first = source.entries(4, (at) => ({ id: `id-${at}` }));
      await store.append(first);
      await store.truncateAfter(2);
      expect(store.durableIndex).toBe(2);
      expect(store.checksum).toBe(checksumOf(first.slice(0, 2)));
      expect(['id-0', 'id-1', 'id-2', 'id-3'].map((id) => store.seqOfId(id))).toEqual([1, 2, null, null]);
      source.backTo(first[1] ?? null);
      const second = [source.epochRecord(), source.entry({ id: 'id-3' })];
      await store.append(second);
      expect(plain(await readAll(store))).toEqual(plain([...first.slice(0, 2), ...second]));
      expect(store.seqOfId('id-3')).toBe(3);
    });

    test('a truncation and the appends around it need not be waited for', async () => {
      const first = source.entries(5, (at) => ({ id: `id-${at}` }));
      const waits = [store.append(first), store.truncateAfter(3)];
      source.backTo(first[2] ?? null);
      const second = source.entries(2, (at) => ({ id: `new-${at}` }));
      waits.push(store.append(second), store.truncateAfter(4));
      expect(store.seqOfId('id-4')).toBeNull();
      expect([store.seqOfId('new-0'), store.seqOfId('new-1')]).toEqual([4, null]);
      const kept = [...first.slice(0, 3), ...second.slice(0, 1)];
      expect(plain(await readAll(store))).toEqual(plain(kept));
      await Promise.all(waits);
      expect(plain(await readAll(store))).toEqual(plain(kept));
      expect([store.durableIndex, store.checksum]).toEqual([4, checksumOf(kept)]);
    });

    test('a truncation to the end or beyond changes nothing; one to 0 empties the log', async () => {
      const records = source.entries(3);
      await store.append(records);
      await store.truncateAfter(3);
      await store.truncateAfter(9);
      expect(await readAll(store)).toHaveLength(3);
      await store.truncateAfter(0);
      expect(await readAll(store)).toEqual([]);
      expect([store.durableIndex, store.checksum]).toEqual([0, 0]);
      await store.append(records);
      expect(await readAll(store)).toHaveLength(3);
    });

    test('an id is known at once; a generated one is computed, another reign has none', async () => {
      const records = [
        source.epochRecord(),
        source.entry(),
        source.entry({ id: 'mine' }),
        source.entry({ id: '__proto__' }),
      ];
      const appended = store.append(records);
      expect([store.seqOfId('mine'), store.seqOfId('__proto__'), store.seqOfId('constructor')]).toEqual([2, 3, null]);
      expect(store.seqOfId(`${source.reign}-1`)).toBe(1);
      expect(store.seqOfId(`${source.reign}-4`)).toBeNull();
      expect(store.seqOfId(`${'f'.repeat(16)}-1`)).toBeNull();
      await appended;
      expect(store.seqOfId('mine')).toBe(2);
    });

    test("a client's id of the generated form is found where it was used", async () => {
      const id = `${'f'.repeat(16)}-1`;
      await store.append([source.epochRecord(), source.entry(), source.entry({ id })]);
      expect(store.seqOfId(id)).toBe(2);
    });

    test("clients' ids that a committed trim gives up are forgotten, and can be used again", async () => {
      const known = () => ['id-2', 'id-3', 'id-4', `${source.reign}-1`].map((id) => store.seqOfId(id));
      const named = [2, 3, 4].map((seq) => ({ id: `id-${seq}` }));
      await store.append([source.epochRecord(), source.entry(), ...named.map((next) => source.entry(next))]);
      await store.append([source.trimRecord(4, 3)]);
      expect(known()).toEqual([2, 3, 4, 1]);
      await store.saveHardState({ ...NO_HARD_STATE, commit: source.index });
      expect(known()).toEqual([null, 3, 4, 1]);
      await store.append([source.entry({ id: 'id-2', message: 'another' })]);
      expect(known()).toEqual([5, 3, 4, 1]);
      expect([store.hadText('id-2', { message: 'another' }), store.hadText('id-2', { message: 'message 2' })]).toEqual([
        true,
        false,
      ]);
    });

    test('the hard state is there when its save resolves; the last one stays', async () => {
      const saves = [1, 2, 3].map((epoch) => store.saveHardState({ ...NO_HARD_STATE, epoch, reign: `r${epoch}` }));
      await Promise.all(saves);
      expect(store.hardState).toEqual({ ...NO_HARD_STATE, epoch: 3, reign: 'r3' });
    });

    test('the hard state keeps the log of its epoch, the identity and the commit index', async () => {
      await store.append(source.entries(4));
      const hardState = { ...NO_HARD_STATE, epoch: 2, reign: 'r', log: 'aa/bb', identity: 'aa', commit: 3 };
      await store.saveHardState(hardState);
      expect(store.hardState).toEqual(hardState);
      await store.saveHardState({ ...hardState, identity: 'aa/bb', commit: 4 });
      expect(store.hardState).toEqual({ ...hardState, identity: 'aa/bb', commit: 4 });
    });

    test('an identity is extended, and never shortened or exchanged', async () => {
      await store.saveHardState({ ...NO_HARD_STATE, identity: 'aa/bb' });
      for (const identity of [null, 'aa', 'aa/cc', 'aa/bbb', 'cc']) {
        const refused = store.saveHardState({ ...NO_HARD_STATE, epoch: 1, identity });
        await expect(refused).rejects.toThrow('an identity is only ever extended');
        await expect(refused).rejects.not.toBeInstanceOf(StorageError);
      }
      const extended = { ...NO_HARD_STATE, identity: 'aa/bb/cc' };
      const overtaken = [store.saveHardState(extended), store.saveHardState({ ...NO_HARD_STATE, identity: 'aa/bb' })];
      expect(await Promise.allSettled(overtaken)).toMatchObject([{ status: 'fulfilled' }, { status: 'rejected' }]);
      expect(store.hardState).toEqual({ ...NO_HARD_STATE, identity: 'aa/bb/cc' });
      await store.saveHardState({ ...NO_HARD_STATE, epoch: 1, identity: 'aa/bb/cc/dd' });
      expect(store.hardState.identity).toBe('aa/bb/cc/dd');
    });

    test('without a permission to bootstrap a log there is none to consume', async () => {
      expect(store.mayBootstrap).toBe(false);
      await store.consumePermission();
      await store.consumePermission();
      expect(store.mayBootstrap).toBe(false);
    });

    test('a closed store refuses everything', async () => {
      const last = store.append(source.entries(1));
      const closed = store.close();
      await last;
      await closed;
      const refused = { code: 'closed', fatal: true };
      await expect(store.append([])).rejects.toMatchObject(refused);
      await expect(store.truncateAfter(0)).rejects.toMatchObject(refused);
      await expect(store.saveHardState(store.hardState)).rejects.toMatchObject(refused);
      await expect(store.renew()).rejects.toMatchObject(refused);
      await expect(store.consumePermission()).rejects.toMatchObject(refused);
      await expect(store.read(1, NO_LIMITS)).rejects.toMatchObject(refused);
      expect(() => store.seqOfId('id')).toThrow(expect.objectContaining(refused));
      await store.close();
    });

    const { reopen } = factory;
    if (reopen === null) return;

    test('a store that is opened again is the same one with the same log, ids and hard state', async () => {
      const records = [source.epochRecord(), ...source.entries(5, (at) => (at % 2 === 0 ? {} : { id: `id-${at}` }))];
      await store.append(records);
      const log = source.reign;
      const hardState = { epoch: 7, reign: 'r', votedFor: 'b/s2', log: `${log}/bb`, identity: log, commit: 5 };
      await store.saveHardState(hardState);
      const { storeId, checksum } = store;
      store = await reopen(store);
      expect(store).toMatchObject({ storeId, checksum, durableIndex: 6, hardState });
      expect(store.opened).toMatchObject({ lastIndex: 6, lastEpoch: 1, lastSeq: 5 });
      expect(plain(await readAll(store))).toEqual(plain(records));
      expect([store.seqOfId('id-1'), store.seqOfId('id-3'), store.seqOfId('id-5')]).toEqual([2, 4, null]);
      expect(store.seqOfId(`${source.reign}-3`)).toBe(3);
      await store.append(source.entries(1));
      expect(await readAll(store)).toHaveLength(7);
    });

    test('records that say more of the identity than was saved are believed at the next open', async () => {
      await store.append([source.epochRecord()]);
      const log = source.reign;
      store = await reopen(store);
      expect(store.hardState).toEqual({ ...NO_HARD_STATE, identity: log });
      await store.saveHardState({ ...NO_HARD_STATE, identity: `${log}/bb` });
      await store.truncateAfter(0);
      store = await reopen(store);
      expect(store.hardState.identity).toBe(`${log}/bb`);
    });

    test('a store that is renewed has the same log and hard state under another id', async () => {
      const records = [source.epochRecord(), ...source.entries(3, (at) => ({ id: `id-${at}` }))];
      await store.append(records);
      const hardState = { ...NO_HARD_STATE, epoch: 7, reign: 'r', votedFor: 'b/s2', identity: source.reign, commit: 4 };
      await store.saveHardState(hardState);
      await store.renew();
      const { storeId } = store;
      store = await reopen(store);
      expect(store.storeId).not.toBe(storeId);
      expect(store.hardState).toEqual(hardState);
      expect(plain(await readAll(store))).toEqual(plain(records));
      expect(store.seqOfId('id-2')).toBe(3);
      const renewedId = store.storeId;
      store = await reopen(store);
      expect(store.storeId).toBe(renewedId);
    });

    test('the outline that was handed out is not changed by the store', async () => {
      store = await reopen(store);
      await store.append(source.entries(2));
      expect(store.opened.lastIndex).toBe(0);
    });
  });
}
