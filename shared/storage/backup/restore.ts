/**
 * Makes the data folder of a node from backups, through the store that a node uses.
 *
 * A *new log* (the default) is bootstrapped like any other, with an epoch record whose new reign gives the
 * log its id, and with a configuration in which this node with this store is the only voter. The entries
 * follow with their seqs, ids, times and messages, in the reigns of the former log, each one epoch later and
 * as if this node had been its master. So no rule needs an exception: the node elects itself, blank nodes
 * fetch the log from it, and an id that a master made is known by its reign (../record-kind.ts).
 *
 * *The same log* has the records as they were. Its voters are the lost nodes, so an operator has to force
 * it; the store is a new one, and nobody counts on it for what the former had acknowledged.
 *
 * A log that was trimmed begins where its backup does, and knows the ids of the entries before
 * (new-log.ts). What a trim has hidden stays hidden.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { lastInputIn, trimmedRange } from '#protocol/bookkeeping';
import { logIdOf } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import type { MembersControl } from '#protocol/record';
import { createStore, newStoreId } from '../disk/format/files';
import { nodeFileSystem } from '../disk/io/file-system';
import { takeStoreLock } from '../disk/io/lock/lock';
import { beginWithSnapshot } from '../disk/snapshots/snapshot';
import { giveToFolderOwner } from '../folder-owner';
import { type LogStore, StorageError } from '../log-store';
import { openLogStore } from '../open';
import { RESTORE_NOTE, readRestoreNote, writeRestoreNote } from '../restore-note';
import { type Deviations, deviationsAt } from './deviations';
import type { Erased, Erasure } from './erasure';
import { type BackupFile, scanBackup, startOf, withSnapshot } from './file';
import { Filling, type FillingOptions, RestoreRefused } from './filling';
import { asNewLog, bootstrapRecordOf } from './new-log';
import { RestorePoint, type Until } from './restore-point';

export { RestoreRefused };

interface RestoreOptions {
  /** As `readBackups` gives them; the first is no increment. */
  readonly backups: readonly BackupFile[];
  /** Made when it does not exist; must be empty, or hold what a killed restore has left. */
  readonly directory: string;
  /** Id of the node that will have the folder. */
  readonly node: string;
  /** LOG_NAME of the node; null: that of the log in the backups. */
  readonly logName: string | null;
  /** Null: all. */
  readonly until: Until | null;
  readonly sameLog: boolean;
  /** Only for a new log. */
  readonly erasure?: Erasure | undefined;
  /** Called between chunks, with the last seq that was read. */
  readonly onProgress?: (seq: number) => void;
}

/** What the folder holds. */
export interface Restored {
  /** The id of the log. */
  readonly log: string;
  readonly logName: string;
  /** Seqs of the first entry that readers will see, and of the last one. */
  readonly first: number;
  readonly last: number;
  /** Entries after `last` that were left out because their unit is incomplete. */
  readonly omitted: number;
  /** How it differs from the log at `until`. */
  readonly deviations: Deviations;
  /** The members of the log in the backups, apart from this node. A new log does not inherit them. */
  readonly formerMembers: readonly string[];
  readonly erased?: Erased;
}

type RestorePlan = RestoreOptions & Pick<FillingOptions, 'origin' | 'keepsAges'>;

/** The outage of an erasure is shorter. Without a grace period, an older backup could expire at once. */
const FRESH_MS_MAX = 24 * 3_600_000;

/** Folder in the folder, with the lock of the restore: the store's own is that of its node. */
const WORK = 'restoring';

/**
 * Resolves when the folder is complete and durable. A restore that fails empties the folder again; one
 * that is killed leaves a folder that no node opens, and that the next restore empties. Rejects with a
 * `RestoreRefused`, a `BackupError`, a `StorageError` or a system error.
 */
export async function restoreStore(options: RestoreOptions): Promise<Restored> {
  const { directory, backups } = options;
  const [first] = backups;
  if (first === undefined) throw new RestoreRefused('there is no backup to restore');
  const { after, snapshotBytes } = first.header;
  const logName = options.logName ?? first.header.logName;
  if (after.index > 0 && snapshotBytes === undefined)
    throw new RestoreRefused(`${first.path} begins after entry ${after.seq}: name the backups before it, too`);
  await checkEmpty(directory);
  const work = join(directory, WORK);
  await nodeFileSystem.makeDirectory(work);
  const lock = await takeStoreLock(work);
  try {
    await checkEmpty(directory);
    await clear(directory);
    const restored = await restoreInto(directory, async () => {
      const plan = await planOf(options, first);
      const configuration = await beginTrimmed(plan, logName, first);
      return fill(plan, logName, first, configuration);
    });
    await giveToFolderOwner(directory);
    return restored;
  } finally {
    await lock.release();
    await rm(work, { recursive: true });
  }
}

/** An erasure continues the former log, so it keeps its tokens valid and does not postpone its expiry. */
async function planOf(options: RestoreOptions, first: BackupFile): Promise<RestorePlan> {
  const now = new Date().toISOString();
  if (options.erasure === undefined) return { ...options, origin: { restoredAt: now }, keepsAges: false };
  const former = await startOf(nodeFileSystem, first);
  const { madeAt, log } = (options.backups.at(-1) ?? first).header;
  const keepsAges = Date.now() - Date.parse(madeAt) <= FRESH_MS_MAX;
  const restoredAt = keepsAges ? former.restoredAt : now;
  const formerLogs = [...former.formerLogs, logIdOf(log)];
  return { ...options, origin: { ...(restoredAt !== null && { restoredAt }), formerLogs }, keepsAges };
}

