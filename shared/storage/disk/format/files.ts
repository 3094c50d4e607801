/**
 * Names the files of a disk store, and reads and writes the small ones that hold its identity and its hard
 * state:
 *
 *     store.json     the manifest: {format, storeId, logName, log}, where `log` is the identity of the log
 *     base.json      where the log begins, if its first records were dropped (base.ts)
 *     promise.json   the hard state without the identity, and the number of committed control records
 *     begin          the one-time permission to bootstrap a log (../../begin-permission.ts)
 *     renew          a request that the next open give this store a new id (repair/)
 *
 * The log's records show its identity too, but a truncation can remove them, and the store must not forget
 * its identity. So store.json is the authority.
 *
 * The identity changes when the store learns its log id, and with each force (an operator's unclean
 * election). store.json is then written before promise.json. A crash in between leaves the new identity with
 * the old hard state, and never a hard state for a log that the store does not know.
 *
 * A store without its promise.json counts as damaged: a node that forgot its vote could elect two masters in
 * one epoch.
 */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import { extendsLog, type Identity } from '#protocol/identity';
import type { OutlineFacts, OutlineView } from '#protocol/log/outline';
import { removeBeginPermission } from '#storage/begin-permission';
import type { Abandonment } from '#storage/log-store';
import { damagedFault, laterVersionFault, unlessDamaged } from '#storage/storage-fault';
import type { FileSystem } from '../io/file-system';
import { readSmallFile, replaceSmallFile } from '../io/small-file';
import { firstIndexOf } from './segment';
import { SyncMarker } from './sync-marker';

/**
 * The format of every store that this release has opened. A store of format 1 has no trim and no base, and
 * one of format 2 has no streams. Their files are valid in format 3, so the open only raises the number.
 */
export const STORE_FORMAT = 3;
/**
 * The format of a store whose log has an erase record. Release 0.10.0 would take the restarted checksums for
 * damage. Only the first such record raises the format, so that a rollback works until then.
 */
export const ERASED_FORMAT = 4;

export const MANIFEST = 'store.json';
export const BASE = 'base.json';
export const HARD_STATE_FILE = 'promise.json';
/** The file name of the synced marker (sync-marker.ts). */
export const MARKER = 'synced';
/** The file name of the request for a new store id. */
export const RENEW = 'renew';
/**
 * The file that names the newest finished erasure (../erasure/). Removing it makes the store check them
 * again.
 */
export const ERASED = 'erased.json';
export const CHECKPOINT = 'checkpoint.json';
/** The subfolders of the id index and the stream index. */
export const IDS = 'ids';
export const STREAMS = 'streams';
/** The subfolder of the filter index. */
export const FILTERS = 'filters';

