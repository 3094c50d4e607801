/**
 * Creates a node's data folder from backups, for `rlog restore`. The records are written through the ordinary
 * store. There are two modes:
 *
 * - A *new log* (the default) is bootstrapped like any other log. It begins with an epoch record, whose new
 *   reign is the log's id, and a configuration in which the restored store is the only voter. The entries
 *   follow with their former seqs, ids and reigns, but each one epoch later, as if this node had been their
 *   master. The protocol thus needs no special case: the node elects itself, blank nodes fetch the log from
 *   it, and generated ids still resolve by their reign (../record-kind.ts). The last configuration names the
 *   former members, which the first master adds unless it has SECONDARIES.
 * - The *same log* keeps all records as they were. Its voters are the lost nodes, so an operator has to force
 *   the log. The store has a new id, so no node relies on it for records that the former store acknowledged.
 *
 * An *erasure* is a restore into a new log that blanks or masks selected entries (erasure.ts).
 *
 * The restore of a trimmed log begins where its backup begins, and knows the ids of the earlier entries from
 * the snapshot (new-log.ts). Trimmed entries stay hidden, unless `until` lies before their trim.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { lastInputIn, trimmedRange } from '#protocol/bookkeeping';
import { logIdOf } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import type { LogRecord, MembersControl } from '#protocol/record';
import { createStore, newStoreId } from '../disk/format/files';
import { nodeFileSystem } from '../disk/io/file-system';
import { takeStoreLock } from '../disk/io/lock/lock';
import { beginWithSnapshot } from '../disk/snapshots/snapshot';
import { giveToFolderOwner } from '../folder-owner';
import { type LogStore, StorageError } from '../log-store';
import { openLogStore } from '../open';
import { RESTORE_NOTE, readRestoreNote, writeRestoreNote } from '../restore-note';
import { type Deviations, deviationsAt } from './deviations';
import type { Dropped, LaterBackups } from './dropped';
import type { Erased, Erasure } from './erasure';
import { asBackupFault, type BackupFile, checkIsFull, scanBackup, startOf, withSnapshot } from './file';
import { Filling, type FillingOptions, RestoreRefused } from './filling';
import { asNewLog, bootstrapRecordOf, type Origin } from './new-log';
import { RestorePoint, type Until } from './restore-point';

export { RestoreRefused };

interface RestoreOptions {
  /** The chain of backups, from `readBackups`. The first must be a full backup. */
  readonly backups: readonly BackupFile[];
  /**
   * The data folder, which is created if it does not exist. It must be empty, or hold only the remains of a
   * killed restore.
   */
  readonly directory: string;
  /** The id of the node that will use the folder. */
  readonly node: string;
  /** The node's LOG_NAME, or null to keep the name in the backups. */
  readonly logName: string | null;
  /** The point up to which the log is restored, or null to restore all records. */
  readonly until: Until | null;
  /** The backups beyond `backups`, whose entries count as dropped. They matter only with `until`. */
  readonly later?: LaterBackups | undefined;
  readonly sameLog: boolean;
  /** If true, a new log does not take the former members. It cannot be combined with `sameLog`. */
  readonly alone?: boolean;
  /** The entries to erase. An erasure cannot be combined with `sameLog`. */
  readonly erasure?: Erasure | undefined;
  /** Called between chunks, with the last seq that was read. */
  readonly onProgress?: (seq: number) => void;
}

/** A summary of the restored log. */
export interface Restored {
  /** The id of the log. */
  readonly log: string;
  readonly logName: string;
  /** The seq of the first entry that readers will see. */
  readonly first: number;
  /** The seq of the last entry. */
  readonly last: number;
  /** The number of entries after `last` that were left out because their atomic append is incomplete. */
  readonly omitted: number;
  /** The counts of the entries after the restored log. Only a restore with `until` has them. */
  readonly dropped?: Dropped;
  /** The differences between the restored log and the log as it was at `until`. */
  readonly deviations: Deviations;
  /** The members of the log in the backups, apart from this node. */
  readonly formerMembers: readonly string[];
  /** The members that the restored log has, apart from this node, if its first start has no SECONDARIES. */
  readonly members: readonly string[];
  readonly erased?: Erased;
}

