/** `GET /backup` of a secondary; a master serves the same route. */
import type { Socket } from 'node:net';
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { createSecondaryApp } from '#secondary/http/app';
import { decodeEnd, decodeHeader } from '#storage/backup/format';
import { StorageError } from '#storage/log-store';
import { RecordSource } from '#tests/contract/log-records';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService } from '#tests/support/http/http-service';

const logger = pino({ level: 'silent' });

let secondary: FakeSecondary;
let service: HttpService;
/** Number of reads of the store. */
let reads: number;

beforeEach(() => {
  secondary = new FakeSecondary();
  reads = 0;
  const { store } = secondary.backups;
  const read = store.read.bind(store);
  store.read = (...range) => {
    reads += 1;
    return read(...range);
  };
});
afterEach(() => service.stop());

async function serve(stalledMs = CLIENT_LIMITS.stalledMs): Promise<void> {
  const http = { bodyBytesMax: 1024, limits: { ...CLIENT_LIMITS, stalledMs } };
  const settings = { faultInjection: false, http };
  service = await HttpService.start(({ stopping }) => createSecondaryApp({ secondary, logger, stopping, settings }));
}

/** More than the buffers of a connection take. */
async function fillLog(): Promise<void> {
  const source = new RecordSource();
  const text = 'x'.repeat(32 * 1024);
  await secondary.backups.append(source.epochRecord(), ...source.entries(1_000, () => ({ message: text })));
}

async function askAndStall(): Promise<Socket> {
  const socket = await service.connect();
  socket.pause();
  socket.on('error', () => undefined);
  socket.write('GET /backup HTTP/1.1\r\nHost: localhost\r\n\r\n');
  return socket;
}

/** Takes what comes until the connection is closed, in order or not. */
async function restOf(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  socket.resume();
  if (!socket.closed) await new Promise<void>((resolve) => socket.once('close', () => resolve()));
  return Buffer.concat(chunks);
}

const untilRead = (count: number) =>
  eventually(`the store was read ${count} times`, () => expect(reads).toBeGreaterThanOrEqual(count));
const backupOf = async (from: HttpService) => Buffer.from(await (await fetch(`${from.url}/backup`)).arrayBuffer());

it('sends every committed record, and says how many there were, at both roles', async () => {
  await serve();
  const master = new FakeMaster();
  const settings = { defaultWriteConcern: 'all', messageBytesMax: 64, logName: 'rlog', http: { bodyBytesMax: 1024 } };
  const atMaster = await HttpService.start(({ stopping }) =>
    createMasterApp({ master, logger, stopping, settings: { ...settings, defaultWriteConcern: 'all' } }),
  );
  try {
    for (const [node, backups] of [
      [service, secondary.backups],
      [atMaster, master.backups],
    ] as const) {
      const source = new RecordSource();
      await backups.append(source.epochRecord(), ...source.entries(3));
      const bytes = await backupOf(node);
      expect(decodeHeader(bytes)).toMatchObject({ header: { last: { index: 4, seq: 3 } } });
      expect(decodeEnd(bytes)?.end).toMatchObject({ records: 4, entries: 3 });
      expect((await node.ask({ path: '/backup', method: 'HEAD' })).status).toBe(200);
    }
  } finally {
    await atMaster.stop();
  }
});

it('reads no further than its client does, serves two at once, and ends those that take nothing', async () => {
  await serve(300);
  await fillLog();
  const stalled = [await askAndStall(), await askAndStall()];
  await untilRead(2);
  const refused = await service.ask({ path: '/backup' });
  expect([refused.status, refused.json().type]).toEqual([503, '/problems/overloaded']);
  await eventually('a slot is free', async () => expect((await backupOf(service)).length).toBeGreaterThan(32e6));
  // One whole copy takes more than 120 reads, and the buffers of a connection have room for some 40.
  expect(reads).toBeLessThan(300);
  for (const socket of stalled) {
    expect(decodeEnd(await restOf(socket))).toBeNull();
  }
});

it('is known to read the store until the client has everything, or is gone', async () => {
  await serve();
  await fillLog();
  const { backups } = secondary;
  const untilReading = (isReading: boolean) =>
    eventually(`a backup reads the store: ${isReading}`, () => expect(backups.isReading).toBe(isReading));
  for (const end of ['resume', 'destroy'] as const) {
    const socket = await askAndStall();
    await untilReading(true);
    socket[end]();
    await untilReading(false);
    socket.destroy();
  }
});

it('aborts the response when a record cannot be read, and when the node stops', async () => {
  await serve();
  await fillLog();
  const { store } = secondary.backups;
  const { read } = store;
  store.read = async (from, limits) => {
    if (from > 500) throw new StorageError('a sector cannot be read', { code: 'failed', fatal: false });
    return read(from, limits);
  };
  await expect(backupOf(service)).rejects.toThrow();
  store.read = read;
  const socket = await askAndStall();
  await untilRead(1);
  const stopped = service.server.close({ withinMs: 60_000 });
  expect(decodeEnd(await restOf(socket))).toBeNull();
  await stopped;
});

it('refuses while there is nothing that must not be lost, and a log that is not the right one', async () => {
  await serve();
  const refusal = async (path = '/backup') => {
    const answer = await service.ask({ path });
    return `${answer.status} ${answer.json().type}`;
  };
  expect(await refusal()).toBe('503 /problems/not-ready');
  const source = new RecordSource();
  await secondary.backups.append(source.epochRecord(), source.entry());
  const health = secondary.health();
  secondary.health = () => ({ ...health, status: 'differs', differsAt: 1 });
  expect(await refusal()).toBe('503 /problems/not-ready');
  secondary.health = () => health;
  secondary.reader.foreignLog = { log: 'bbbbbbbbbbbbbbbb', lastSeq: 1 };
  expect(await refusal()).toBe('503 /problems/foreign-log');
  expect(await refusal('/backup?log=cccccccccccccccc')).toBe('404 /problems/not-found');
  expect(await refusal('/backup?from=1')).toBe('400 /problems/invalid-request');
  expect(await refusal('/backup?since=1')).toBe('400 /problems/invalid-request');
  secondary.reader.foreignLog = null;
  expect(await refusal(`/backup?since=1.1.${source.reign.replace('1', '2')}`)).toBe('409 /problems/other-history');
  expect(await refusal(`/backup?since=9.1.${source.reign}`)).toBe('503 /problems/not-ready');
  expect((await service.ask({ path: `/backup?since=2.1.${source.reign}` })).status).toBe(200);
  const { store } = secondary.backups;
  await store.saveHardState({ ...store.hardState, commit: 2 });
  await store.dropUpTo(2);
  expect(await refusal(`/backup?since=1.1.${source.reign}`)).toBe('410 /problems/trimmed');
});

test('a secondary redirects a linearizable backup to the master', async () => {
  secondary.master = 'http://127.0.0.1:8000';
  await serve();
  const { status, headers } = await service.ask({ path: '/backup?linearizable=true' });
  expect([status, headers.location]).toEqual([307, 'http://127.0.0.1:8000/backup?linearizable=true']);
});
