/**
 * Defines the backup of a log, which `GET /backup` sends and `rlog backup` keeps as a file:
 *
 *     {"format":"rlog-backup","version":1,…}     what it is a copy of; a checked line (checked-line.ts)
 *     snapshot                                   only if the log was trimmed (disk/snapshots)
 *     frames                                     the records as segment files have them (format/frame.ts)
 *     {"records":…,"end":{…}}                    what must have come; a checked line after a line feed
 *
 * The running checksum goes on from frame to frame, the header and the end have their own, so every changed
 * byte is noticed. A backup that was truncated has no end, and one whose records were trimmed while they were
 * copied has {"stopped":"trimmed"} in its place.
 *
 * An increment holds the records after a *position*, the end of an earlier backup. Two logs that have a
 * record of one index, epoch and reign are equal up to it (Raft: log matching), so these three prove that
 * both backups are of one history; the checksum proves it once more when they are put together.
 */

import { z } from 'zod';
import type { Identity } from '#protocol/identity';
import type { LogFormat } from '#protocol/record';
import { checkedLine, parseCheckedLine } from '../disk/io/checked-line';

const FORMAT = 'rlog-backup';
/** Of a log with its first record, and of an increment; every release reads it. */
const WHOLE_VERSION = 1;
/** Of a log that begins with a snapshot. */
const TRIMMED_VERSION = 2;
/** Of any backup that ends in format 3. Older releases refuse it: they would lose versions and split units. */
const STREAMS_VERSION = 3;

/** Of `GET /backup`. */
export const BACKUP_MEDIA_TYPE = 'application/octet-stream';
/** About how many bytes a backup has: the size of the log where it is stored. */
export const SIZE_HEADER = 'Rlog-Size';

/** Longest header and longest end, in bytes: an identity has at most 1,024 characters. */
export const LINE_BYTES_MAX = 8 * 1024;

/** The position after a record of a log. Before the first record, every field is 0 or ''. */
export interface BackupPosition {
  readonly index: number;
  /** Seq of the last entry up to there. */
  readonly seq: number;
  readonly epoch: number;
  readonly reign: string;
  /** Running CRC-32 of the records' bytes. */
  readonly checksum: number;
}

/** What a backup begins with. */
export interface BackupHeader {
  /** Identity of the log. */
  readonly log: Identity;
  readonly logName: string;
  /** The node that made it. */
  readonly node: string;
  /** Time at which it was asked for, ISO 8601 in UTC. */
  readonly madeAt: string;
  /** The backup holds the records after this position. */
  readonly after: BackupPosition;
  /** Bytes of the snapshot of the records up to `after`; left out: it has none. */
  readonly snapshotBytes?: number;
  /** Seq of the first entry that the log retained, if that is more than its records say. */
  readonly first?: number;
  /** With `first`: the entries between this seq and `first` were bookkeeping. */
  readonly lastInput?: number;
  /** Its last record, which was the last one known to be committed. */
  readonly last: Pick<BackupPosition, 'index' | 'seq' | 'epoch'>;
}

/** What a backup ends with. */
export interface BackupEnd {
  readonly records: number;
  readonly entries: number;
  readonly end: BackupPosition;
}

/** The log was trimmed while it was copied, and the file is no backup. */
interface Stopped {
  readonly stopped: 'trimmed';
}

/** The numbers that steer a scan. A checksum shows that a line is intact, not that it has them. */
const COUNT = z.int().min(0);
const POSITION = z.object({ index: COUNT, seq: COUNT, epoch: COUNT });
const HEADER = z.object({
  after: POSITION,
  last: POSITION,
  snapshotBytes: COUNT.optional(),
  first: COUNT.optional(),
  lastInput: COUNT.optional(),
});
const END = z.union([z.object({ records: COUNT, entries: COUNT, end: POSITION }), z.object({ stopped: z.string() })]);

/** @param logFormat at the last record of the backup */
export function encodeHeader(header: BackupHeader, logFormat: LogFormat): Buffer {
  const plainVersion = header.snapshotBytes === undefined ? WHOLE_VERSION : TRIMMED_VERSION;
  const version = logFormat === 3 ? STREAMS_VERSION : plainVersion;
  return checkedLine({ format: FORMAT, version, ...header });
}

export function encodeEnd(end: BackupEnd | Stopped): Buffer {
  return Buffer.concat([Buffer.from('\n'), checkedLine(end)]);
}

/**
 * Decodes the header at the start of `bytes`. Returns null when there is none, or it is damaged;
 * `version` is set instead for a version that is not known here.
 */
export function decodeHeader(
  bytes: Buffer,
): { readonly header: BackupHeader; readonly size: number } | { readonly version: unknown } | null {
  const size = bytes.indexOf('\n', bytes.indexOf('\n') + 1) + 1;
  const read = parseCheckedLine(bytes.subarray(0, size));
  const { format, version, ...header } = Object(read?.value) as Record<string, unknown>;
  if (format !== FORMAT) return null;
  if (version !== WHOLE_VERSION && version !== TRIMMED_VERSION && version !== STREAMS_VERSION) return { version };
  return HEADER.safeParse(header).success ? { header: header as unknown as BackupHeader, size } : null;
}

/** Decodes the end of a backup at the end of `bytes`; null when it is damaged, or truncated. */
export function decodeEnd(bytes: Buffer): { readonly end: BackupEnd | Stopped; readonly size: number } | null {
  const lineEnd = bytes.lastIndexOf('\n', -2);
  const start = lineEnd < 1 ? -1 : bytes.lastIndexOf('\n', lineEnd - 1);
  const read = start < 0 ? null : parseCheckedLine(bytes.subarray(start + 1));
  if (read === null || !END.safeParse(read.value).success) return null;
  return { end: read.value as BackupEnd | Stopped, size: bytes.length - start };
}

/** Encodes a position as the single word with which an increment is requested. */
export function sinceText({ index, epoch, reign }: Omit<BackupPosition, 'seq' | 'checksum'>): string {
  return `${index}.${epoch}.${reign}`;
}

/** Parses such a word; null when it is none. */
export function parseSince(text: string): Pick<BackupPosition, 'index' | 'epoch' | 'reign'> | null {
  const [, index, epoch, reign] = /^([1-9][0-9]{0,14})\.([1-9][0-9]{0,14})\.(\w*)$/.exec(text) ?? [];
  return reign === undefined ? null : { index: Number(index), epoch: Number(epoch), reign };
}
