import * as fc from 'fast-check';
import { decodeRecord, type LogRecord } from '#protocol/record';
import { BackupError, readBackup, readBackups, scanBackup } from '#storage/backup/file';
import { decodeEnd } from '#storage/backup/format';
import { BackupSource } from '#storage/backup/source';
import { checkedLine } from '#storage/disk/io/checked-line';
import { type FileSystem, nodeFileSystem } from '#storage/disk/io/file-system';
import { MemoryLogStore } from '#storage/memory';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { anyCharacter } from '#tests/unit/shared/protocol/odd-strings';

/** Files in memory, to read. */
function filesOf(files: Readonly<Record<string, Buffer>>): FileSystem {
  const open: FileSystem['open'] = async (path) => {
    const content = files[path] ?? Buffer.alloc(0);
    const readSync = (into: Uint8Array, position: number) => content.copy(into, 0, position);
    const unused = async () => undefined;
    const size = async () => content.length;
    return {
      size,
      readSync,
      read: async (...at) => readSync(...at),
      close: unused,
      write: unused,
      sync: unused,
      truncate: unused,
    };
  };
  return { ...nodeFileSystem, open };
}

async function recordsIn(bytes: Buffer): Promise<LogRecord[]> {
  const files = filesOf({ file: bytes });
  const records: LogRecord[] = [];
  await scanBackup(files, await readBackup(files, 'file'), ({ index, bytes: line }) => {
    records.push(decodeRecord(index, Buffer.from(line)));
  });
  return records;
}

/** A log of two epochs, with ids of both kinds and a message beyond ASCII. */
function someRecords(source: RecordSource): LogRecord[] {
  return [
    source.epochRecord(),
    source.membersRecord(['secondary-1']),
    ...source.entries(3),
    source.epochRecord(),
    source.entry({ id: 'order-1', message: 'paid: 3 €\u2028' }),
    source.entry({ message: '' }),
  ];
}

test('a backup has every record as it was, and says what it holds', async () => {
  const backups = new FakeBackups();
  const records = someRecords(new RecordSource());
  await backups.append(...records);
  const bytes = await backupBytes(backups);
  expect(await recordsIn(bytes)).toEqual(records.map((record) => ({ ...record, bytes: Buffer.from(record.bytes) })));
  expect(await readBackup(filesOf({ file: bytes }), 'file')).toMatchObject({
    header: {
      node: 'secondary-1',
      logName: 'rlog',
      madeAt: '2026-05-01T12:00:00.000Z',
      last: { index: 8, seq: 5, epoch: 2 },
    },
    records: 8,
    entries: 5,
    end: { index: 8, seq: 5, epoch: 2, checksum: backups.store.checksum },
  });
});

test('a log of many chunks comes whole', async () => {
  const backups = new FakeBackups();
  const source = new RecordSource();
  const records = [source.epochRecord(), ...source.entries(900, () => ({ message: 'x'.repeat(1_000) }))];
  await backups.append(...records);
  expect((await recordsIn(await backupBytes(backups))).map(({ index }) => index)).toEqual(
    records.map(({ index }) => index),
  );
});

test('whatever byte of it is cut off or changed, it is noticed', async () => {
  const backups = new FakeBackups();
  await backups.append(...someRecords(new RecordSource()));
  const bytes = await backupBytes(backups);
  const missed: string[] = [];
  const expectFault = async (what: string, damaged: Buffer) => {
    const fault = await recordsIn(damaged).then(
      () => null,
      (error: unknown) => error,
    );
    if (!(fault instanceof BackupError)) missed.push(`${what}: ${fault}`);
  };
  for (let at = 0; at < bytes.length; at += 1) {
    await expectFault(`truncated at ${at}`, bytes.subarray(0, at));
    const changed = Buffer.from(bytes);
    changed[at] = (changed[at] as number) ^ (1 << (at % 8));
    await expectFault(`changed at ${at}`, changed);
  }
  await expectFault('something behind it', Buffer.concat([bytes, Buffer.from('\n')]));
  expect(missed).toEqual([]);
});

