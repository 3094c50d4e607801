/**
 * Reports what the folder of a disk store holds without changing it: it takes no lock, truncates no torn tail
 * and makes no file. So it works on the folder of a running node, on a read-only one and on a damaged one;
 * everything up to the damage is reported, and the intact entries beyond it are read too.
 *
 * It calls damage what an open would call damage (disk/segments/log-scan.ts). The files of a running node are
 * read one after the other, so the newest records may be missing or look torn. A purge can also remove
 * or split files between two reads, so a fault counts only when the next scan finds it again.
 */

import { join } from 'node:path';
import { nullIfMissing, systemErrorCode } from '#process/system-error';
import type { Part } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import { type Identity, isForeign, logIdOf, longerOf } from '#protocol/identity';
import type { LogOutline } from '#protocol/log/outline';
import { entryOf, type LogFormat } from '#protocol/record';
import { hasBeginPermission } from './begin-permission';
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
import { idsUpTo } from './disk/indexes/runs/runs';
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

/** A folder whose faults differ in so many successive scans is reported as the last one found it. */
const SCANS_MAX = 20;

/** The report on one store. Positions are 0, and other fields null, where there is nothing. */
export interface Inspection {
  readonly directory: string;
  /**
   * Identity of the log: its id, followed by the reigns of its forced configurations; null when the store is
   * blank.
   */
  readonly identity: Identity | null;
  /** The first part of the identity, which all branches of the log share. */
  readonly logId: string | null;
  readonly logName: string | null;
  readonly storeId: string | null;
  /** The node id that the log's configurations or epochs have for this store; null when they have none. */
  readonly node: string | null;
  /** The hard state. `rlog inspect --json` prints it under this key. */
  readonly promised: Omit<HardState, 'identity'> | null;
  readonly format: LogFormat;
  readonly records: number;
  /** Index of the last record; 0 for none. */
  readonly lastIndex: number;
  /** Last record that was dropped from the beginning of the log; 0 for none. */
  readonly baseIndex: number;
  /** Seq of the last entry up to there. */
  readonly baseSeq: number;
  /** Seq of the first entry that is there, and of the last one; 0 for none. */
  readonly firstSeq: number;
  readonly lastSeq: number;
  /** Seqs of the atomic append inside which the log ends; null: it ends between units. */
  readonly incompleteUnit: { readonly first: number; readonly last: number } | null;
  readonly epochs: readonly EpochInspection[];
  /**
   * The newest configuration, or null if the log has none. `rlog inspect --json` prints it under this key.
   */
  readonly list: ConfigurationInspection | null;
  /** The commit index that the store knows, and the seq of the last entry up to it. */
  readonly commit: { readonly index: number; readonly seq: number };
  /** Total size of the segment files. */
  readonly bytes: number;
  readonly segments: number;
  /** Bytes after the last record that the next open truncates: a write that did not finish. */
  readonly tornBytes: number;
  readonly damages: readonly DamageFound[];
  /**
   * Index of the last record that checkpoint.json covers: the next open reads what comes after it,
   * if the segments are as the file says. Null for none.
   */
  readonly checkpoint: number | null;
  /**
   * Set during a repair or the installation of a snapshot; the next open continues.
   */
  readonly salvage: Pick<Salvage, 'phase' | 'why' | 'what' | 'folder'> | null;
  readonly hasBeginPermission: boolean;
  readonly isRenewalAsked: boolean;
  /** Pid of the process that has the folder open, if it is visible from here; null for none. */
  readonly runningPid: number | null;
  /** Names of the folders with what repairs could not keep, the oldest first. */
  readonly setAside: readonly string[];
  /** What those folders stand for and the log has not regained, as sentences. */
  readonly losses: readonly string[];
}