type RestorePlan = RestoreOptions & Pick<FillingOptions, 'origin' | 'keepsAges' | 'members' | 'hasErased'>;

/**
 * The maximum age of a backup for which an erasure keeps the entries' ages. An operator normally takes the
 * backup just before stopping the log for the erasure, so the backup is younger than this. The entries of an
 * older backup could expire at once, so for them RETENTION_AGE counts from the restore.
 */
const RECENT_BACKUP_MS_MAX = 24 * 3_600_000;

/**
 * The fewest bytes of entries for which a write begins. Each write is synced, so one write for each small
 * increment would take most of the time.
 */
const WRITE_BYTES_MIN = 256 * 1024;

/**
 * The subfolder that holds the lock of the restore. The data folder's own lock belongs to whoever opens the
 * store.
 */
const WORK = 'restoring';

/**
 * Restores the backups, and resolves when the folder is complete and durable. A restore that fails empties
 * the folder again. If a restore is killed with a partial store, no node opens the folder, and the next
 * restore empties it. Rejects with a `RestoreRefused`, a `BackupError`, a `StorageError` or a system error.
 */
export async function restoreStore(options: RestoreOptions): Promise<Restored> {
  const { directory, backups } = options;
  const [firstBackup] = backups;
  if (firstBackup === undefined) throw new RestoreRefused('there is no backup to restore');
  checkIsFull(firstBackup);
  const logName = options.logName ?? firstBackup.header.logName;
  await checkEmpty(directory);
  const work = join(directory, WORK);
  await nodeFileSystem.makeDirectory(work);
  const lock = await takeStoreLock(work);
  try {
    // Check again, because another restore may have filled the folder before the lock was taken.
    await checkEmpty(directory);
    await clear(directory);
    const restored = await restoreInto(directory, async () => {
      const plan = await planOf(options, firstBackup);
      const configuration = await beginTrimmed(plan, logName, firstBackup);
      return fill(plan, logName, firstBackup, configuration);
    });
    await giveToFolderOwner(directory);
    return restored;
  } finally {
    await lock.release();
    await rm(work, { recursive: true });
  }
}

/**
 * Decides what the first record of the new log says about the log's origin:
 *
 * - `restoredAt`: for retention by age, no entry counts as older than this time. An erasure continues the
 *   former log, so it normally keeps that log's value and does not postpone the expiry of the entries.
 * - `formerLogs` and `formerEpochs`: the logs whose resume tokens stay valid in the new log. A log with
 *   another name is a copy beside the original, as in a drill. It inherits no tokens, so that a client which
 *   reaches it by mistake does not continue there.
 *
 * Such a copy does not take the former members either, because they go on serving the original.
 */
async function planOf(options: RestoreOptions, firstBackup: BackupFile): Promise<RestorePlan> {
  const former = await startOf(nodeFileSystem, firstBackup);
  const { header, end } = options.backups.at(-1) ?? firstBackup;
  const keepsAges = options.erasure !== undefined && Date.now() - Date.parse(header.madeAt) <= RECENT_BACKUP_MS_MAX;
  const restoredAt = keepsAges ? former.restoredAt : new Date().toISOString();
  const isRenamed = (options.logName ?? firstBackup.header.logName) !== firstBackup.header.logName;
  const lineage = {
    formerLogs: [...former.formerLogs, logIdOf(header.log)],
    formerEpochs: [...former.formerEpochs, end.epoch].map((epoch) => Math.min(epoch, end.epoch) + 1),
  };
  const origin: Origin = {
    ...(restoredAt !== null && { restoredAt }),
    ...(!isRenamed && lineage),
    ...(options.erasure !== undefined && { erasedInRestore: true }),
  };
  const defaultMembers = isRenamed && !options.sameLog ? 'unstated' : 'former';
  const hasErased = options.erasure !== undefined || header.erasure !== undefined;
  return { ...options, origin, keepsAges, hasErased, members: options.alone ? 'none' : defaultMembers };
}

