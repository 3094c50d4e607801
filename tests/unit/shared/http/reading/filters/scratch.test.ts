import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Slices } from '#http/reading/filters/slices';
import { StoreReader } from '#http/reading/store-reader';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';

const ENTRIES = 12;
const messageOf = (seq) => String.fromCharCode(96 + seq).repeat(300_000 + 1_000 * (seq % 3));

test('concurrent scans of a disk store reuse their buffers, and each sees its own entries', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'rlog-scratch-'));
  const { store } = await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null, cacheBytes: 1 });
  try {
    const source = new RecordSource();
    const records = [source.epochRecord(), ...source.entries(ENTRIES, (at) => ({ message: messageOf(at + 1) }))];
    await store.append(records);
    for (const record of records) store.opened.append(record);
    const position = { first: 1, lastInput: 0, head: ENTRIES, commit: ENTRIES, epoch: 1, log: null, logHead: null };
    const slices = new Slices(new StoreReader(store, store.opened, () => position));
    const buffers = new Set();
    const scan = async (start) => {
      for (let step = 0; step < ENTRIES; step += 1) {
        const from = 1 + ((start + step) % (ENTRIES - 1));
        const isOwn = await slices.lend(async (read) => {
          const { bytes } = await read({ stream: null, from, to: from, limit: 1, order: 'asc' });
          buffers.add(bytes.buffer);
          return JSON.parse(Buffer.from(bytes).toString()).message === messageOf(from);
        });
        expect([from, isOwn]).toEqual([from, true]);
      }
    };
    await Promise.all([0, 4, 8].map(scan));
    expect(buffers.size).toBeLessThan(ENTRIES);
  } finally {
    await store.close();
    rmSync(dataDir, { recursive: true });
  }
});
