/**
 * Encodes and decodes records, the elements of the stored log (Raft: log entries), which are numbered by
 * index. A record is either a client's entry or a control record. Control records take no seq, and readers do
 * not see them. There are five kinds:
 *
 * - `epoch` is the first record of a master's epoch (Raft: no-op).
 * - `members` holds a new configuration (Raft: configuration entry).
 * - `trim` deletes the beginning of the log.
 * - `erase` blanks some of the earlier entries (erasure.ts).
 * - `format` begins format 3. Every master writes it if the log lacks it.
 *
 * A record is encoded once, as one line of JSON that begins with its seq and epoch. The store keeps these
 * bytes, a batch carries them and a reader gets them, so no step has to parse a message in order to pass it
 * on. JSON escapes line feeds and lone surrogates. A line therefore never contains the byte 0x0A, and every
 * string is read back unchanged.
 */

import { trimmedRange } from './bookkeeping';
import { JsonLimitError, parseBoundedJson } from './bounded-json';
import type { Entry, Part } from './entry';
import { type EntryHead, headersSpan, scanEntry } from './line/scanner';
import { encodeLines } from './line/writer';

/**
 * A node with its store (KIP-853: id and directory id). A node that lost its store gets another
 * store id, and so is another voter.
 */
export interface Voter {
  readonly node: string;
  readonly store: string;
}

/** Opens an epoch. `node` and `store` name the epoch's master, and `reign` is the epoch's random id. */
export interface EpochControl {
  readonly control: 'epoch';
  readonly reign: string;
  readonly node: string;
  readonly store: string;
  /**
   * An operator forced this epoch, so it begins a branch. The configuration that follows has `forced` too.
   * The epoch record needs its own flag, because a crash may tear the write between the two records.
   */
  readonly forced?: true;
  /**
   * The reigns of earlier branches of which no node has a record left, oldest first. They stay in the
   * identity, because nodes may have followed those branches. The field is absent if there are none.
   */
  readonly lost?: readonly string[];
  /**
   * The time (ISO 8601) at which the log was restored from a backup, if this epoch follows a restore. For
   * retention by age, no entry counts as older than this time.
   */
  readonly restoredAt?: string;
  /**
   * The ids of the logs from which this log was made by restores, oldest first. Their resume tokens stay
   * valid for the entries that were copied. Only the first record has the field.
   */
  readonly formerLogs?: readonly string[];
  /**
   * For each of `formerLogs`, the last epoch of this log that can hold entries copied from that log. If the
   * field is absent, as after an erasure by an earlier release, every epoch can.
   */
  readonly formerEpochs?: readonly number[];
  /**
   * The restore that made this log has erased entries, which the backups of the former logs still have. Only
   * the first record has the field.
   */
  readonly erasedInRestore?: true;
}

/**
 * A configuration, which sets the voters and the members from this record on. As in Raft, the newest
 * configuration in the log applies, whether it is committed or not.
 */
export interface MembersControl {
  readonly control: 'members';
  readonly voters: readonly Voter[];
  /** All nodes except the master that wrote the configuration (nodes.ts). */
  readonly members: readonly string[];
  /**
   * All nodes, the master included, if any node may lead. The configuration then means the same under every
   * master, so a failover need not write a new one. The field is absent if the roles are fixed.
   */
  readonly nodes?: readonly string[];
  /** An operator forced this configuration because a majority of the former one was lost for good. */
  readonly forced?: true;
  /**
   * The nodes that an operator has removed, the newest last. Neither the settings nor a join adds them again.
   * The field is absent if there are none.
   */
  readonly removed?: readonly string[];
  /**
   * The nodes that the first master of a restored log adds, unless its settings list the nodes. Only a
   * restore writes the field. The list is empty if the operator has asked for a log of one node.
   */
  readonly formerMembers?: readonly string[];
}

/** The most removed nodes that a configuration names; the oldest beyond this limit are forgotten. */
export const REMOVED_MAX = 1_024;