/** The folder of a store, and the file system that it is on. */
export interface StoreLocation {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

/** The content of store.json. */
export interface Manifest {
  readonly format: 1 | 2 | typeof STORE_FORMAT | typeof ERASED_FORMAT;
  readonly storeId: string;
  /**
   * The LOG_NAME of the node that first opened the store. Null for a store of release 0.1.0, which did not
   * write it.
   */
  readonly logName: string | null;
  /** The identity of the log. Null if it is not known yet, or if release 0.1.0 wrote the file without it. */
  readonly log: Identity | null;
}

/**
 * Reads store.json; resolves with null when the folder holds no store. Rejects with a
 * `StorageError` `damaged`, or `unknown-format`.
 */
export async function readManifest({ fileSystem, directory }: StoreLocation): Promise<Manifest | null> {
  const value = await readSmallFile(fileSystem, { directory, name: MANIFEST });
  if (value === null) return null;
  const { format, storeId, logName, log } = value as Readonly<Record<string, unknown>>;
  if (
    (format !== 1 && format !== 2 && format !== STORE_FORMAT && format !== ERASED_FORMAT) ||
    typeof storeId !== 'string'
  ) {
    throw laterVersionFault(`${join(directory, MANIFEST)}: format ${String(format)} is not known to this version`);
  }
  return {
    format,
    storeId,
    logName: typeof logName === 'string' ? logName : null,
    log: typeof log === 'string' ? log : null,
  };
}

/**
 * Reads promise.json. `identity`, the log to which the node belongs, is null in the result, because the
 * manifest holds it. The field `log` is a different one: it names the log in which the epoch and the vote
 * count. Rejects with a `StorageError` `damaged` if the file is missing or does not match its checksum.
 */
export async function readHardState({ fileSystem, directory }: StoreLocation): Promise<HardState> {
  const value = await readSmallFile(fileSystem, { directory, name: HARD_STATE_FILE });
  if (value === null)
    throw damagedFault(`${join(directory, HARD_STATE_FILE)} is missing: the epoch and vote of this node are unknown`);
  const { epoch, reign, votedFor, log, commit, trimmed } = { ...NO_HARD_STATE, ...(value as Partial<HardState>) };
  return { epoch, reign, votedFor, log, identity: null, commit, ...(trimmed && { trimmed }) };
}

/** Resolves with true if `StoreFiles.askRenewal` has requested a new store id. */
export function isRenewalAsked({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  return fileSystem.readAll(join(directory, RENEW)).then((bytes) => bytes !== null);
}

/**
 * Reads the details of a request for a new store id. If the node has given up damaged records, `keptIndex` is
 * the last record to keep, and `damage` says why the later ones are set aside. The result has neither field
 * if the request had another reason or its file is damaged. Release 0.5.0 wrote no `keptIndex`.
 */
export async function readRenewal({ fileSystem, directory }: StoreLocation): Promise<Partial<Abandonment>> {
  return (await unlessDamaged(readSmallFile(fileSystem, { directory, name: RENEW }))) ?? {};
}

/**
 * Reads the number of control records up to the saved commit index. Resolves with undefined if promise.json
 * is damaged or lacks the number, which releases up to 0.5.0 do not save.
 *
 * The open takes the control records of a hole from a copy in controls.json. This number tells it whether
 * that copy is complete.
 */
export async function readControlCount({ fileSystem, directory }: StoreLocation): Promise<number | undefined> {
  const saved = await unlessDamaged(readSmallFile(fileSystem, { directory, name: HARD_STATE_FILE }));
  return (saved as { readonly controlCount?: number } | null)?.controlCount;
}

export function newStoreId(): string {
  return randomBytes(8).toString('hex');
}

/**
 * Creates an empty store and resolves with its manifest. If the folder has a base.json, the log begins after
 * that base. store.json is written last, so a crash leaves a folder without a store, and the next open starts
 * over.
 *
 * Rejects with a `StorageError` `damaged` if the folder holds segments or a hard state with an epoch above 0,
 * because it has then lost its store.json. A failed write rejects with `full` or `failed`.
 */
export async function createStore(
  { fileSystem, directory }: StoreLocation,
  { logName, storeId = newStoreId() }: { readonly logName: string; readonly storeId?: string | undefined },
): Promise<Manifest> {
  const names = await fileSystem.list(directory);
  if (names.some((name) => firstIndexOf(name) !== null)) {
    throw damagedFault(`${directory} holds a log but no ${MANIFEST}`);
  }
  const oldHardState = await readSmallFile(fileSystem, { directory, name: HARD_STATE_FILE });
  if (oldHardState !== null && (oldHardState as HardState).epoch !== 0)
    throw damagedFault(`${directory} holds hard state (promise.json) but no ${MANIFEST}`);
  // Opening the marker creates its file if it is missing.
  const marker = await SyncMarker.open(fileSystem, join(directory, MARKER));
  await marker.close();
  await writeHardState({ fileSystem, directory }, NO_HARD_STATE);
  const manifest: Manifest = { format: STORE_FORMAT, storeId, logName, log: null };
  await writeManifest({ fileSystem, directory }, manifest);
  return manifest;
}

/**
 * Whether the records up to a base include the upgrade to format 3, so that dropped entries may belong to
 * streams.
 */
export function isUpgraded({ outline }: { readonly outline: OutlineFacts }): boolean {
  return outline.controls.some(({ control }) => control.control === 'format');
}

/**
 * Writes the small files of an open store. Calls must not overlap. Writes reject with a `StorageError` `full`
 * or `failed`.
 */
export class StoreFiles {
  /** The hard state as it is on disk, with the identity of store.json. */
  hardState: HardState;

  constructor(
    private readonly location: StoreLocation,
    private manifest: Manifest,
    hardState: HardState,
  ) {
    this.hardState = { ...hardState, identity: manifest.log };
  }

  get storeId(): string {
    return this.manifest.storeId;
  }

  /**
   * Raises the format in store.json, and completes the file with what the open has found: `logName` if the
   * file has none, and `log` if that identity extends the saved one.
   */
  async complete({ logName, log }: { readonly logName: string; readonly log: Identity | null }): Promise<void> {
    const isLonger = extendsLog(log, this.manifest.log);
    if (this.manifest.format >= STORE_FORMAT && this.manifest.logName !== null && !isLonger) return;
    await this.replaceManifest({
      ...this.manifest,
      format: this.manifest.format === ERASED_FORMAT ? ERASED_FORMAT : STORE_FORMAT,
      logName: this.manifest.logName ?? logName,
      log: isLonger ? log : this.manifest.log,
    });
  }

  /** Raises the format to that of a store with an erase record. */
  async allowErasures(): Promise<void> {
    if (this.manifest.format !== ERASED_FORMAT) await this.replaceManifest({ ...this.manifest, format: ERASED_FORMAT });
  }

  /** Saves the hard state. Its identity must equal the saved one or be a later branch of it. */
  async save(hardState: HardState, controlCount?: number): Promise<void> {
    if (hardState.identity !== this.manifest.log)
      await this.replaceManifest({ ...this.manifest, log: hardState.identity });
    await writeHardState(this.location, hardState, controlCount);
    this.hardState = hardState;
  }

  /**
   * Rewrites store.json and promise.json from memory if they are damaged or missing. Resolves with the names
   * of the rewritten files.
   * @param location the store's folder. The scrub passes one that reads from the disk, and not from the page
   * cache.
   */
  async rewriteDamaged(location: StoreLocation, outline: OutlineView): Promise<string[]> {
    const names: string[] = [];
    if ((await unlessDamaged(readManifest(location))) === null) names.push(MANIFEST);
    if ((await unlessDamaged(readHardState(location))) === null) names.push(HARD_STATE_FILE);
    if (names.includes(MANIFEST)) await writeManifest(location, this.manifest);
    if (names.includes(HARD_STATE_FILE))
      await writeHardState(location, this.hardState, outline.controlCountAt(this.hardState.commit));
    return names;
  }

  /**
   * Makes the next open give this store a new id (open-or-salvage.ts). A store that has lost acknowledged
   * records needs a new id, so that no majority counts on its earlier acks.
   * @param abandonment the damaged records that the open must set aside, if any
   */
  askRenewal(abandonment?: Abandonment): Promise<void> {
    const { fileSystem, directory } = this.location;
    return replaceSmallFile(fileSystem, { directory, name: RENEW }, { storeId: this.storeId, ...abandonment });
  }

  removePermission(): Promise<void> {
    return removeBeginPermission(this.location);
  }

  private async replaceManifest(manifest: Manifest): Promise<void> {
    await writeManifest(this.location, manifest);
    this.manifest = manifest;
    this.hardState = { ...this.hardState, identity: manifest.log };
  }
}

/** Replaces store.json durably. */
export function writeManifest({ fileSystem, directory }: StoreLocation, manifest: Manifest): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: MANIFEST }, manifest);
}

/** Replaces promise.json durably. */
export function writeHardState(
  { fileSystem, directory }: StoreLocation,
  { identity: _, ...kept }: HardState,
  controlCount?: number,
): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: HARD_STATE_FILE }, { ...kept, controlCount });
}
