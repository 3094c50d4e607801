/**
 * Reads and verifies backup files (format.ts). A chain of backups consists of a full backup and the
 * increments that follow it. `readBackups` checks only the headers and trailers, and `scanBackup` verifies
 * every byte between them.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { LogOutline } from '#protocol/log/outline';
import { decodeRecord, entryOf, type LogRecord, RecordError } from '#protocol/record';
import type { LogBase } from '../disk/format/base';
import { type Frame, FrameKind } from '../disk/format/frame';
import { type ScanEnd, scanFile } from '../disk/format/frame-scan';
import { errorCode, type FileSystem, type OpenFile } from '../disk/io/file-system';
import { openSnapshot, type Snapshot, verifySnapshot } from '../disk/snapshots/snapshot';
import { StorageError } from '../log-store';
import {
  type BackupEnd,
  type BackupHeader,
  type BackupPosition,
  decodeEnd,
  decodeHeader,
  LINE_BYTES_MAX,
} from './format';

/**
 * The bytes that are read at once. The records of a larger chunk would outlive V8's young generation, which
 * slows a restore and costs it 50 MiB.
 */
const CHUNK_BYTES = 1024 * 1024;
/** For a read up to this size, the round trip to the thread pool would take longer than the read. */
const SYNC_READ_BYTES_MAX = 128 * 1024;
/** The number of files whose headers are read side by side. A chain can have many thousands. */
const FILES_AT_ONCE = 32;

/** A file is not a backup, is damaged, or does not follow the previous backup of its chain. */
export class BackupError extends Error {
  constructor(path: string, what: string) {
    super(`${path} ${what}`);
    this.name = 'BackupError';
  }
}

/** Returns a `BackupError`, and throws any other error again. Pass it to `catch`. */
export function asBackupFault(error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  throw error;
}

/** A backup file whose header and trailer have been read. */
export interface BackupFile extends BackupEnd {
  readonly path: string;
  readonly header: BackupHeader;
  /** The offset of the first frame in the file. */
  readonly framesFrom: number;
  /** The offset at which the last frame ends. */
  readonly framesTo: number;
}

/**
 * Reads the header and the trailer of a backup. Rejects with a `BackupError`, or with the system error if the
 * file cannot be read.
 */
export function readBackup(fileSystem: FileSystem, path: string): Promise<BackupFile> {
  return withFile(fileSystem, path, async (file) => {
    const size = await file.size();
    const start = decodeHeader(bytesOf(file, 0, Math.min(size, LINE_BYTES_MAX)));
    if (start === null) throw new BackupError(path, 'is not a backup of a log, or its header is damaged');
    if ('version' in start) throw new BackupError(path, `has format ${start.version}, which a later version wrote`);
    const from = Math.max(start.size, size - LINE_BYTES_MAX);
    const read = decodeEnd(bytesOf(file, from, size - from));
    if (read === null) throw new BackupError(path, 'has no trailer: it was truncated, or its last bytes are damaged');
    const { header } = start;
    const { end } = read;
    if ('stopped' in end) {
      const cause = end.stopped === 'erased' ? 'entries were erased' : 'the log was trimmed';
      throw new BackupError(path, `was not finished: ${cause} while it was copied. Take a new backup`);
    }
    const framesFrom = start.size + (header.snapshotBytes ?? 0);
    if (framesFrom > size - read.size) throw new BackupError(path, 'is shorter than its header says');
    return { path, header, ...end, framesFrom, framesTo: size - read.size };
  });
}

/**
 * Reads a chain of backups, and checks that each begins where the previous one ends. Rejects like
 * `readBackup`.
 * @param inOrder sorts the backups. By default, the paths must have the order of the chain.
 */
export async function readBackups(
  fileSystem: FileSystem,
  paths: readonly string[],
  inOrder = (backups: readonly BackupFile[]): readonly BackupFile[] => backups,
): Promise<readonly BackupFile[]> {
  return checkedChain(inOrder(await readEach(paths, (path) => readBackup(fileSystem, path))));
}