/**
 * Inspects the store in a folder; resolves with null when there is no store or no folder. Rejects
 * with the system error of a file that cannot be read, or with a `StorageError` `unknown-format`.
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
      return undefined;
    });
    if (scan === null) return null;
    if (scan === undefined || (scan.found.damages.length > 0 && !isFinal(JSON.stringify(scan.found.damages)))) continue;
    return { ...scan.found, losses: await inspectUnreached(location, { ...scan.reached, takeEntries }) };
  }
}

/** Skips the entries that an earlier scan has handed over. */
function withoutRepeats(take: TakeEntries): TakeEntries {
  let lastSeq = 0;
  const isNew = (line: Buffer): boolean => entryOf(line).seq > lastSeq;
  return async (lines) => {
    const [from, last] = [lines.findIndex(isNew), lines.at(-1)];
    if (from < 0 || last === undefined) return;
    lastSeq = entryOf(last).seq;
    await take(lines.slice(from));
  };
}

interface Scan {
  readonly found: Omit<Inspection, 'losses'>;
  readonly reached: Omit<Unreached, 'takeEntries'>;
}

class Inspector {
  private readonly damages: DamageFound[] = [];

  constructor(
    private readonly location: StoreLocation,
    private readonly takeEntries: TakeEntries | null,
  ) {}

  async run(names: readonly string[]): Promise<Scan | null> {
    const { fileSystem, directory } = this.location;
    const base = (await this.unlessDamaged(readBase(this.location), BASE)) ?? NO_BASE;
    const baseIndex = base.outline.lastIndex;
    // What a crash has left of dropped segments is removed by the next open.
    const segments = names.filter((name) => (firstIndexOf(name) ?? 0) > baseIndex).sort();
    const salvage = (await this.unlessDamaged(readSalvage(this.location), 'salvage.json')) ?? (await this.repair());
    const manifest = await this.unlessDamaged(readManifest(this.location), MANIFEST);
    if ((await readRestoreNote(this.location))?.log === null)
      this.damage({ file: directory, what: 'a restore into it has not finished' });
    const isStore = names.includes(MANIFEST) || segmentsAmong(names).length > 0 || names.includes('salvage.json');
    if (!isStore) return null;
    if (!names.includes(MANIFEST) && salvage === null) this.damage({ file: MANIFEST, what: 'it is missing' });
    const hardState = await this.unlessDamaged(readHardState(this.location), 'promise.json');
    // Read before the segments, so that the records of a running node up to the marker are there.
    const synced = (await readSynced(fileSystem, join(directory, MARKER))) ?? NOTHING_SYNCED;
    const commit = hardState?.commit ?? 0;
    const log = manifest?.log ?? salvage?.kept.log ?? null;
    const { controls } = await readControls(this.location, manifest?.storeId ?? '');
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
    const identity = isForeign(identityOfRecords(outline), log) ? log : longerOf(identityOfRecords(outline), log);
    const storeId = manifest?.storeId ?? walked.storeId;
    const baseSeq = outline.seqAt(baseIndex);
    const reached = { own: { outline, commit }, log, first, isDamaged: this.damages.length > 0 };
    if (baseIndex > 0) await this.checkIndex(IDS, baseIndex, storeId);
    if (outline.formatAt(baseIndex) === 3) await this.checkIndex(STREAMS, baseIndex, storeId);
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
      bytes: walked.bytes,
      segments: segments.length,
      tornBytes: walked.tornBytes,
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

  private async repair(): Promise<Salvage | null> {
    const plan = await readRepair(this.location);
    if (plan === null) return null;
    const { why, note, folder, manifest, promised: hardState } = plan;
    return { phase: 'moving', why, what: note.what, folder, kept: { ...manifest, promised: hardState } };
  }

  /**
   * Reports faults of the log as a whole, unless damage was found: a damaged log ends early anyway.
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

  /** The ids and stream versions of entries that were dropped are nowhere else. */
  private async checkIndex(folder: string, baseIndex: number, storeId: string | null): Promise<void> {
    const { fileSystem, directory } = this.location;
    const known =
      (await idsUpTo({ fileSystem, directory: join(directory, folder) }, storeId).catch(nullIfMissing)) ?? 0;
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
