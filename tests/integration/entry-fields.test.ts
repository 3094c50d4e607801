/** Every field of a new entry, through every way into a log and every way out. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { RlogClient } from '#client/client';
import { NEW_ENTRY_FIELDS } from '#protocol/entry';
import { appendsQueueArguments } from '#protocol/topology';
import { onCluster } from '#tests/support/real/cluster';
import { TEST_QUEUE_TYPE } from '#tests/support/real/process';
import { runRlog } from '#tests/support/run-rlog';

const sample = (id) => ({
  id,
  stream: `by-${id}`,
  type: 'оплата',
  headers: { message: '"},{"seq":', seq: 'ї' },
  expectedVersion: 0,
  position: 0,
  message: `{"city":"Київ","way":"${id}"}\n`,
});

const ndjson = (master, query, entry) => {
  const headers = { 'Content-Type': 'application/x-ndjson' };
  return master.ask({ method: 'POST', path: `/messages${query}`, headers, body: JSON.stringify(entry) });
};

const WAYS_IN = {
  single: ({ master }, entry) => master.post(entry),
  bulk: ({ master }, entry) => ndjson(master, '', entry),
  line: ({ master }, entry) => ndjson(master, '?atomic=false', entry),
  append: ({ client }, { message, ...fields }) => client.append(message, fields),
  appendMany: ({ client }, entry) => client.appendMany([entry]),
  writer: ({ client }, { message, ...fields }) => client.writer().append(message, fields),
  import: ({ master }, { expectedVersion: _, ...entry }) =>
    rlog(master, ['import', '--drop-positions'], [JSON.stringify(entry)]),
  amqp: ({ channel, queue }, { id, message, ...fields }) => {
    const headerOf = (field) => `rlog-${field.replace(/[A-Z]/, '-$&').toLowerCase()}`;
    const headers = Object.fromEntries(Object.entries(fields).map(([field, value]) => [headerOf(field), value]));
    channel.sendToQueue(queue, Buffer.from(message), { messageId: id, headers });
  },
};

/** As stored. An import gives new seqs, so it sets a position to 0, which the sample has. */
const ENTRIES = Object.keys(WAYS_IN).map((way) => {
  const { expectedVersion, ...fields } = sample(way);
  return { ...fields, version: expectedVersion + 1 };
});
const FIRST = sample('single');
const CONFLICT = { status: 409, stream: FIRST.stream, version: 1, seq: 1 };

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-fields-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

async function rlog(node, args, input = []) {
  expect(await runRlog(args, { environment: { RLOG_URL: node.url }, input })).toMatchObject({ code: 0 });
}

async function take(items) {
  const taken = [];
  for await (const item of items) if (taken.push(item) === ENTRIES.length) break;
  return taken;
}

async function readStream(channel, stream) {
  const entries = [];
  await channel.prefetch(100);
  return new Promise((resolve) => {
    const onMessage = ({ content }) => entries.push(JSON.parse(content)) === ENTRIES.length && resolve(entries);
    void channel.consume(stream, onMessage, { arguments: { 'x-stream-offset': 'first' } });
  });
}

test('the sample has every field', () => {
  expect(Object.keys(sample('a')).sort()).toEqual([...NEW_ENTRY_FIELDS].sort());
});

test(
  'no way in or out drops a field',
  onCluster(
    { secondaries: ['secondary-1'], env: { APPEND_QUEUE: 'true', COMMITTED_STREAM: 'true' } },
    async (cluster) => {
      const master = await cluster.start();
      const client = new RlogClient({ urls: [master.url] });
      const { appendsQueue: queue, committedStream } = cluster.topology;
      const connection = await connect(process.env.RLOG_TEST_AMQP_URL);
      try {
        const channel = await connection.createChannel();
        await channel.assertQueue(queue, { arguments: appendsQueueArguments(TEST_QUEUE_TYPE) });
        for (const [way, append] of Object.entries(WAYS_IN))
          await append({ master, client, channel, queue }, sample(way));
        expect(await cluster.agreed(ENTRIES.length)).toMatchObject(ENTRIES);
        expect(await readStream(channel, committedStream)).toMatchObject(ENTRIES);
      } finally {
        await connection.close();
      }
      expect(await take(client.read())).toMatchObject(ENTRIES);
      expect(await take(client.tail())).toMatchObject(ENTRIES.map((entry) => ({ entry })));
      expect(await take(client.read({ order: 'desc' }))).toMatchObject([...ENTRIES].reverse());
      for (const entry of ENTRIES) expect(await take(client.read({ stream: entry.stream }))).toMatchObject([entry]);
      for (const way of ['single', 'bulk', 'line'])
        expect((await WAYS_IN[way]({ master }, { ...FIRST, id: 'late' })).json()).toMatchObject(CONFLICT);
      for (const way of ['append', 'appendMany', 'writer'])
        await expect(WAYS_IN[way]({ client }, { ...FIRST, id: 'late' })).rejects.toMatchObject({
          kind: 'wrong-expected-version',
        });
      expect(await client.get(1)).toMatchObject(ENTRIES[0]);
      expect(await WAYS_IN.append({ client }, FIRST)).toMatchObject({ ...ENTRIES[0], repeated: true });

      const [exported, backup] = [join(folder, 'export'), join(folder, 'backup')];
      await rlog(master, ['export', exported]);
      const lines = readFileSync(exported, 'utf8').trimEnd().split('\n');
      expect(lines.map((line) => JSON.parse(line))).toMatchObject(ENTRIES);
      await rlog(master, ['backup', backup]);
      await onCluster({ secondaries: [] }, async (restored) => {
        await rlog(master, ['restore', backup, '--data', restored.dataDirOf('master'), '--log-name', restored.log]);
        expect(await (await restored.start()).entries()).toMatchObject(ENTRIES);
      })();

      // After a trim only a hash of the fields is left to recognise a retry by.
      await client.call('POST', '/log/trim', { before: ENTRIES.length });
      expect((await master.post({ ...FIRST, headers: { retry: '1' } })).json()).toMatchObject({
        trimmed: true,
        compared: true,
      });
      for (const other of [{ stream: 'other' }, { type: 'other' }, { position: 1 }, { message: 'other' }])
        expect((await master.post({ ...FIRST, ...other })).json()).toMatchObject({ type: '/problems/id-conflict' });
      expect((await master.post({ ...FIRST, id: 'late' })).json()).toMatchObject(CONFLICT);
    },
  ),
);