/** Calls `read` for each of the files, and resolves with the backups in their order. */
export async function readEach<File>(
  files: readonly File[],
  read: (file: File) => Promise<BackupFile>,
): Promise<BackupFile[]> {
  const backups: BackupFile[] = [];
  for (let at = 0; at < files.length; at += FILES_AT_ONCE)
    backups.push(...(await Promise.all(files.slice(at, at + FILES_AT_ONCE).map(read))));
  return backups;
}

/** Returns the backups, or throws a `BackupError` if one does not begin where the previous one ends. */
export function checkedChain(backups: readonly BackupFile[]): readonly BackupFile[] {
  for (let at = 1; at < backups.length; at += 1) checkFollows(backups[at] as BackupFile, backups[at - 1] as BackupFile);
  return backups;
}

/** Whether the backup can be restored without an earlier one. */
export function isFull({ header }: BackupFile): boolean {
  return header.after.index === 0 || header.snapshotBytes !== undefined;
}

/** Throws a `BackupError` unless a chain can begin with this backup. */
export function checkIsFull(backup: BackupFile): void {
  const { path, header } = backup;
  if (!isFull(backup))
    throw new BackupError(path, `begins after entry ${header.after.seq}: name the backups before it, too`);
}

/** Throws a `BackupError` unless the backup begins where `before` ends. */
export function checkFollows(backup: BackupFile, before: BackupFile): void {
  const { path, header } = backup;
  const { after } = header;
  if (positionKey(before.end) === positionKey(after)) return;
  if (isFull(backup))
    throw new BackupError(path, `begins another chain than that of ${before.path}: name one chain, or a set's folder`);
  const what =
    after.index === before.end.index
      ? `is of another history than ${before.path}`
      : `begins after record ${after.index}, which is not where ${before.path} ends (record ${before.end.index})`;
  throw new BackupError(path, what);
}

/**
 * Verifies a backup like `scanFrames`, and also decodes each record and checks its place, as a restore must.
 * The frame and the record's bytes are reused, so `visit` must copy what it keeps.
 */
export function scanBackup(
  fileSystem: FileSystem,
  backup: BackupFile,
  visit: (frame: Frame, record: LogRecord) => void = () => undefined,
  onChunk: (offset: number) => Promise<void> = async () => undefined,
): Promise<void> {
  let { seq, epoch } = backup.header.after;
  return scanFrames(fileSystem, backup, onChunk, (frame) => {
    const record = decodeRecord(frame.index, frame.bytes);
    if (record.control === null) seq += 1;
    if (record.seq !== seq || record.epoch < epoch)
      throw new RecordError(frame.index, 'its seq or epoch does not follow the previous record');
    epoch = record.epoch;
    visit(frame, record);
  });
}

/**
 * Verifies the checksums of the backup's snapshot and of all its frames, and passes each frame to `visit` in
 * order. That suffices for a download, whose node has decoded the records already. `onChunk` is awaited after
 * each chunk, with the offset in the file. Rejects like `readBackup`, or with the error of a callback.
 */
export function scanFrames(
  fileSystem: FileSystem,
  backup: BackupFile,
  onChunk: (offset: number) => Promise<void>,
  visit: (frame: Frame) => void = () => undefined,
): Promise<void> {
  const { path, header, framesFrom, framesTo, records, entries, end } = backup;
  return withFile(fileSystem, path, async (file) => {
    await checkBase(file, backup);
    // `running` is the log's running checksum, which each record continues from the record before it.
    const from = { offset: framesFrom, index: header.after.index, running: header.after.checksum };
    let { seq } = header.after;
    const take = (frame: Frame) => {
      if (frame.kind !== FrameKind.control) seq += 1;
      visit(frame);
      return true;
    };
    const scanned = await scanFile(quickReader(file), from, framesTo, take, onChunk, CHUNK_BYTES);
    if (scanned.stop !== 'end') throw damageAt(path, scanned);
    const isWhole = scanned.index === end.index && scanned.running === end.checksum && seq === end.seq;
    if (!isWhole || end.index - header.after.index !== records || seq - header.after.seq !== entries)
      throw new BackupError(path, `does not match its trailer: it ends with record ${scanned.index}`);
  });
}

function damageAt(path: string, { stop, fault, offset, index }: ScanEnd): BackupError {
  const what = stop === 'short' ? 'it ends early' : fault;
  return new BackupError(path, `is damaged at byte ${offset}, record ${index + 1}: ${what}`);
}

