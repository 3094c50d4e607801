/**
 * Defines the format of a backup, which `GET /backup` sends and `rlog backup` saves as a file:
 *
 *     header     {"format":"rlog-backup","version":3,…}, which describes the copied log
 *     snapshot   only in a full backup of a log that has dropped records (../disk/snapshots/snapshot.ts)
 *     frames     the records, as they are in segment files (../disk/format/frame.ts)
 *     trailer    a line feed and {"records":…,"end":{…}}, which the code also calls the *end*
 *
 * The header and the trailer each have their own checksum (../disk/io/checked-line.ts), and the frames carry
 * the running checksum, so every changed byte is detected. A truncated backup has no trailer. If a trim
 * dropped records before they were copied, the trailer is {"stopped":"trimmed"}. If an erasure began
 * meanwhile, it is {"stopped":"erased"}.
 *
 * An *increment* holds the records after the position at which an earlier backup ends. Two logs with a record
 * of the same index, epoch and reign are equal up to that record (Raft's log matching). These three values
 * therefore prove that both backups belong to one history. The running checksum confirms that when the
 * backups are chained. No increment contains an erase record (#protocol/erasure), because the earlier backups
 * of its chain would have the erased entries.
 */

import { z } from 'zod';
import type { Identity } from '#protocol/identity';
import type { EpochControl } from '#protocol/record';
import { checkedLine, parseCheckedLine } from '../disk/io/checked-line';

const FORMAT = 'rlog-backup';
/** Versions 1 and 2 have the same layout. They hold no streams, and version 1 has no snapshot. */
const VERSION = 3;
/**
 * The version of a backup whose log has an erase record. Release 0.10.0 would take the restarted checksums
 * for damage. Other backups keep `VERSION`, so that it can still restore them.
 */
const ERASED_VERSION = 4;
const KNOWN_VERSIONS: readonly unknown[] = [1, 2, VERSION, ERASED_VERSION];

/** The media type of the response to `GET /backup`. */
export const BACKUP_MEDIA_TYPE = 'application/octet-stream';
/** The HTTP response header with the estimated size of the backup, in bytes. */
export const SIZE_HEADER = 'Rlog-Size';

/**
 * The maximum size of the header and of the trailer, in bytes. An identity takes at most 1,024 characters of
 * that.
 */
export const LINE_BYTES_MAX = 8 * 1024;
/** A header names only this many former logs, the newest, so that it stays within `LINE_BYTES_MAX`. */
export const FORMER_LOGS_MAX = 100;

/** The position after a record of a log. Before the first record, every field is 0 or ''. */
export interface BackupPosition {
  readonly index: number;
  /** The seq of the last entry up to `index`. */
  readonly seq: number;
  readonly epoch: number;
  readonly reign: string;
  /** The running CRC-32 of the records' bytes up to `index`. */
  readonly checksum: number;
}

/**
 * The header repeats what the log's epoch records say about its restore, so that a backup set (set/files.ts)
 * can relate two logs without reading their records. Nodes of 0.10.0 leave those fields out.
 */
export interface BackupHeader extends Pick<EpochControl, 'restoredAt' | 'formerLogs' | 'erasedInRestore'> {
  readonly log: Identity;
  readonly logName: string;
  /** The node that made the backup. */
  readonly node: string;
  /** The time at which the backup was requested, in ISO 8601 and UTC. */
  readonly madeAt: string;
  /** The backup holds the records after this position. */
  readonly after: BackupPosition;
  /**
   * The size of the snapshot that replaces the records up to `after`. It is absent if there is no snapshot.
   */
  readonly snapshotBytes?: number;
  /**
   * The seq of the first retained entry. It is present only if retention has expired entries that no trim
   * record in the backup covers.
   */
  readonly first?: number;
  /**
   * The seq of the last expired entry that may have been input for a consumer. The entries between it and
   * `first` were only consumers' positions and fences. It is present only together with `first`.
   */
  readonly lastInput?: number;
  /**
   * The newest erase record up to `last`, and the seq of the last entry before it. It is absent if there is
   * none. An earlier backup of this log that ends before that record may still have the erased entries.
   */
  readonly erasure?: Pick<BackupPosition, 'index' | 'seq'>;
  /**
   * The seq below which the trims up to `last` purge the entries. It is absent without a purge, and in
   * 0.10.0.
   */
  readonly purge?: number;
  /** The position at which the backup ends. That is the node's commit index, or `after` if that is higher. */
  readonly last: Pick<BackupPosition, 'index' | 'seq' | 'epoch'>;
}

