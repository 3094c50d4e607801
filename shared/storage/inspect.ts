/**
 * Reports the contents of a disk store's folder, for `rlog inspect`. The inspection changes nothing: it takes
 * no lock, truncates no torn tail and creates no file. It therefore works on a read-only folder, a damaged
 * folder, and the folder of a running node. The report covers the log up to the first damage, and
 * inspect-set-aside.ts reads the intact entries after the damage.
 *
 * Damage is judged by the same scan that opens a store (disk/segments/log-scan.ts). A running node changes
 * its files between two reads, so its newest records may be missing or look torn. A purge can even remove or
 * split files meanwhile. A fault is therefore reported only when the next scan finds it again. Entries
 * that are trimmed during the inspection may be missing from its output.
 */

import { join } from 'node:path';
import { nullIfMissing, systemErrorCode } from '#process/system-error';
import type { Part } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import { type Identity, isForeign, logIdOf, longerOf } from '#protocol/identity';
import type { LogOutline } from '#protocol/log/outline';
import { entryOf, type LogFormat } from '#protocol/record';
import { hasBeginPermission } from './begin-permission';
import { readFinished } from './disk/erasure/finished';
import { NO_BASE, readBase } from './disk/format/base';
import {
  BASE,
  IDS,
  isRenewalAsked,
  MANIFEST,
  MARKER,
  readHardState,
  readManifest,
  STREAMS,
  type StoreLocation,
} from './disk/format/files';
import { firstIndexOf } from './disk/format/segment';
import { NOTHING_SYNCED, readSynced, type SyncedUpTo } from './disk/format/sync-marker';
import { readCheckpoint } from './disk/indexes/checkpoint';
import { readMarks } from './disk/indexes/runs/damage-marks';
import { lastIndexInRuns } from './disk/indexes/runs/runs';
import { toleratingBadSectors } from './disk/io/bad-sectors';
import type { FileSystem } from './disk/io/file-system';
import { runningHolderOf } from './disk/io/lock/lock-holder';
import { readRepair } from './disk/repair/plan';
import { readSalvage, type Salvage } from './disk/repair/salvage';
import { readControls } from './disk/segments/controls';
import { readSplit } from './disk/segments/split';
import { setAsideAmong } from './disk/set-aside/folder';
import { segmentsAmong } from './disk/set-aside/parts';
import { inspectUnreached, type Unreached } from './inspect-set-aside';
import { StorageError } from './log-store';
import {
  type ConfigurationInspection,
  type DamageFound,
  type EpochInspection,
  type TakeEntries,
  walkLog,
} from './log-walk';
import { readRestoreNote } from './restore-note';
import { identityOfRecords } from './store-identity';

/**
 * If the faults keep changing between scans, the inspection gives up after this many and reports the last
 * scan.
 */
const SCANS_MAX = 20;