/**
 * Once this record is committed, no node has to keep the entries below `first`, and no reader sees them.
 * `first` never decreases from one trim to the next.
 */
export interface TrimControl {
  readonly control: 'trim';
  /** The seq of the first entry that is kept. If no entry is kept, it is one above the last entry's seq. */
  readonly first: number;
  /**
   * The ids that clients chose for the entries below this seq are forgotten. It is never above `first`. If it
   * is absent, all ids are kept.
   */
  readonly idsFrom?: number;
  /**
   * Every node must promptly remove the entries below this seq from its disk. It is never above `first`. If
   * it is absent, nothing is purged.
   */
  readonly purge?: number;
  /**
   * The entries between this seq and `first` are bookkeeping (bookkeeping.ts), so a consumer that has
   * processed this seq loses nothing to the trim. The default is `first` - 1.
   */
  readonly lastInput?: number;
  readonly forced?: never;
}

/** The fields of a trim record, in which 1 stands for an absent `idsFrom` or `purge`. */
export type TrimBounds = Required<Pick<TrimControl, 'first' | 'idsFrom' | 'purge'>> & {
  readonly lastInput?: number | undefined;
};

export function trimControl({ first, idsFrom, purge, lastInput }: TrimBounds): TrimControl {
  const bounds = { ...(idsFrom > 1 && { idsFrom }), ...(purge > 1 && { purge }) };
  return { control: 'trim', ...trimmedRange({ first, lastInput }), ...bounds };
}

/** Format 3 adds units and streams. A log without a format record has format 2. */
export type LogFormat = 2 | 3;

/** Only the entries after this record can have a stream, a type, headers or a `part`. */
export interface FormatControl {
  readonly control: 'format';
  readonly format: 3;
  readonly forced?: never;
}

/**
 * Once this record is committed, every node blanks the entries up to the seq `upTo` that are in one of the
 * `streams`, in a stream with one of the `prefixes`, or in one of the ranges `seqs`. A log's outline keeps
 * only `upTo`, so the rest has to be read from the record.
 */
export interface EraseControl {
  readonly control: 'erase';
  readonly upTo: number;
  readonly streams?: readonly string[];
  /** No prefix is empty. */
  readonly prefixes?: readonly string[];
  readonly seqs?: readonly (readonly [from: number, to: number])[];
  /** The caller's name, and the number of entries that the master has counted. Nodes only log these. */
  readonly by?: string;
  readonly count?: number;
  readonly forced?: never;
}

/**
 * The content of a control record. The kinds that cannot be forced declare `forced?: never`, so that code can
 * read `forced` without checking the kind.
 */
export type Control = EpochControl | MembersControl | TrimControl | EraseControl | FormatControl;

/**
 * A record with its index in the log. `bytes` is what is stored and sent, and the other fields except `index`
 * are decoded from it.
 */
export interface LogRecord extends Pick<Entry, 'part' | 'stream' | 'version' | 'position'> {
  /** Position in the log: 1, 2, 3 … without gaps. */
  readonly index: number;
  readonly epoch: number;
  /** The entry's seq. A control record has the seq of the last entry before it, or 0 if there is none. */
  readonly seq: number;
  /** The entry's id; null for a control record. */
  readonly id: string | null;
  readonly control: Control | null;
  /** The record's JSON line in UTF-8, without a line feed. */
  readonly bytes: Uint8Array;
}

const encoder = new TextEncoder();
// The decoder keeps a byte order mark, so that the JSON parser refuses it. Otherwise one record could have
// two encodings, with different checksums.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Encodes an entry as the record at `index`. */
export function entryRecord(index: number, entry: Entry): LogRecord {
  return entryRecords(index, [entry])[0] as LogRecord;
}

/** Encodes consecutive entries as records, the first of them at `index`. */
export function entryRecords(index: number, entries: readonly Entry[]): LogRecord[] {
  return encodeLines(entries).map((line, at) => recordOf(index + at, entries[at] as Entry, line));
}