describe('an increment', () => {
  async function logWithBackup() {
    const [backups, source] = [new FakeBackups(), new RecordSource()];
    await backups.append(...someRecords(source));
    const first = await backupBytes(backups);
    const { end } = await readBackup(filesOf({ first }), 'first');
    return { backups, source, first, end };
  }

  it('has what came after the backup before it, and follows no other one', async () => {
    const { backups, source, first, end } = await logWithBackup();
    const empty = await backupBytes(backups, end);
    await backups.append(...source.entries(2));
    const second = await backupBytes(backups, end);
    expect((await recordsIn(second)).map(({ seq }) => seq)).toEqual([6, 7]);
    const files = filesOf({ first, second, empty });
    expect(await readBackups(files, ['first', 'empty', 'second'])).toHaveLength(3);
    await expect(readBackups(files, ['second', 'first'])).rejects.toThrow(BackupError);
  });

  it('is refused where the histories part, and where the log is shorter', async () => {
    const { end } = await logWithBackup();
    const [other, source] = [new FakeBackups(), new RecordSource()];
    expect(await other.begin(null, new Date())).toEqual({ refused: 'nothing' });
    await other.append(source.epochRecord(), ...source.entries(5));
    expect(await other.begin(end, new Date())).toEqual({ refused: 'behind' });
    await other.append(...source.entries(5));
    expect(await other.begin(end, new Date())).toEqual({ refused: 'parted' });
  });

  it('of a log that differs only in a text is of another history', async () => {
    const { first, end } = await logWithBackup();
    const [other, source] = [new FakeBackups(), new RecordSource()];
    const records = someRecords(source);
    await other.append(...records.slice(0, -1));
    source.backTo(records.at(-2) ?? null);
    await other.append(source.entry({ message: 'another' }), source.entry());
    const files = filesOf({ first, second: await backupBytes(other, end) });
    await expect(readBackups(files, ['first', 'second'])).rejects.toThrow('another history');
  });
});

test('a log that is truncated while it is copied ends the copy without its last line', async () => {
  const [backups, source] = [new FakeBackups(), new RecordSource()];
  const kept = [source.epochRecord(), ...source.entries(2)];
  await backups.append(...kept, ...source.entries(2));
  const backup = await backups.begin(null, new Date());
  if ('refused' in backup) throw new Error(backup.refused);
  await backup.chunks.next();
  await backup.chunks.next();
  await backups.store.truncateAfter(kept.length);
  source.backTo(kept.at(-1) ?? null);
  await backups.store.append(source.entries(2, () => ({ message: 'another' })));
  await expect(backup.chunks.next()).rejects.toThrow('changed');
});

test('two backups in one file are none, and neither is one with the end of another', async () => {
  const [backups, source] = [new FakeBackups(), new RecordSource()];
  await backups.append(...someRecords(source));
  const first = await backupBytes(backups);
  await backups.append(...source.entries(2));
  const second = await backupBytes(backups);
  const endOf = (bytes: Buffer) => bytes.subarray(bytes.length - (decodeEnd(bytes)?.size ?? 0));
  for (const joined of [
    Buffer.concat([first, second]),
    Buffer.concat([second, first]),
    Buffer.concat([first.subarray(0, first.length - endOf(first).length), endOf(second)]),
    Buffer.concat([second.subarray(0, second.length - endOf(second).length), endOf(first)]),
  ])
    await expect(recordsIn(joined)).rejects.toThrow(BackupError);
});

test('a backup leaves time to appends while there are some, and is held up by nothing else', async () => {
  const [store, source, pauses] = [new MemoryLogStore(), new RecordSource(), [] as number[]];
  const append = async (records: readonly LogRecord[]) => {
    await store.append(records);
    for (const record of records) store.opened.append(record);
  };
  await append([source.epochRecord(), ...source.entries(1_500, () => ({ message: 'x'.repeat(1_000) }))]);
  const backups = new BackupSource({
    store,
    view: { outline: store.opened, commitIndex: store.durableIndex },
    settings: { nodeId: 'a', logName: 'rlog' },
    restart: () => undefined,
    pause: async (ms) => pauses.push(ms),
  });
  expect((await backupBytes(backups)).length).toBeGreaterThan(1_500_000);
  expect(pauses).toEqual([]);
  const backup = await backups.begin(null, new Date());
  if ('refused' in backup) throw new Error(backup.refused);
  let chunks = 0;
  for await (const _ of backup.chunks) {
    chunks += 1;
    if (chunks <= 3) await append([source.entry()]);
  }
  // The first chunk is the header.
  expect(pauses).toHaveLength(2);
  expect(Math.min(...pauses)).toBeGreaterThan(0);
});

