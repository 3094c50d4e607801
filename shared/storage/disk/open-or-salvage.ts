/**
 * Opens the disk store in a folder, whatever state a crash or corruption has left it in. There are three
 * steps:
 *
 * 1. Refuse a failing disk, or a store with another log than the settings name, before anything is changed.
 * 2. Resume the operations that a crash has interrupted, in the order that store.ts lists.
 * 3. Open the store (open.ts), or repair it (repair/) and retry. A store needs a repair if it is damaged, if
 *    its log ends below its commit index (`rolled-back`), or if the node has asked for a new store id (a
 *    *renewal*).
 *
 * A *salvage* is the installation of a snapshot in place of the log, or a repair that an old release has
 * begun (repair/salvage.ts).
 */
import { join } from 'node:path';
import { type Identity, logIdOf } from '#protocol/identity';
import { StorageError } from '../log-store';
import { damagedFault, fatalFault, isFailedSync, isOutOfSpace, storageFault, unlessDamaged } from '../storage-fault';
import { ForeignStoreError } from '../store-identity';
import { NO_BASE, readBase } from './format/base';
import { isRenewalAsked, readManifest, readRenewal, type StoreLocation } from './format/files';
import { NOTHING_SYNCED } from './format/sync-marker';
import { toleratingBadSectors } from './io/bad-sectors';
import { type DiskOptions, type OpenedDiskStore, openDiskLogStore, TornUnit } from './open';
import { finishAdoption } from './repair/adopt-indexes';
import { carryOut } from './repair/carry-out';
import { refuseFailingDisk } from './repair/failing-disk';
import { endRepair, type Finding, planRepair, type RepairPlan, readRepair } from './repair/plan';
import { endSalvage, install, readSalvage, type Salvage, type SalvageReason, undo } from './repair/salvage';
import { findPrefix } from './repair/survey';
import { trimmedIndexOf } from './segments/controls';
import { finishPatch } from './segments/patch';
import { finishRewrite } from './segments/rewrite';
import { finishSplit } from './segments/split';
import { removeSnapshots } from './snapshots/snapshot';

/**
 * The maximum number of new repairs in one open. The first keeps the store id if it can, and the second never
 * does. If the store still does not open, the disk is failing.
 */
const REPAIRS_MAX = 2;

/** Why the store was repaired or replaced, and how much of its log it still holds. */
export interface Replaced {
  readonly why: SalvageReason;
  /** A sentence for the operator. For damage, it says which record is damaged, where, and how. */
  readonly what: string;
  /** The index of the last record that was kept. */
  readonly keptIndex: number;
  /** The seq of the last entry up to `keptIndex`. */
  readonly keptSeq: number;
  /** The path of the set-aside folder with the data that was not kept. */
  readonly setAsideIn: string;
}

interface OpenedOrSalvaged {
  readonly opened: OpenedDiskStore;
  /** The repair or snapshot installation that this open has carried out, or null if there was none. */
  readonly replaced: Replaced | null;
}

type Change = Pick<Salvage, 'why' | 'what' | 'folder'>;

export interface OpenOrSalvageOptions extends DiskOptions {
  /** The log id in the node's settings, or null to accept any log. */
  readonly logId: string | null;
  /** The current time in milliseconds since 1970. It becomes part of the name of a set-aside folder. */
  readonly now: number;
}

/**
 * Opens the store, and reports whether it was repaired. Rejects with a `StorageError`. If the folder holds
 * another log, it changes nothing and rejects with a `ForeignStoreError`.
 */
export async function openOrSalvage(given: OpenOrSalvageOptions): Promise<OpenedOrSalvaged> {
  await refuseFailingDisk(given);
  // From here on, an unreadable sector reads as bytes that fail every checksum, so it counts as ordinary
  // damage.
  const options = { ...given, fileSystem: toleratingBadSectors(given.fileSystem) };
  // An interrupted installation or repair may have left the folder without store.json. Its salvage.json or
  // repair.json then names the log.
  const known = (await readSalvage(options))?.kept ?? (await readRepair(options))?.manifest;
  await checkBelongs(options, known ?? (await unlessDamaged(readManifest(options))));
  const report = options.onRepair ?? (() => undefined);
  // A crash may have interrupted a change to a segment. A *rewrite* replaces the file by a copy, a *patch*
  // overwrites damaged bytes in place, and a *split* divides the file at a trim point.
  await finishRewrite(options);
  await withBallast(options, () => finishPatch(options));
  await withBallast(options, () => finishSplit(options));
  let change = await withBallast(options, () => resume(options));
  // An *adoption* replaces the store's base and indexes with those of another node's snapshot.
  await withBallast(options, () => finishAdoption(options, report));
  for (let repairs = 0; ; repairs += 1) {
    const found = await openOrFind(options);
    if ('store' in found) {
      await dropTrimmedAfterLoss(found);
      return { opened: found, replaced: change === null ? null : replacedBy(change, options, found) };
    }
    if (repairs === REPAIRS_MAX) throw damagedFault(found.what);
    const finding = { ...found, mustRenew: repairs > 0 };
    // On a full disk, `withBallast` runs this work again. If the failed attempt has saved a plan, the retry
    // continues that plan.
    change = await withBallast(options, async () =>
      repair(options, (await readRepair(options)) ?? (await planRepair(options, finding))),
    );
  }
}

/**
 * Finishes a pending snapshot installation or an interrupted repair. Resolves with null if there is neither.
 */