/** The trailer of a complete backup. */
export interface BackupEnd {
  readonly records: number;
  readonly entries: number;
  readonly end: BackupPosition;
}

/** The trailer of an unusable backup, whose records were dropped or erased before they were copied. */
export interface Stopped {
  readonly stopped: 'trimmed' | 'erased';
}

/**
 * These schemas validate the numbers that control a scan. A valid checksum shows only that a line is intact,
 * not that it has these fields.
 */
const COUNT = z.int().min(0);
const POSITION = z.object({ index: COUNT, seq: COUNT, epoch: COUNT });
const HEADER = z.object({
  after: POSITION,
  last: POSITION,
  snapshotBytes: COUNT.optional(),
  first: COUNT.optional(),
  lastInput: COUNT.optional(),
  purge: COUNT.optional(),
  erasure: z.object({ index: COUNT, seq: COUNT }).optional(),
});
const END = z.union([z.object({ records: COUNT, entries: COUNT, end: POSITION }), z.object({ stopped: z.string() })]);

export function encodeHeader(header: BackupHeader): Buffer {
  return checkedLine({ format: FORMAT, version: header.erasure === undefined ? VERSION : ERASED_VERSION, ...header });
}

export function encodeEnd(end: BackupEnd | Stopped): Buffer {
  return Buffer.concat([Buffer.from('\n'), checkedLine(end)]);
}

/**
 * Decodes the header at the start of `bytes`, and returns it with its size in bytes. Returns null if the
 * header is missing or damaged, and only `version` if this release does not know that version.
 */
export function decodeHeader(
  bytes: Buffer,
): { readonly header: BackupHeader; readonly size: number } | { readonly version: unknown } | null {
  // The header has two lines: its JSON and its checksum.
  const size = bytes.indexOf('\n', bytes.indexOf('\n') + 1) + 1;
  const read = parseCheckedLine(bytes.subarray(0, size));
  const { format, version, ...header } = Object(read?.value) as Record<string, unknown>;
  if (format !== FORMAT) return null;
  if (!KNOWN_VERSIONS.includes(version)) return { version };
  return HEADER.safeParse(header).success ? { header: header as unknown as BackupHeader, size } : null;
}

/**
 * Decodes the trailer at the end of `bytes`, and returns it with its size. Returns null if it is damaged or
 * missing.
 */
export function decodeEnd(bytes: Buffer): { readonly end: BackupEnd | Stopped; readonly size: number } | null {
  // The trailer is "\n<JSON>\n<checksum>\n". Search backwards for its second line feed, and then for its
  // first.
  const jsonEnd = bytes.lastIndexOf('\n', -2);
  const start = jsonEnd < 1 ? -1 : bytes.lastIndexOf('\n', jsonEnd - 1);
  const read = start < 0 ? null : parseCheckedLine(bytes.subarray(start + 1));
  if (read === null || !END.safeParse(read.value).success) return null;
  return { end: read.value as BackupEnd | Stopped, size: bytes.length - start };
}

/** Encodes a position as the `since` parameter, with which a client requests an increment. */
export function sinceText({ index, epoch, reign }: Omit<BackupPosition, 'seq' | 'checksum'>): string {
  return `${index}.${epoch}.${reign}`;
}

/** Parses the result of `sinceText`. Returns null for any other text. */
export function parseSince(text: string): Pick<BackupPosition, 'index' | 'epoch' | 'reign'> | null {
  const [, index, epoch, reign] = /^([1-9][0-9]{0,14})\.([1-9][0-9]{0,14})\.(\w*)$/.exec(text) ?? [];
  return reign === undefined ? null : { index: Number(index), epoch: Number(epoch), reign };
}