/** The report on one store. An absent position is 0, and any other absent value is null. */
export interface Inspection {
  readonly directory: string;
  /**
   * The identity of the log: its id, followed by the reigns of its forced configurations. It is null if the
   * store is blank.
   */
  readonly identity: Identity | null;
  /** The first part of the identity, which all branches of the log share. */
  readonly logId: string | null;
  readonly logName: string | null;
  readonly storeId: string | null;
  /**
   * The node id under which the log's configurations or epoch records name this store, or null if none does.
   */
  readonly node: string | null;
  /** The hard state. `rlog inspect --json` prints it under this key. */
  readonly promised: Omit<HardState, 'identity'> | null;
  readonly format: LogFormat;
  /** The number of records after the base. */
  readonly records: number;
  /** The index of the last record. */
  readonly lastIndex: number;
  /** The index of the last record that was dropped from the beginning of the log. */
  readonly baseIndex: number;
  /** The seq of the last entry up to `baseIndex`. */
  readonly baseSeq: number;
  /** The seq of the first entry in the segments. That entry may be trimmed, but not yet dropped. */
  readonly firstSeq: number;
  readonly lastSeq: number;
  /**
   * If the log ends inside an atomic append, the range of seqs that the whole append would have. It is also
   * null for a log that has lost committed records, because that loss is reported as damage.
   */
  readonly incompleteUnit: { readonly first: number; readonly last: number } | null;
  readonly epochs: readonly EpochInspection[];
  /**
   * The newest configuration, or null if the log has none. `rlog inspect --json` prints it under this key.
   */
  readonly list: ConfigurationInspection | null;
  /** The commit index that the store knows, and the seq of the last entry up to it. */
  readonly commit: { readonly index: number; readonly seq: number };
  /**
   * The newest erase record, and whether the folder is known to be free of the entries that it selects. It is
   * absent if the log has no such record.
   */
  readonly erasure?: { readonly index: number; readonly isFinished: boolean };
  /** The total size of the segment files. */
  readonly bytes: number;
  readonly segments: number;
  /** The bytes of an unfinished write after the last record, which the next open truncates. */
  readonly tornBytes: number;
  readonly damages: readonly DamageFound[];
  /**
   * The index of the last record that checkpoint.json covers, or null without a checkpoint. If the segments
   * match the checkpoint, the next open reads only the later records.
   */
  readonly checkpoint: number | null;
  /** The unfinished repair or snapshot installation, which the next open resumes. */
  readonly salvage: Pick<Salvage, 'phase' | 'why' | 'what' | 'folder'> | null;
  readonly hasBeginPermission: boolean;
  /** The node has asked for a new store id, which the next open assigns. */
  readonly isRenewalAsked: boolean;
  /** The pid of the process that has the folder open, or null if no such process is visible from here. */
  readonly runningPid: number | null;
  /** The names of the folders that repairs have set aside, oldest first. */
  readonly setAside: readonly string[];
  /** Sentences for the operator about the set-aside records that the log has not regained. */
  readonly losses: readonly string[];
}

/**
 * Inspects the store in a folder. Resolves with null if the folder does not exist or holds no store. Rejects
 * with a `StorageError` `unknown-format`, or with the system error of a file that cannot be read.
 * `takeEntries` receives each retained entry once, while the log is scanned.
 */
export async function inspectStore(
  fileSystem: FileSystem,
  directory: string,
  takeEntries: TakeEntries | null = null,
): Promise<Inspection | null> {
  const location = { fileSystem: toleratingBadSectors(fileSystem), directory };
  const takeNew = takeEntries && withoutRepeats(takeEntries);
  for (let scans = 1, previous = ''; ; scans += 1) {
    const isFinal = (fault: string): boolean => {
      const isRepeated = fault === previous;
      previous = fault;
      return isRepeated || scans === SCANS_MAX;
    };
    const names = await fileSystem.list(directory).catch(nullIfMissing);
    if (names === null) return null;
    const scan = await new Inspector(location, takeNew).run(names).catch((error: unknown) => {
      if (systemErrorCode(error) !== 'ENOENT' || isFinal(String(error))) throw error;
      return 'file-vanished' as const;
    });
    if (scan === null) return null;
    if (scan === 'file-vanished') continue;
    const { damages } = scan.found;
    if (damages.length > 0 && !isFinal(JSON.stringify(damages))) continue;
    return { ...scan.found, losses: await inspectUnreached(location, { ...scan.reached, takeEntries }) };
  }
}

/** Wraps `take` so that a repeated scan skips the entries that an earlier scan has passed on. */
function withoutRepeats(take: TakeEntries): TakeEntries {
  let lastSeq = 0;
  const isNew = (line: Buffer): boolean => entryOf(line).seq > lastSeq;
  return async (lines) => {
    const from = lines.findIndex(isNew);
    const last = lines.at(-1);
    if (from < 0 || last === undefined) return;
    lastSeq = entryOf(last).seq;
    await take(lines.slice(from));
  };
}

interface Scan {
  readonly found: Omit<Inspection, 'losses'>;
  /** The state at the end of the scan, from which `inspectUnreached` looks for further entries. */
  readonly reached: Omit<Unreached, 'takeEntries'>;
}

class Inspector {
  private readonly damages: DamageFound[] = [];

  constructor(
    private readonly location: StoreLocation,
    private readonly takeEntries: TakeEntries | null,
  ) {}