function recordOf(index: number, entry: EntryHead, bytes: Uint8Array): LogRecord {
  const { epoch, seq, id, part, stream, version, position } = entry;
  return { index, epoch, seq, id, control: null, bytes, part, stream, version, position };
}

/** Encodes a control record. `position.seq` is the seq of the last entry before it. */
export function controlRecord(position: { index: number; epoch: number; seq: number }, control: Control): LogRecord {
  const bytes = encoder.encode(JSON.stringify({ seq: position.seq, epoch: position.epoch, ...control }));
  return { ...position, id: null, control, bytes };
}

/** Whether the running checksum starts again at this record (erasure.ts). */
export function restartsChecksum({ control }: Pick<LogRecord, 'control'>): boolean {
  return control?.control === 'erase';
}

/**
 * Decodes a record's line; the record keeps `bytes` without copying them. Throws a `RecordError`.
 */
export function decodeRecord(index: number, bytes: Uint8Array): LogRecord {
  const scanned = scanEntry(bytes);
  // The fast scanner accepts only entries. The JSON parser reads control records, and reports what is wrong
  // with a bad line.
  const value: Fields = scanned ?? parseLine(index, bytes);
  const { seq, epoch } = value;
  if (!isCount(epoch) || epoch < 1) throw new RecordError(index, 'epoch is not a whole number of 1 or more');
  if (!isCount(seq)) throw new RecordError(index, 'seq is not a whole number of 0 or more');
  if (value.control !== undefined) {
    return { index, epoch, seq, id: null, control: decodeControl(index, value), bytes };
  }
  if (seq < 1) throw new RecordError(index, 'the seq of an entry is below 1');
  if (scanned === null && ![value.id, value.ts, value.message].every(isString)) {
    throw new RecordError(index, 'id, ts or message is not a string');
  }
  const { part, stream, version, position } = value;
  if (part !== undefined && !isPart(part)) throw new RecordError(index, 'part is not a place in a unit');
  const hasValidStreamFields =
    stream === undefined
      ? version === undefined && position === undefined
      : isString(stream) && isCount(version) && version > 0 && (position === undefined || isCount(position));
  if (!hasValidStreamFields)
    throw new RecordError(index, 'stream, version and position do not describe an entry of a stream');
  return recordOf(index, value as EntryHead, bytes);
}

function isPart(value: unknown): value is Part {
  if (!Array.isArray(value) || value.length !== 2) return false;
  return isCount(value[0]) && isCount(value[1]) && value[0] >= 1 && value[0] <= value[1];
}

/**
 * Parses the entry in a record's line without validating it, so the line must already have been decoded once.
 */
export function entryOf(bytes: Uint8Array): Entry {
  return JSON.parse(decoder.decode(bytes)) as Entry;
}

/**
 * Parses the entry in a valid line, but skips its headers. This is for code that reads many entries: V8
 * creates a hidden class for each header name that it has not seen, which makes such a line 50 times as slow
 * to parse.
 */
export function entryWithoutHeadersOf(bytes: Uint8Array): Omit<Entry, 'headers'> {
  const span = headersSpan(bytes);
  if (span === null) return entryOf(bytes);
  return JSON.parse(decoder.decode(bytes.subarray(0, span.start)) + decoder.decode(bytes.subarray(span.end))) as Entry;
}

/** A line is not a valid record; the message names the index. */
export class RecordError extends Error {
  constructor(index: number, what: string, options?: ErrorOptions) {
    super(`record ${index}: ${what}`, options);
    this.name = 'RecordError';
  }
}

/**
 * A later release has written this control record. The log is not damaged, but this release cannot interpret
 * it.
 */
export class UnknownControlError extends RecordError {
  constructor(index: number, control: unknown) {
    super(index, `this version does not know control records of the kind ${JSON.stringify(control)}`);
    this.name = 'UnknownControlError';
  }
}

type Fields = {
  readonly [key: string]: unknown;
  readonly seq?: unknown;
  readonly epoch?: unknown;
  readonly id?: unknown;
} & {
  readonly ts?: unknown;
  readonly message?: unknown;
  readonly control?: unknown;
};

