/**
 * Opens the store of a folder in any state. It continues an interrupted repair or installation, and
 * repairs a store that is damaged, rolled back or to be renewed (repair/). A store that holds another
 * log than the node is configured for is refused before anything is changed.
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

/** One that keeps the store id if it can, and one that does not. Beyond that the disk is failing. */
const REPAIRS_MAX = 2;

/** Why the store was repaired or replaced, and how much of its log it still holds. */
export interface Replaced {
  readonly why: SalvageReason;
  /** For damage: which record is damaged, where, and how. */
  readonly what: string;
  /** Last record that was kept, and the seq of the last entry up to it. */
  readonly keptIndex: number;
  readonly keptSeq: number;
  /** Path of the folder with what was not kept. */
  readonly setAsideIn: string;
}

interface OpenedOrSalvaged {
  readonly opened: OpenedDiskStore;
  /** Null when the store needed no repair, or the folder was empty. */
  readonly replaced: Replaced | null;
}

type Change = Pick<Salvage, 'why' | 'what' | 'folder'>;

/** Options of `openOrSalvage`. */
export interface BelongingOptions extends DiskOptions {
  /** Log id that the node is configured for; null for any. */
  readonly logId: string | null;
  /** Milliseconds since 1970; part of the name of the set-aside folder. */
  readonly now: number;
}

/**
 * Opens the store and says whether it was repaired. Rejects with a `StorageError`, or with a
 * `ForeignStoreError` when the folder holds another log; nothing has been changed then.
 */
export async function openOrSalvage(given: BelongingOptions): Promise<OpenedOrSalvaged> {
  await refuseFailingDisk(given);
  const options = { ...given, fileSystem: toleratingBadSectors(given.fileSystem) };
  const known = (await readSalvage(options))?.kept ?? (await readRepair(options))?.manifest;
  await checkBelongs(options, known ?? (await unlessDamaged(readManifest(options))));
  const report = options.onRepair ?? (() => undefined);
  await finishRewrite(options);
  await withBallast(options, () => finishPatch(options));
  await withBallast(options, () => finishSplit(options));
  let change = await withBallast(options, () => resume(options));
  await withBallast(options, () => finishAdoption(options, report));
  for (let repairs = 0; ; repairs += 1) {
    const found = await openOrFind(options);
    if ('store' in found) {
      await keepTrimmed(found);
      return { opened: found, replaced: change === null ? null : replacedBy(change, options, found) };
    }
    if (repairs === REPAIRS_MAX) throw damagedFault(found.what);
    const finding = { ...found, mustRenew: repairs > 0 };
    change = await withBallast(options, async () =>
      repair(options, (await readRepair(options)) ?? (await planRepair(options, finding))),
    );
  }
}

/** Finishes what an earlier open or an installation has begun; null when there is nothing. */
async function resume(options: BelongingOptions): Promise<Change | null> {
  const salvage = await readSalvage(options);
  let plan = await readRepair(options);
  const isInstalled = salvage !== null && plan === null && (await install(options, salvage));
  if (salvage !== null && plan === null && !isInstalled) {
    await undo(options, salvage);
    const { why, what, kept } = salvage;
    const reason =
      why === 'snapshot'
        ? ({ why: 'damaged', what: 'a snapshot was damaged before its installation' } as const)
        : { why, what };
    plan = await planRepair(options, { ...reason, kept, mustRenew: true });
  }
  if (salvage !== null) await endSalvage(options);
  await removeSnapshots(options);
  if (plan !== null) return repair(options, plan);
  await endRepair(options);
  return salvage;
}

/**
 * A repair may have set the trim record aside, and a force ends the trim point. So a store that has lost
 * records drops what is trimmed before its node can be forced. On a full disk the node's own drop follows.
 */
async function keepTrimmed({ store }: OpenedDiskStore): Promise<void> {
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

/** The open store, or the reason for a repair. */
async function openOrFind(options: BelongingOptions): Promise<OpenedDiskStore | Finding> {
  if (await isRenewalAsked(options)) {
    const { damage, keptIndex } = await readRenewal(options);
    if (damage !== undefined) return { why: 'damaged', what: `${options.directory}: ${damage}`, keptIndex };
    const what = `${options.directory}: other nodes hold more of the log than this store, which had acknowledged it`;
    return { why: 'renewal-asked', what };
  }
  try {
    return await openDiskLogStore(options);
  } catch (error) {
    if (!(error instanceof StorageError) || (error.code !== 'damaged' && error.code !== 'rolled-back')) throw error;
    return { why: error.code, what: error.message, keptIndex: error instanceof TornUnit ? error.keptIndex : undefined };
  }
}

/** If the disk refuses a write, `work` is repeated with the space of the ballast. */
function withBallast<T>({ space }: DiskOptions, work: () => Promise<T>): Promise<T> {
  const classified = (cause: unknown): never => {
    const fault = storageFault('the store could not be repaired', cause);
    if (!isOutOfSpace(fault)) throw cause;
    throw isFailedSync(fault.cause) ? fatalFault('the store could not be synced', fault.cause) : fault;
  };
  return space.spend(() => work().catch(classified), true);
}

function replacedBy({ why, what, folder }: Change, { directory }: StoreLocation, { store }: OpenedDiskStore): Replaced {
  const { lastIndex: keptIndex, lastSeq: keptSeq } = store.opened;
  return { why, what, keptIndex, keptSeq, setAsideIn: join(directory, folder) };
}

async function checkBelongs(
  { fileSystem, directory, logName, logId }: BelongingOptions,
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
 * Reign of record 1, which is the log id; null when there is no such record or it cannot be read.
 */
async function firstReignIn(location: StoreLocation): Promise<Identity | null> {
  const base = (await unlessDamaged(readBase(location))) ?? NO_BASE;
  const params = { base, log: null, synced: NOTHING_SYNCED, commit: 0, keptIndex: 1, onProgress: () => undefined };
  return (await findPrefix({ ...location, ...params })).outline.reignAt(1) || null;
}