test('while the uncommitted end is truncated and members change, a backup has what was committed when it began', async () => {
  const [store, source] = [new MemoryLogStore(), new RecordSource()];
  const view = { outline: store.opened, commitIndex: 0 };
  const settings = { nodeId: 'a', logName: 'rlog' };
  const backups = new BackupSource({ store, view, settings, restart: () => undefined });
  const append = async (records: readonly LogRecord[]) => {
    await store.append(records);
    for (const record of records) store.opened.append(record);
  };
  const committed = [source.epochRecord(), ...source.entries(900, () => ({ message: 'x'.repeat(1_000) }))];
  await append(committed);
  view.commitIndex = committed.length;
  await append([source.membersRecord(['secondary-1']), ...source.entries(3)]);
  const backup = await backups.begin(null, new Date());
  if ('refused' in backup) throw new Error(backup.refused);
  const chunks: Buffer[] = [];
  for await (const chunk of backup.chunks) {
    chunks.push(chunk);
    // Another master's records take the place of the uncommitted ones, again and again.
    await store.truncateAfter(committed.length);
    store.opened.truncateAfter(committed.length);
    source.backTo(committed.at(-1) ?? null);
    await append([source.epochRecord(), source.membersRecord([]), source.entry()]);
    view.commitIndex = store.durableIndex;
    source.backTo(committed.at(-1) ?? null);
  }
  expect(chunks.length).toBeGreaterThan(4);
  expect((await recordsIn(Buffer.concat(chunks))).map(({ index }) => index)).toEqual(
    committed.map(({ index }) => index),
  );
});

test('any messages are read back, and any missing or repeated range of bytes is detected', async () => {
  const logs = fc.array(fc.string({ unit: anyCharacter }));
  await fc.assert(
    fc.property(logs, fc.nat(), fc.nat(), async (messages, a, b) => {
      const [backups, source] = [new FakeBackups(), new RecordSource()];
      const records = [source.epochRecord(), ...messages.map((message) => source.entry({ message }))];
      await backups.append(...records);
      const bytes = await backupBytes(backups);
      expect((await recordsIn(bytes)).map((read) => read.bytes)).toEqual(
        records.map((sent) => Buffer.from(sent.bytes)),
      );
      const spliced = Buffer.concat([bytes.subarray(0, a % bytes.length), bytes.subarray(b % bytes.length)]);
      fc.pre(!spliced.equals(bytes));
      await expect(recordsIn(spliced)).rejects.toThrow(BackupError);
    }),
  );
});

test('a header or trailer with a valid checksum and invalid content is a BackupError', async () => {
  const position = { index: 0, seq: 0, epoch: 0, reign: '', checksum: 0 };
  const header = { format: 'rlog-backup', version: 2, after: position, last: position };
  const end = { records: 0, entries: 0, end: position };
  const read = (first: unknown, last: unknown) => recordsIn(Buffer.from(`${checkedLine(first)}\n${checkedLine(last)}`));
  expect(await read(header, end)).toEqual([]);
  await expect(read({ ...header, snapshotBytes: 2 ** 50 }, end)).rejects.toThrow('shorter than its header says');
  await expect(recordsIn(Buffer.from('\n00000000\n'))).rejects.toThrow(BackupError);
  await fc.assert(
    fc.property(fc.constantFrom('after', 'last', 'snapshotBytes'), fc.jsonValue(), async (name, value) => {
      await expect(read({ ...header, [name]: value }, end)).rejects.toThrow(BackupError);
      await expect(read(header, value)).rejects.toThrow(BackupError);
    }),
  );
});