async function resume(options: OpenOrSalvageOptions): Promise<Change | null> {
  const salvage = await readSalvage(options);
  let plan = await readRepair(options);
  const isInstalled = salvage !== null && plan === null && (await install(options, salvage));
  if (salvage !== null && plan === null && !isInstalled) {
    // The salvage has no intact snapshot to install, so an ordinary repair takes its place. The plan is saved
    // before salvage.json is removed. A crash in between leaves both files, and the next open follows the
    // plan.
    await undo(options, salvage);
    const { why, what, kept } = salvage;
    const reason =
      why === 'snapshot'
        ? ({ why: 'damaged', what: 'a snapshot was damaged before its installation' } as const)
        : { why, what };
    plan = await planRepair(options, { ...reason, kept, mustRenew: true });
  }
  // salvage.json is removed before the snapshot. In the other order, a crash would leave that file without
  // its snapshot, and the next open would undo the finished installation.
  if (salvage !== null) await endSalvage(options);
  await removeSnapshots(options);
  if (plan !== null) return repair(options, plan);
  // A crash at the very end of a repair leaves repair.json behind. `readRepair` has ignored that file,
  // because the store already has its new id.
  await endRepair(options);
  return salvage;
}

/**
 * Drops the trimmed records of a store that has lost records to a repair, so that trimmed entries cannot
 * reappear.
 *
 * The repair may have set the trim record aside. Only the trim point in the hard state then hides the
 * entries. That trim point applies only to the current identity, which a force changes. So the drop happens
 * here, before the node can be forced. If the disk is full, the drop is left to the running node.
 */
async function dropTrimmedAfterLoss({ store }: OpenedDiskStore): Promise<void> {
  const index = trimmedIndexOf(store.opened, store.hardState);
  if (index <= store.baseIndex || !store.hasSetAsideLoss) return;
  await store.tryDrop(index).catch(async (error: unknown) => {
    await store.close();
    throw error;
  });
}

async function repair(location: StoreLocation, plan: RepairPlan): Promise<Change> {
  await carryOut(location, plan);
  return { why: plan.why, what: plan.note.what, folder: plan.folder };
}

/** Tries to open the store. Resolves with the open store, or with the reason why it needs a repair. */
async function openOrFind(options: OpenOrSalvageOptions): Promise<OpenedDiskStore | Finding> {
  if (await isRenewalAsked(options)) {
    // A renewal names `damage` if the node has asked to set aside the records after `keptIndex` because of
    // that damage. Otherwise the node has found that it lost acknowledged records.
    const { damage, keptIndex } = await readRenewal(options);
    if (damage !== undefined) return { why: 'damaged', what: `${options.directory}: ${damage}`, keptIndex };
    const what = `${options.directory}: other nodes hold more of the log than this store, which had acknowledged it`;
    return { why: 'renewal-asked', what };
  }
  try {
    return await openDiskLogStore(options);
  } catch (error) {
    if (!(error instanceof StorageError) || (error.code !== 'damaged' && error.code !== 'rolled-back')) throw error;
    // A `TornUnit` means that the log ends inside an atomic append. The repair then keeps only the records
    // before that append.
    return { why: error.code, what: error.message, keptIndex: error instanceof TornUnit ? error.keptIndex : undefined };
  }
}

/**
 * Runs `work`. If the disk refuses a write for lack of space, this frees the ballast (io/ballast.ts) and runs
 * `work` again. A failed sync is fatal and is not retried.
 */
function withBallast<T>({ space }: DiskOptions, work: () => Promise<T>): Promise<T> {
  const throwAsFault = (cause: unknown): never => {
    const fault = storageFault('the store could not be repaired', cause);
    if (!isOutOfSpace(fault)) throw cause;
    throw isFailedSync(fault.cause) ? fatalFault('the store could not be synced', fault.cause) : fault;
  };
  const freesWholeBallast = true;
  return space.spend(() => work().catch(throwAsFault), freesWholeBallast);
}

function replacedBy({ why, what, folder }: Change, { directory }: StoreLocation, { store }: OpenedDiskStore): Replaced {
  const { lastIndex: keptIndex, lastSeq: keptSeq } = store.opened;
  return { why, what, keptIndex, keptSeq, setAsideIn: join(directory, folder) };
}

/** Throws a `ForeignStoreError` if the store's log has another name or id than the node's settings. */
async function checkBelongs(
  { fileSystem, directory, logName, logId }: OpenOrSalvageOptions,
  known: { readonly logName: string | null; readonly log: Identity | null } | null,
): Promise<void> {
  const name = known?.logName ?? null;
  if (name !== null && name !== logName) {
    throw new ForeignStoreError({ directory, setting: 'LOG_NAME', found: name, configured: logName });
  }
  if (logId === null) return;
  const identity = known?.log ?? (await firstReignIn({ fileSystem, directory }));
  if (identity !== null && logIdOf(identity) !== logId) {
    throw new ForeignStoreError({ directory, setting: 'LOG_ID', found: logIdOf(identity), configured: logId });
  }
}

/**
 * Returns the reign of record 1, which is the log id. Returns null if that record is missing or unreadable.
 */
async function firstReignIn(location: StoreLocation): Promise<Identity | null> {
  const base = (await unlessDamaged(readBase(location))) ?? NO_BASE;
  const params = { base, log: null, synced: NOTHING_SYNCED, commit: 0, keptIndex: 1, onProgress: () => undefined };
  return (await findPrefix({ ...location, ...params })).outline.reignAt(1) || null;
}