  /** Scans the folder once. Resolves with null if the files in `names` are not a store. */
  async run(names: readonly string[]): Promise<Scan | null> {
    const { fileSystem, directory } = this.location;
    const base = (await this.unlessDamaged(readBase(this.location), BASE)) ?? NO_BASE;
    const baseIndex = base.outline.lastIndex;
    // A crash during a drop can leave segments below the base. They are ignored, because the next open
    // removes them.
    const segments = names.filter((name) => (firstIndexOf(name) ?? 0) > baseIndex).sort();
    const salvage =
      (await this.unlessDamaged(readSalvage(this.location), 'salvage.json')) ?? (await this.pendingRepair());
    const manifest = await this.unlessDamaged(readManifest(this.location), MANIFEST);
    // A restore begins by writing its note with a null log id, and fills the id in when the store is
    // complete.
    if ((await readRestoreNote(this.location))?.log === null)
      this.damage({ file: directory, what: 'a restore into it has not finished' });
    const isStore = names.includes(MANIFEST) || segmentsAmong(names).length > 0 || names.includes('salvage.json');
    if (!isStore) return null;
    if (!names.includes(MANIFEST) && salvage === null) this.damage({ file: MANIFEST, what: 'it is missing' });
    const hardState = await this.unlessDamaged(readHardState(this.location), 'promise.json');
    // The marker file says how far the log was synced, and is read before the segments. Otherwise a running
    // node could advance the marker past the records that were read, and the log would seem to have lost its
    // tail.
    const synced = (await readSynced(fileSystem, join(directory, MARKER))) ?? NOTHING_SYNCED;
    const commit = hardState?.commit ?? 0;
    const log = manifest?.log ?? salvage?.kept.log ?? null;
    const { controls } = await readControls(this.location, manifest?.storeId ?? '');
    // The trim point is the highest one in the hard state or in a committed trim record. The hard state's
    // point counts only if it was saved for this log.
    const first = controls.reduce(
      (seq, { control }) => (control.control === 'trim' ? Math.max(seq, control.first) : seq),
      hardState?.trimmed?.log === log ? hardState.trimmed.first : 1,
    );
    const walked = await walkLog(this.location, segments, {
      first,
      commit,
      storeId: manifest?.storeId ?? null,
      synced,
      base,
      split: await readSplit(this.location),
      takeEntries: this.takeEntries,
      damage: (found) => this.damage(found),
    });
    this.checkWhole(walked.outline, { log, synced, commit });
    const { outline } = walked;
    const recordsIdentity = identityOfRecords(outline);
    // If the records and store.json name different logs, the report follows store.json.
    const identity = isForeign(recordsIdentity, log) ? log : longerOf(recordsIdentity, log);
    const storeId = manifest?.storeId ?? walked.storeId;
    const baseSeq = outline.seqAt(baseIndex);
    const reached = { own: { outline, commit }, log, first, isDamaged: this.damages.length > 0 };
    if (baseIndex > 0) await this.checkIndex(IDS, baseIndex, storeId);
    if (outline.formatAt(baseIndex) === 3) await this.checkIndex(STREAMS, baseIndex, storeId);
    const erasureIndex = outline.erasureAt();
    const isFinished = erasureIndex > 0 && (await readFinished(this.location)) >= erasureIndex;
    const found: Scan['found'] = {
      directory,
      identity,
      logId: identity === null ? null : logIdOf(identity),
      logName: manifest?.logName ?? salvage?.kept.logName ?? null,
      storeId,
      node: storeId === null ? null : walked.nodeOf(storeId),
      promised: hardState === null ? null : withoutIdentity(hardState),
      format: outline.formatAt(outline.lastIndex),
      records: outline.lastIndex - baseIndex,
      lastIndex: outline.lastIndex,
      baseIndex,
      baseSeq,
      firstSeq: outline.lastSeq > baseSeq ? baseSeq + 1 : 0,
      lastSeq: outline.lastSeq,
      incompleteUnit: outline.lastIndex < commit ? null : incompleteUnitOf(outline.lastSeq, walked.lastPart),
      epochs: walked.epochs,
      list: walked.configuration,
      commit: { index: commit, seq: outline.seqAt(commit) },
      ...(erasureIndex > 0 && { erasure: { index: erasureIndex, isFinished } }),
      bytes: walked.bytes,
      segments: segments.length,
      tornBytes: walked.tornBytes,
      // The scan stops before a damaged record. If that record is an entry, it therefore has the next seq.
      damages: this.damages.map((found) => (found.record === null ? found : { ...found, seq: outline.lastSeq + 1 })),
      checkpoint: storeId === null ? null : ((await readCheckpoint(this.location, storeId))?.outline.lastIndex ?? null),
      salvage: salvage === null ? null : withoutKept(salvage),
      hasBeginPermission: await hasBeginPermission(this.location),
      isRenewalAsked: await isRenewalAsked(this.location),
      runningPid: await this.runningPid(),
      setAside: setAsideAmong(names),
    };
    return { found, reached };
  }

