/**
 * Replaces a store's log with a snapshot (snapshots/snapshot.ts). A node needs that when the other nodes have
 * already dropped the records that it lacks. The snapshot covers every committed record that the store has
 * acknowledged. The store thus loses nothing that other nodes rely on, and keeps its id and its hard state.
 *
 * The running store only writes `salvage.json` (`beginInstallation`), and the next open does the rest. The
 * old log is deleted before the snapshot is unpacked, so that the snapshot can use its space. `salvage.json`
 * records the phase:
 *
 *     moving (the old log is whole) ──the snapshot is verified──▶ copying ─▶ (new store)
 *
 * The file also holds the store id and the hard state, and it is removed last. After a crash in either phase,
 * the next open can therefore start the installation again.
 *
 * The names of the phases come from releases up to 0.3, which used the same file for repairs. They moved the
 * store into a subfolder and copied its intact prefix back, which could never finish on a small disk. `undo`
 * reverts such a repair, and the open then repeats it in place (plan.ts).
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { longerOf } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import { unlessDamaged } from '#storage/storage-fault';
import { identityOfRecords } from '#storage/store-identity';
import {
  createStore,
  IDS,
  isRenewalAsked,
  MANIFEST,
  readHardState,
  readManifest,
  STREAMS,
  StoreFiles,
  type StoreLocation,
} from '../format/files';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';
import { locationOf, removeFolder } from '../set-aside/folder';
import { checkSnapshot, unpackSnapshot } from '../snapshots/snapshot';
import type { Belongings, Finding } from './plan';

/** The reason why a store was repaired or replaced. `snapshot` stands for `LogStore.installSnapshot`. */
export type SalvageReason = Finding['why'] | 'snapshot';

/** The content of salvage.json: an unfinished installation, or an older release's unfinished repair. */
export interface Salvage {
  readonly phase: 'moving' | 'copying';
  readonly why: SalvageReason;
  /** The finding, as a sentence for the operator. */
  readonly what: string;
  /** The name of the subfolder into which an older release moves the old files. */
  readonly folder: string;
  /** The id that the store keeps when it installs a snapshot. It is absent for an older release's repair. */
  readonly storeId?: string;
  /** The log's name, its identity and the hard state, which outlast the removal of the old store's files. */
  readonly kept: Belongings;
}

const SALVAGE = 'salvage.json';
/** The files that make up a store; other files in the folder are left alone. */
const STORE_FILE =
  /^(?:(?:(?:store|promise|checkpoint|controls|erased|base|base\.spare)\.json|begin|renew)(?:\.new)?|synced|ids|streams|[0-9]{16}\.log)$/;

/** Reads salvage.json, and resolves with null if there is none. Rejects with a `StorageError` `damaged`. */
export async function readSalvage({ fileSystem, directory }: StoreLocation): Promise<Salvage | null> {
  return (await readSmallFile(fileSystem, { directory, name: SALVAGE })) as Salvage | null;
}

/**
 * Records durably that the next open must install the received snapshot. Rejects with a `StorageError`.
 *
 * It does nothing if a new store id was requested. That renewal must come first, because an installation
 * keeps the old id.
 */
export async function beginInstallation(location: StoreLocation, now: number): Promise<void> {
  if (await isRenewalAsked(location)) return;
  const manifest = await readManifest(location);
  if (manifest === null) throw new Error(`${location.directory} holds no store`);
  const { storeId, logName, log } = manifest;
  const what = 'this node was behind the retained log';
  const kept = { logName, log, promised: await readHardState(location) };
  await writeSalvage(location, { phase: 'moving', why: 'snapshot', what, folder: `replaced-${now}`, storeId, kept });
}

/**
 * Replaces the store with a new store that begins with the snapshot. Resolves with false, and changes
 * nothing, if the snapshot is missing or damaged, or if `salvage` describes an older release's repair.
 */
export async function install(
  location: StoreLocation & { readonly logName: string },
  salvage: Salvage,
): Promise<boolean> {
  const { storeId, kept } = salvage;
  if (storeId === undefined || (await unlessDamaged(checkSnapshot(location)).catch(nullIfMissing)) === null)
    return false;
  await writeSalvage(location, { ...salvage, phase: 'copying' });
  await removeStore(location);
  // The folder exists only if an older release began this installation, and moved the old files there.
  await removeFolder(locationOf(location, salvage.folder));
  const outline = new LogOutline();
  outline.restore((await unpackSnapshot(location, storeId)).outline);
  const files = new StoreFiles(
    location,
    await createStore(location, { logName: location.logName, storeId }),
    NO_HARD_STATE,
  );
  // The node may have followed a later branch than the snapshot's records show, and must not forget it.
  const identity = longerOf(identityOfRecords(outline), kept.log);
  await files.save({ ...(kept.promised ?? NO_HARD_STATE), identity, commit: outline.lastIndex });
  return true;
}

/**
 * Reverts a salvage that cannot be completed. It removes any partial new store, and moves back what is left
 * of the old store.
 */
export async function undo(location: StoreLocation, salvage: Salvage): Promise<void> {
  const { fileSystem, directory } = location;
  if (salvage.phase === 'copying') {
    await removeStore(location);
    // The phase changes before any file moves back. After a crash, the next open would otherwise take those
    // files for the partial copy, and delete them.
    await writeSalvage(location, { ...salvage, phase: 'moving' });
  }
  const folder = locationOf(location, salvage.folder);
  for (const name of (await fileSystem.list(folder.directory).catch(nullIfMissing)) ?? [])
    await fileSystem.rename(join(folder.directory, name), join(directory, name));
  await fileSystem.syncDirectory(directory);
  await removeFolder(folder);
}

/** Removes salvage.json durably. */
export function endSalvage({ fileSystem, directory }: StoreLocation): Promise<void> {
  return removeSmallFile(fileSystem, { directory, name: SALVAGE });
}

function writeSalvage({ fileSystem, directory }: StoreLocation, salvage: Salvage): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: SALVAGE }, salvage);
}

/**
 * Removes the store's files. store.json goes first, so that a crash does not leave a partial store that looks
 * valid.
 */
async function removeStore(location: StoreLocation): Promise<void> {
  const { fileSystem, directory } = location;
  const names = (await fileSystem.list(directory)).filter((name) => STORE_FILE.test(name));
  for (const name of names.sort((a, b) => Number(b === MANIFEST) - Number(a === MANIFEST))) {
    if (name === IDS || name === STREAMS) await removeFolder(locationOf(location, name));
    else await fileSystem.remove(join(directory, name));
  }
  await fileSystem.syncDirectory(directory);
}