async function restoreInto(directory: string, fillStore: () => Promise<Restored>): Promise<Restored> {
  const location = { fileSystem: nodeFileSystem, directory };
  try {
    await writeRestoreNote(location, { log: null });
    const restored = await fillStore();
    await writeRestoreNote(location, { log: restored.log });
    return restored;
  } catch (error) {
    // A node was started on the folder at the same moment, and what is there is its own.
    const isTaken = error instanceof StorageError && error.code === 'locked';
    if (!isTaken) await clear(directory);
    throw error;
  }
}

/** Throws a `RestoreRefused` when there is anything but what a killed restore has left. */
async function checkEmpty(directory: string): Promise<void> {
  const names = await namesIn(directory);
  if (names.every((name) => name.startsWith(RESTORE_NOTE))) return;
  const note = await readRestoreNote({ fileSystem: nodeFileSystem, directory });
  if (note?.log === null) return;
  throw new RestoreRefused(`${directory} is not empty (${names[0]} …): move its contents away, or name another folder`);
}

/** The note goes last, so that no node opens what is left if this is interrupted. */
async function clear(directory: string): Promise<void> {
  const names = await namesIn(directory);
  const ofNote = names.filter((name) => name.startsWith(RESTORE_NOTE));
  for (const name of names) if (!ofNote.includes(name)) await rm(join(directory, name), { recursive: true });
  await nodeFileSystem.syncDirectory(directory);
  for (const name of ofNote) await rm(join(directory, name));
}

/** None when there is no folder. A file system of its own has `lost+found` when it is empty. */
async function namesIn(directory: string): Promise<readonly string[]> {
  const names = (await nodeFileSystem.list(directory).catch(nullIfMissing)) ?? [];
  return names.filter((name) => name !== 'lost+found' && name !== WORK).sort();
}

/**
 * Makes an empty store that begins where the backup of a trimmed log does. Does nothing for another backup.
 * @returns the configuration of the former log at that point
 */
async function beginTrimmed(
  { directory, node, sameLog, origin }: RestorePlan,
  logName: string,
  backup: BackupFile,
): Promise<MembersControl | null> {
  const former = new LogOutline();
  const location = { fileSystem: nodeFileSystem, directory };
  await withSnapshot(nodeFileSystem, backup, async (snapshot) => {
    former.restore(snapshot.base.outline);
    const lock = await takeStoreLock(directory);
    try {
      const storeId = newStoreId();
      const self = { node, store: storeId };
      await beginWithSnapshot(
        location,
        storeId,
        sameLog ? snapshot : asNewLog(snapshot, bootstrapRecordOf(self, origin)),
      );
      await createStore(location, { logName, storeId });
    } finally {
      await lock.release();
    }
  });
  return former.newestConfiguration().members;
}

async function fill(
  options: RestorePlan,
  logName: string,
  first: BackupFile,
  configuration: MembersControl | null,
): Promise<Restored> {
  const { backups, directory, until, erasure, onProgress = () => undefined } = options;
  const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName, logId: null, isRestore: true });
  try {
    const filling = new Filling(store, options, configuration);
    const point = new RestorePoint(until, backups);
    await filling.bootstrap(first.header.after);
    for (const backup of backups) {
      await scanBackup(
        nodeFileSystem,
        backup,
        (frame) => point.sort(frame, backup, filling),
        async () => {
          await filling.flush();
          onProgress(store.opened.lastSeq);
        },
      );
    }
    await filling.flush();
    const omitted = await filling.truncateIncompleteUnit();
    const { opened } = store;
    const state = { trim: filling.trim, last: opened.lastSeq, keepsTrims: erasure !== undefined };
    const deviations = until === null ? {} : deviationsAt(point, backups, state);
    await filling.end(deviations.idsFrom);
    const { identity, lastIndex, lastSeq: last } = opened;
    if (identity === null) throw new RestoreRefused('the backups hold no record');
    const hardState = filling.hardState(identity);
    await store.saveHardState(hardState);
    const { first: expired = 1, lastInput } = backups.at(-1)?.header ?? {};
    // No list can select the trimmed entries that a backup still carries, so an erasure undoes no trim.
    const hidden = Math.min(Math.max(expired, point.newestFirst, opened.firstSeqAt(lastIndex)), last + 1);
    if (until === null || erasure !== undefined) await dropExpired(store, erasure === undefined ? expired : hidden);
    const kept = Math.max(opened.firstSeqAt(lastIndex), opened.seqAt(store.baseIndex) + 1);
    const trimmed = trimmedRange({ first: kept, lastInput: lastInputIn({ first: expired, lastInput }, kept) });
    // No record says that retention ended with bookkeeping, so the trim point has to.
    if (trimmed.lastInput !== undefined)
      await store.saveHardState({ ...hardState, trimmed: { log: identity, ...trimmed } });
    return {
      log: logIdOf(identity),
      logName,
      first: kept,
      last,
      omitted,
      deviations,
      formerMembers: filling.formerMembers,
      ...(erasure && { erased: erasure.summary(kept, last) }),
    };
  } finally {
    await store.close();
  }
}

/** Removes the bytes of the entries below `first`, which retention may have given up without a trim record. */
async function dropExpired(store: LogStore, first: number): Promise<void> {
  const index = store.opened.indexOf(first - 1);
  if (index !== null && index > store.baseIndex) await store.dropUpTo(index, true);
}