function parseLine(index: number, bytes: Uint8Array): Fields {
  let value: unknown;
  try {
    value = parseBoundedJson(decoder.decode(bytes));
  } catch (cause) {
    throw new RecordError(index, cause instanceof JsonLimitError ? cause.message : 'not JSON in UTF-8', { cause });
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new RecordError(index, 'not a JSON object');
  return value as Fields;
}

function decodeErase(index: number, value: Fields): EraseControl {
  const { seq, upTo, streams = [], prefixes = [], seqs = [], by, count } = value;
  const isName = (name: unknown): name is string => isString(name) && name !== '';
  // A range of seqs has the form of a `part`: two ascending numbers from 1 on.
  if (
    !isCountUpTo(upTo, seq as number) ||
    !isList(streams, isName) ||
    !isList(prefixes, isName) ||
    !isList(seqs, isPart)
  )
    throw new RecordError(index, 'not a control record of the kind erase');
  return {
    control: 'erase',
    upTo,
    ...(streams.length > 0 && { streams }),
    ...(prefixes.length > 0 && { prefixes }),
    ...(seqs.length > 0 && { seqs }),
    ...(isString(by) && { by }),
    ...(isCount(count) && { count }),
  };
}

function decodeControl(index: number, value: Fields): Control {
  if (value.control === 'erase') return decodeErase(index, value);
  const {
    control,
    reign,
    node,
    store,
    voters,
    members,
    nodes,
    forced,
    lost = [],
    removed = [],
    formerMembers,
    restoredAt,
    formerLogs,
    formerEpochs,
    erasedInRestore,
    first,
    idsFrom = 1,
    purge = 1,
    lastInput,
    format,
  } = value as Record<string, unknown>;
  const namesMaster = typeof reign === 'string' && typeof node === 'string' && typeof store === 'string';
  if (control === 'epoch' && namesMaster && isList(lost, isString)) {
    return {
      control,
      reign,
      node,
      store,
      ...(forced === true ? { forced } : {}),
      ...(lost.length > 0 ? { lost: [...lost] } : {}),
      ...(isString(restoredAt) ? { restoredAt } : {}),
      ...(isList(formerLogs, isString) && { formerLogs: [...formerLogs] }),
      ...(isList(formerEpochs, isCount) && { formerEpochs: [...formerEpochs] }),
      ...(erasedInRestore === true && { erasedInRestore }),
    };
  }
  const hasNodeLists = isList(members, isString) && isList(removed, isString);
  if (
    control === 'members' &&
    isList(voters, isVoter) &&
    hasNodeLists &&
    (nodes === undefined || isList(nodes, isString))
  ) {
    return {
      control,
      voters: voters.map((voter) => ({ node: voter.node, store: voter.store })),
      members: [...members],
      ...(nodes === undefined ? {} : { nodes: [...nodes] }),
      ...(forced === true ? { forced } : {}),
      ...(removed.length > 0 ? { removed: [...removed] } : {}),
      ...(isList(formerMembers, isString) && { formerMembers: [...formerMembers] }),
    };
  }
  if (control === 'trim' && isCount(first) && first > 1 && isCountUpTo(idsFrom, first) && isCountUpTo(purge, first))
    return trimControl({ first, idsFrom, purge, lastInput: isCount(lastInput) ? lastInput : undefined });
  if (control === 'format' && format === 3) return { control, format };
  if (control === 'epoch' || control === 'members' || control === 'trim')
    throw new RecordError(index, `not a control record of the kind ${control}`);
  throw new UnknownControlError(index, control === 'format' ? `format ${JSON.stringify(format)}` : control);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isCountUpTo(value: unknown, max: number): value is number {
  return isCount(value) && value <= max;
}

function isString(value: unknown): value is string {
  return typeof value === 'string';
}

function isVoter(value: unknown): value is Voter {
  if (typeof value !== 'object' || value === null) return false;
  const { node, store } = value as Record<string, unknown>;
  return isString(node) && isString(store);
}

function isList<T>(value: unknown, isItem: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.every(isItem);
}