/**
 * Runs `fillStore` between two writes of the restore note. A crash between those writes leaves the note
 * without a log id, so no node opens the partial store.
 */
async function restoreInto(directory: string, fillStore: () => Promise<Restored>): Promise<Restored> {
  const location = { fileSystem: nodeFileSystem, directory };
  try {
    await writeRestoreNote(location, { log: null });
    const restored = await fillStore();
    await writeRestoreNote(location, { log: restored.log });
    return restored;
  } catch (error) {
    // `locked` means that a node was started on the folder at the same moment. The files are then that node's
    // own.
    const isTaken = error instanceof StorageError && error.code === 'locked';
    if (!isTaken) await clear(directory);
    throw error;
  }
}

/** Throws a `RestoreRefused` unless the folder is empty, or holds only the remains of a killed restore. */
async function checkEmpty(directory: string): Promise<void> {
  const names = await namesIn(directory);
  if (names.every((name) => name.startsWith(RESTORE_NOTE))) return;
  const note = await readRestoreNote({ fileSystem: nodeFileSystem, directory });
  if (note?.log === null) return;
  throw new RestoreRefused(`${directory} is not empty (${names[0]} …): move its contents away, or name another folder`);
}

/**
 * Empties the folder. The note is removed last, after a sync. A crash could otherwise leave a partial store
 * without its note, and a node would open that store.
 */
async function clear(directory: string): Promise<void> {
  const names = await namesIn(directory);
  const ofNote = names.filter((name) => name.startsWith(RESTORE_NOTE));
  for (const name of names) if (!ofNote.includes(name)) await rm(join(directory, name), { recursive: true });
  await nodeFileSystem.syncDirectory(directory);
  for (const name of ofNote) await rm(join(directory, name));
}

/**
 * Lists the folder, which need not exist. Leaves out `WORK`, and the `lost+found` that even an empty mount
 * point has.
 */
async function namesIn(directory: string): Promise<readonly string[]> {
  const names = (await nodeFileSystem.list(directory).catch(nullIfMissing)) ?? [];
  return names.filter((name) => name !== 'lost+found' && name !== WORK).sort();
}

/**
 * If the backup has a snapshot, creates a store that begins with that snapshot and has no records yet.
 *
 * @returns the configuration of the former log at the end of the snapshot, or null without a snapshot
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

/**
 * Opens the store, appends the records up to `until`, and saves the hard state. It then drops the entries
 * that retention had expired by then, and an erasure drops all trimmed entries.
 */