  /** Returns the unfinished repair of repair.json in the shape of a `Salvage`, or null if there is none. */
  private async pendingRepair(): Promise<Salvage | null> {
    const plan = await readRepair(this.location);
    if (plan === null) return null;
    const { why, note, folder, manifest, promised: hardState } = plan;
    return { phase: 'moving', why, what: note.what, folder, kept: { ...manifest, promised: hardState } };
  }

  /**
   * Reports a log that has another identity than store.json says, or that ends before its synced or committed
   * index. The second check is skipped after other damage, because the scan then stops early anyway.
   */
  private checkWhole(
    outline: LogOutline,
    known: { readonly log: Identity | null; readonly synced: SyncedUpTo; readonly commit: number },
  ): void {
    const { log, synced, commit } = known;
    const identity = identityOfRecords(outline);
    if (isForeign(identity, log)) {
      this.damage({ file: MANIFEST, what: `it says that the log is ${log}, and the records are of log ${identity}` });
    }
    if (this.damages.length > 0 || outline.lastIndex >= Math.max(synced.index, commit)) return;
    const record = outline.lastIndex + 1;
    const what =
      outline.lastIndex < synced.index
        ? `the log ends at record ${outline.lastIndex}, but up to record ${synced.index} was durable`
        : `the log ends at record ${outline.lastIndex}, but record ${commit} was known to be committed`;
    this.damage({ file: this.location.directory, record, what });
  }

  /**
   * Reports damage or a gap in the part of an index that covers dropped records. That part cannot be rebuilt
   * from the log.
   */
  private async checkIndex(folder: string, baseIndex: number, storeId: string | null): Promise<void> {
    const { fileSystem, directory } = this.location;
    const known =
      (await lastIndexInRuns({ fileSystem, directory: join(directory, folder) }, storeId).catch(nullIfMissing)) ?? 0;
    for (const { from, block } of await readMarks({ fileSystem, directory: join(directory, folder) }))
      if (from <= baseIndex)
        this.damage({ file: folder, what: `block ${block} of the run from record ${from} is damaged` });
    if (known >= baseIndex) return;
    this.damage({
      file: folder,
      what: `it has the ${folder} up to record ${known}, and the log begins after record ${baseIndex}`,
    });
  }

  private damage({ file, offset = null, record = null, what }: Partial<DamageFound> & { file: string; what: string }) {
    this.damages.push({ file, offset, record, what });
  }

  /**
   * Resolves with null and reports `file` as damaged, if `reading` rejects with a `StorageError` `damaged`.
   */
  private async unlessDamaged<T>(reading: Promise<T>, file: string): Promise<T | null> {
    try {
      return await reading;
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'damaged') throw error;
      this.damage({ file, what: error.message });
      return null;
    }
  }

  private async runningPid(): Promise<number | null> {
    const lock = await this.location.fileSystem.readAll(join(this.location.directory, 'lock'));
    return lock === null ? null : runningHolderOf(lock.toString());
  }
}

function incompleteUnitOf(seq: number, [number, count]: Part = [1, 1]): Inspection['incompleteUnit'] {
  return number === count ? null : { first: seq - number + 1, last: seq - number + count };
}

function withoutIdentity({ identity: _, ...others }: HardState): Omit<HardState, 'identity'> {
  return others;
}

function withoutKept({ kept: _, ...others }: Salvage): Omit<Salvage, 'kept'> {
  return others;
}
