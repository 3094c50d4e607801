/**
 * A small disk store in which one tenant's entries hold a secret, and what it must hold after their erasure.
 */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord, entryOf, entryRecord } from '#protocol/record';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import { RecordSource } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { CrashingFileSystem } from '../crashing-file-system';
import { openOrSalvageOptions } from '../disk-harness';
import { CONTROLS, LOG, textOf } from '../repair/damaged-store';

export const SECRET = 'secret-1111';
export const OTHER_SECRET = 'secret-2468';
export const ENTRIES = 30;
/** The segments have about six entries, so some have none of these. */
export const TENANT_SEQS = [3, 4, 16, 17, 23];
export const ERASURE = CONTROLS + ENTRIES + 1;
export const TENANT = { prefixes: ['clinic-7.'] };

const SIZES = { segmentBytes: 1_200, checkpointBytes: 2_000, memtableSize: 8, storeId: '00000000000000aa' };

export async function open(fileSystem, options = {}) {
  return (await openOrSalvage({ ...openOrSalvageOptions(fileSystem), ...SIZES, ...options })).opened.store;
}

export function commit(store, index = store.durableIndex) {
  return store.saveHardState({
    ...NO_HARD_STATE,
    ...store.hardState,
    epoch: 1,
    log: LOG,
    identity: LOG,
    commit: index,
  });
}

/** Returns an open store whose log has the entries, a committed erase record, and two later entries. */
export async function clinicLog({ secret = SECRET, selection = TENANT, ...options } = {}) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await open(fileSystem, options);
  const source = new RecordSource();
  const voters = ['a', 'b'].map((node) => ({ node, store: 's1' }));
  const records = [
    source.epochRecord(),
    controlRecord(source.membersRecord([]), { control: 'members', voters, members: [] }),
    source.formatRecord(),
  ];
  const versions = new Map();
  const entry = (seq) => {
    const isSecret = TENANT_SEQS.includes(seq);
    const stream = isSecret ? 'clinic-7.a' : 'clinic-70.a';
    versions.set(stream, (versions.get(stream) ?? 0) + 1);
    const content = isSecret ? { headers: { card: secret }, message: textOf(seq) + secret } : { message: textOf(seq) };
    return source.entry({ id: `id-${seq}`, stream, version: versions.get(stream), ...content });
  };
  for (let seq = 1; seq <= ENTRIES; seq += 1) records.push(entry(seq));
  if (selection !== null) records.push(source.eraseRecord(selection), entry(ENTRIES + 1), entry(ENTRIES + 2));
  for (const record of records) {
    await store.append([record]);
    await store.settled();
  }
  await commit(store);
  await store.repaired();
  return { fileSystem, store, source, records };
}

/** Returns the records with these entries blank. */
export function blanked(records, seqs = TENANT_SEQS) {
  return records.map((record) =>
    record.control === null && seqs.includes(record.seq)
      ? entryRecord(record.index, blankOf(entryOf(record.bytes)))
      : record,
  );
}

function blankOf({ seq, epoch, id, ts, stream, version }) {
  return { seq, epoch, id, ts, stream, version, headers: { 'rlog-erased': 'true' }, message: '' };
}

export function linesOf(records) {
  return records.map(({ bytes }) => Buffer.from(bytes).toString());
}

export function filesOf(fileSystem) {
  return Object.fromEntries(fileSystem.paths().map((path) => [path, fileSystem.contentOf(path).toString('latin1')]));
}

export function filesWith(fileSystem, text) {
  return fileSystem.paths().filter((path) => fileSystem.contentOf(path).includes(text));
}

/**
 * Checks a store that has finished, before and after a power loss, without its checkpoint, and with a scrub.
 */
export async function expectErased(fileSystem, store, records, seqs = TENANT_SEQS) {
  const left = fileSystem.afterCrash('power loss', () => 0.99);
  const unaided = left.copy();
  if (unaided.paths().includes('/log/checkpoint.json')) await unaided.remove('/log/checkpoint.json');
  const repairs = [];
  const onRepair = (_, { what }) => repairs.push(what);
  const reopened = [await open(left, { onRepair }), await open(unaided, { onRepair })];
  for (const each of [store, ...reopened]) {
    expect([each.storeId, each.erasure.isPending, each.losses]).toEqual([store.storeId, false, []]);
    expect(linesOf(await readAll(each, each.baseIndex + 1))).toEqual(
      linesOf(blanked(records, seqs).slice(each.baseIndex)),
    );
    expect(seqs.map((seq) => each.hadText(`id-${seq}`, { message: '' }))).toEqual(seqs.map(() => null));
    expect(await each.verify(async () => undefined)).toBe(true);
  }
  for (const each of reopened) await each.close();
  expect(repairs).toEqual([]);
  expect(left.paths().filter((path) => /damaged-|replaced-|\.new$/.test(path))).toEqual([]);
  if (seqs === TENANT_SEQS) expect(filesWith(left, 'secret-')).toEqual([]);
}