async function fill(
  options: RestorePlan,
  logName: string,
  firstBackup: BackupFile,
  configuration: MembersControl | null,
): Promise<Restored> {
  const { backups, directory, until, erasure } = options;
  const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName, logId: null, isRestore: true });
  try {
    const filling = new Filling(store, options, configuration);
    const point = new RestorePoint(until, backups);
    await filling.bootstrap(firstBackup.header.after);
    await copyRecords(options, point, filling);
    const omitted = await filling.truncateIncompleteUnit();
    const { opened } = store;
    const dropped = until === null ? null : await countDropped(options, point, opened.lastSeq);
    const state = { trim: filling.trim, last: opened.lastSeq, keepsTrims: erasure !== undefined };
    const deviations = until === null ? {} : deviationsAt(point, backups, state);
    await filling.end((backups.at(-1) ?? firstBackup).end, deviations.idsFrom);
    const { identity, lastIndex, lastSeq: last } = opened;
    if (identity === null) throw new RestoreRefused('the backups hold no record');
    const hardState = filling.hardState(identity);
    // The hard state is saved before the drop below, because a store drops only records up to its saved
    // commit index.
    await store.saveHardState(hardState);
    // A backup's header has `first` only if retention had expired entries that no trim record covers.
    const { first: firstUnexpired = 1, lastInput } = backups.at(-1)?.header ?? {};
    // A backup may still carry trimmed entries, which the operator cannot list and so cannot select for
    // erasure. An erasure therefore drops all trimmed entries, even if their trim lies after `until`.
    // `point.newestFirst` is the first seq that the newest trim in the backups keeps.
    const firstUntrimmed = Math.min(
      Math.max(firstUnexpired, point.newestFirst, opened.firstSeqAt(lastIndex)),
      last + 1,
    );
    await dropExpired(store, erasure === undefined ? Math.min(point.firstUnexpired, last + 1) : firstUntrimmed);
    const firstKept = Math.max(opened.firstSeqAt(lastIndex), opened.seqAt(store.baseIndex) + 1);
    const trimmed = trimmedRange({
      first: firstKept,
      lastInput: lastInputIn({ first: firstUnexpired, lastInput }, firstKept),
    });
    // If the last expired entries were only consumers' positions and fences, a consumer that has not read
    // them has missed nothing. No record in the log tells that, so the hard state stores the last expired seq
    // that may have been input (`lastInput`).
    if (trimmed.lastInput !== undefined)
      await store.saveHardState({ ...hardState, trimmed: { log: identity, ...trimmed } });
    return {
      log: logIdOf(identity),
      logName,
      first: firstKept,
      last,
      omitted,
      ...(dropped !== null && { dropped }),
      deviations,
      formerMembers: filling.formerMembers,
      members: options.members === 'former' ? filling.formerMembers : [],
      ...(erasure && { erased: erasure.summary(firstKept, last) }),
    };
  } finally {
    await store.close();
  }
}

/** Passes all records of the backups through `point`, and writes those that precede it. */
async function copyRecords({ backups, onProgress }: RestorePlan, point: RestorePoint, filling: Filling): Promise<void> {
  let seqRead = 0;
  for (const backup of backups) {
    const route = (_: unknown, record: LogRecord): void => {
      seqRead = record.seq;
      point.route(record, backup, filling);
    };
    await scanBackup(nodeFileSystem, backup, route, async () => {
      if (filling.pendingBytes >= WRITE_BYTES_MIN) await filling.flush();
      onProgress?.(seqRead);
    });
  }
  await filling.flush();
}

/** Reads the later backups, and returns the counts of all entries after the seq `last`. */
async function countDropped(options: RestorePlan, point: RestorePoint, last: number): Promise<Dropped> {
  const { backups, later = { backups: [], isComplete: true, purge: 1 }, onProgress } = options;
  point.newestPurge = Math.max(point.newestPurge, later.purge);
  const own = backups.at(-1) as BackupFile;
  let { index, seq } = own.end;
  for (const backup of later.backups) {
    const route = (_: unknown, record: LogRecord): void => {
      if (record.index <= index) return;
      ({ index, seq } = record);
      if (!point.routeLater(record))
        throw new RestoreRefused(`${own.path} ends before --until: entry ${seq} is only in ${backup.path}`);
    };
    // The restore does not need these files. If one is damaged, the counts say that they are too low.
    await scanBackup(nodeFileSystem, backup, route, async () => onProgress?.(seq)).catch(asBackupFault);
  }
  return point.dropped.summary((later.backups.at(-1) ?? own).end.seq - last, later.isComplete);
}

/** Drops the entries below `first` from the disk. Retention may have expired them without a trim record. */
async function dropExpired(store: LogStore, first: number): Promise<void> {
  const index = store.opened.indexOf(first - 1);
  // Without `isExact`, the store would remove only whole files, and could keep some of the entries.
  const isExact = true;
  if (index !== null && index > store.baseIndex) await store.dropUpTo(index, isExact);
}
