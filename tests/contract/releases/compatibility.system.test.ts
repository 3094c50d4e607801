/** The stores and backups of every release open whole. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Entry } from '#protocol/entry';
import { entryRecord } from '#protocol/record';
import { openLogStore } from '#storage/open';
import { runRlog } from '#tests/support/run-rlog';
import { readAll } from '../log-store';
import { loadStore } from './ballast';
import { RECORDED, RECORDED_VERSIONS } from './recording';
import { releasedNames } from './stored-keys/released';
import { storedKeys } from './stored-keys/written-json';

/** These recordings have only a store (releases.test.ts). */
const PARTIAL = ['0.1.0', '0.2.0'];

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-release-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

/** The store ends with `kept`, recognizes a retry of any entry, knows each stream's version, and accepts an append. */
async function expectStore(kept: readonly Entry[], trimmed: readonly Entry[]) {
  const { store, report } = await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null });
  try {
    expect(report).toMatchObject({ replaced: null, tornBytes: 0 });
    const records = await readAll(store, store.baseIndex + 1);
    const entries = records
      .filter(({ control }) => control === null)
      .map(({ bytes }) => JSON.parse(Buffer.from(bytes).toString()));
    expect(entries.slice(-kept.length)).toEqual(kept);
    for (const { id, seq } of [...trimmed, ...kept]) expect(store.seqOfId(id)).toBe(seq);
    for (const { stream, version } of [...trimmed, ...kept])
      if (stream !== undefined) expect(store.streamAt(stream, store.durableIndex)).toMatchObject({ version });
    for (const entry of trimmed)
      expect([store.hadText(entry.id, entry), store.hadText(entry.id, { message: 'other' })]).toEqual([true, false]);
    const { index = 0, epoch = 0, seq = 0 } = records.at(-1) ?? {};
    await store.append([entryRecord(index + 1, { ...entries[0], epoch, seq: seq + 1, id: 'next' })]);
    expect(store.seqOfId('next')).toBe(seq + 1);
  } finally {
    await store.close();
  }
}

test('no key that a release has stored was removed', () => {
  const current = new Set(storedKeys());
  expect(releasedNames().filter((name) => !current.has(name))).toEqual([]);
});

describe.each(RECORDED_VERSIONS.filter((version) => !PARTIAL.includes(version)))('release %s', (version) => {
  const pathOf = (name: string) => join(RECORDED, version, name);
  const linesOf = (name: string) => readFileSync(pathOf(name), 'utf8').trimEnd().split('\n');
  const headerOf = (name: string) => JSON.parse(linesOf(name)[0] ?? '');
  /** Releases before format 3 wrote format 1 until the first trim. */
  const formats = version === '0.2.0-4f3fc41' ? { whole: 1, trimmed: 2 } : { whole: 3, trimmed: 3 };
  const entries: Entry[] = linesOf('entries.ndjson').map((line) => JSON.parse(line));

  test.each([
    { name: 'store-whole', format: formats.whole, from: 0, to: 4 },
    { name: 'store-trimmed', format: formats.trimmed, from: 6, to: 7 },
  ])('a store of format $format opens', async ({ name, format, from, to }) => {
    expect(headerOf(`${name}/store.json`)).toMatchObject({ format });
    loadStore({ recorded: pathOf(name), dataDir });
    await expectStore(entries.slice(from, to), entries.slice(0, from));
    expect(readFileSync(join(dataDir, 'store.json'), 'utf8')).toContain('"format":3');
  });

  test.each([
    { files: ['whole.backup'], format: formats.whole, from: 0, to: 4 },
    { files: ['whole.backup', 'increment.backup'], format: formats.whole, from: 0, to: 6 },
    { files: ['trimmed.backup'], format: formats.trimmed, from: 6, to: 7 },
  ])('$files of version $format is restored', async ({ files, format, from, to }) => {
    for (const file of files) expect(headerOf(file)).toMatchObject({ version: format });
    expect(await runRlog(['restore', ...files.map(pathOf), '--data', dataDir], {})).toMatchObject({ code: 0 });
    // A restore bootstraps a new log, whose first epoch precedes those of the backup.
    const restored = entries.map((entry) => ({ ...entry, epoch: entry.epoch + 1 }));
    await expectStore(restored.slice(from, to), entries.slice(0, from));
  });
});