/**
 * Verifies the snapshot with which the backup of a trimmed log begins, and passes it to `use`. Does nothing
 * if the backup has no snapshot. Rejects like `readBackup`, or with the error of `use`.
 */
export function withSnapshot(
  fileSystem: FileSystem,
  backup: BackupFile,
  use: (snapshot: Snapshot) => Promise<void>,
): Promise<void> {
  return withFile(fileSystem, backup.path, async (file) => {
    await checkBase(file, backup);
    const location = snapshotLocationOf(file, backup);
    if (location !== null) await use(await openSnapshot(location));
  });
}

/**
 * Returns the outline of the beginning of a full backup: of its snapshot, or else of its first record.
 * Rejects like `readBackup`.
 */
export function startOf(fileSystem: FileSystem, backup: BackupFile): Promise<LogOutline> {
  return withFile(fileSystem, backup.path, async (file) => {
    const outline = new LogOutline();
    const base = await checkBase(file, backup);
    const takeFirst = ({ bytes }: Frame): boolean => {
      outline.append(decodeRecord(1, bytes));
      return false;
    };
    if (base === null)
      await scanFile(file, { offset: backup.framesFrom, index: 0, running: 0 }, backup.framesTo, takeFirst);
    else outline.restore(base.outline);
    return outline;
  });
}

/**
 * Returns the time of the backup's first entry, or null if it has no entry. Rejects like `readBackup`.
 */
export function firstTimeOf(fileSystem: FileSystem, backup: BackupFile): Promise<string | null> {
  const { path, header, framesFrom, framesTo } = backup;
  return withFile(fileSystem, path, async (file) => {
    let time: string | null = null;
    const from = { offset: framesFrom, index: header.after.index, running: header.after.checksum };
    const scanned = await scanFile(file, from, framesTo, ({ kind, bytes }) => {
      if (kind !== FrameKind.control) time = entryOf(bytes).ts;
      return time === null;
    });
    if (scanned.stop === 'bad' || scanned.stop === 'short') throw damageAt(path, scanned);
    return time;
  });
}

function snapshotLocationOf(file: OpenFile, { header, framesFrom }: BackupFile) {
  const { snapshotBytes: size } = header;
  return size === undefined ? null : { file, from: framesFrom - size, size };
}

/**
 * Verifies the snapshot against the header, and returns its base. Returns null if the backup has no snapshot.
 */
async function checkBase(file: OpenFile, backup: BackupFile): Promise<LogBase | null> {
  const location = snapshotLocationOf(file, backup);
  if (location === null) return null;
  const { after } = backup.header;
  const base = await verifySnapshot(location).catch((error: unknown) => {
    if (error instanceof StorageError) return null;
    throw error;
  });
  if (base?.outline.lastIndex === after.index && base.running === after.checksum) return base;
  throw new BackupError(backup.path, `is damaged before record ${after.index + 1}`);
}

/** Returns a text that is equal for two positions only if one backup can continue the other there. */
export function positionKey({ index, seq, epoch, reign, checksum }: BackupPosition): string {
  return `${index}.${seq}.${epoch}.${reign}.${checksum}`;
}

function bytesOf(file: OpenFile, from: number, size: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  return bytes.subarray(0, file.readSync(bytes, from));
}

/** Reads a small piece synchronously, but still lets timers and signals have their turn. */
function quickReader(file: OpenFile): Pick<OpenFile, 'read'> {
  return {
    read: (into, position) =>
      into.length > SYNC_READ_BYTES_MAX ? file.read(into, position) : nextTurn(file.readSync(into, position)),
  };
}

async function withFile<T>(fileSystem: FileSystem, path: string, use: (file: OpenFile) => Promise<T>): Promise<T> {
  const file = await fileSystem.open(path, 'read');
  try {
    return await use(file);
  } catch (error) {
    if (error instanceof RecordError) throw new BackupError(path, `has an invalid ${error.message}`);
    throw errorCode(error) === 'EISDIR' ? new BackupError(path, 'is a folder, not a backup of a log') : error;
  } finally {
    await file.close();
  }
}
