/**
 * Installs a snapshot (snapshots/snapshot.ts) in the place of a log that ends before the base of the other
 * nodes. All that the store has acknowledged was committed and trimmed, so it keeps its id and its hard
 * state. The old log is deleted before the snapshot is unpacked, so the snapshot can use its space.
 *
 *     moving (the old log is whole) ──the snapshot is verified──▶ copying ─▶ (new store)
 *
 * `salvage.json` records the phase, and is removed last. Releases up to 0.3 also repaired a store this
 * way: they moved it aside and copied its prefix, which a small disk never let them finish. Such a
 * repair is undone here, and done again in place (repair/).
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

/** Why a store was repaired or replaced. `snapshot`: see `LogStore.installSnapshot`. */
export type SalvageReason = Finding['why'] | 'snapshot';

/** The content of salvage.json. */
export interface Salvage {
  readonly phase: 'moving' | 'copying';
  readonly why: SalvageReason;
  /** The finding, as a sentence for the operator. */
  readonly what: string;
  /** Name of the subfolder into which an older release moves the old files. */
  readonly folder: string;
  /** Id of a store that begins with a snapshot; left out for a repair. */
  readonly storeId?: string;
  readonly kept: Belongings;
}

const SALVAGE = 'salvage.json';
/** The files that make up a store; other files in the folder are left alone. */
const STORE_FILE =
  /^(?:(?:(?:store|promise|checkpoint|controls|base|base\.spare)\.json|begin|renew)(?:\.new)?|synced|ids|streams|[0-9]{16}\.log)$/;

/**
 * The salvage that was begun and is not finished; null when there is none. Rejects with a
 * `StorageError` `damaged`.
 */
export async function readSalvage({ fileSystem, directory }: StoreLocation): Promise<Salvage | null> {
  return (await readSmallFile(fileSystem, { directory, name: SALVAGE })) as Salvage | null;
}

/**
 * Records durably that the store in the folder is to begin with the snapshot in it, unless it is to be
 * renewed: that has to come first, since a snapshot leaves the store id. Rejects with a `StorageError`.
 */
export async function beginInstallation(location: StoreLocation, now: number): Promise<void> {
  if (await isRenewalAsked(location)) return;
  const manifest = await readManifest(location);
  if (manifest === null) throw new Error(`${location.directory} holds no store`);
  const { storeId, logName, log } = manifest;
  const what = 'this node was behind the retained log';
  const kept = { logName, log, promised: await readHardState(location) };
  await note(location, { phase: 'moving', why: 'snapshot', what, folder: `replaced-${now}`, storeId, kept });
}

/**
 * Replaces the store by one that begins with the snapshot. Resolves with false, and changes nothing,
 * when the salvage has no intact snapshot.
 */
export async function install(
  location: StoreLocation & { readonly logName: string },
  salvage: Salvage,
): Promise<boolean> {
  const { storeId, kept } = salvage;
  if (storeId === undefined || (await unlessDamaged(checkSnapshot(location)).catch(nullIfMissing)) === null)
    return false;
  await note(location, { ...salvage, phase: 'copying' });
  await removeStore(location);
  await removeFolder(locationOf(location, salvage.folder));
  const outline = new LogOutline();
  outline.restore((await unpackSnapshot(location, storeId)).outline);
  const files = new StoreFiles(
    location,
    await createStore(location, { logName: location.logName, storeId }),
    NO_HARD_STATE,
  );
  const identity = longerOf(identityOfRecords(outline), kept.log);
  await files.save({ ...(kept.promised ?? NO_HARD_STATE), identity, commit: outline.lastIndex });
  return true;
}

/** Removes a partial copy, and moves back what is left of the old store. */
export async function undo(location: StoreLocation, salvage: Salvage): Promise<void> {
  const { fileSystem, directory } = location;
  if (salvage.phase === 'copying') {
    await removeStore(location);
    await note(location, { ...salvage, phase: 'moving' });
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

function note({ fileSystem, directory }: StoreLocation, salvage: Salvage): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: SALVAGE }, salvage);
}

/** The manifest goes first: without it the other files are not a store. */
async function removeStore(location: StoreLocation): Promise<void> {
  const { fileSystem, directory } = location;
  const names = (await fileSystem.list(directory)).filter((name) => STORE_FILE.test(name));
  for (const name of names.sort((a, b) => Number(b === MANIFEST) - Number(a === MANIFEST))) {
    if (name === IDS || name === STREAMS) await removeFolder(locationOf(location, name));
    else await fileSystem.remove(join(directory, name));
  }
  await fileSystem.syncDirectory(directory);
}
