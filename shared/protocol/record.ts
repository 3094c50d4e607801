/**
 * Encodes and decodes records, the elements of the stored log (Raft: log entries), which are numbered by
 * index. A record is an entry or a control record: *epoch*, the first record of a master's epoch (Raft:
 * no-op), *members*, a new configuration (Raft: configuration entry), *trim*, which gives up the beginning of
 * the log, or *format*. Control records take no seq and are not shown to readers.
 *
 * A record is encoded once, as one line of JSON that begins with its seq and epoch. The store keeps
 * these bytes, a batch carries them and a reader gets them, so no step has to parse a message in
 * order to pass it on. JSON escapes line feeds and lone surrogates, so a line never contains a byte
 * 0x0A, and every string is read back equal.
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

/** Opens an epoch. */
export interface EpochControl {
  readonly control: 'epoch';
  readonly reign: string;
  readonly node: string;
  readonly store: string;
  /**
   * An operator forced this epoch: it begins a branch. The mark is here as well as in the configuration that
   * follows, because a write may be torn between the two.
   */
  readonly forced?: true;
  /**
   * The reigns of former branches that this branch follows, oldest first, though no node was left with a
   * record of them. They stay in the identity, because nodes may have followed them. Left out: none.
   */
  readonly lost?: readonly string[];
  /**
   * The log was restored from a backup at this time (ISO 8601), and none of its entries counts as older.
   * Left out: it was not.
   */
  readonly restoredAt?: string;
  /**
   * In the first record: the ids of the logs from which erasures have made this one, oldest first. Their resume
   * tokens stay valid. Releases up to 0.5.0 ignore it.
   */
  readonly formerLogs?: readonly string[];
}

/**
 * From this record on, these are the voters and the members (Raft: the newest configuration in the
 * log applies, committed or not).
 */
export interface MembersControl {
  readonly control: 'members';
  readonly voters: readonly Voter[];
  /** The nodes beside the master that wrote the configuration. The cluster has one node more (nodes.ts). */
  readonly members: readonly string[];
  /**
   * All nodes of a log that any of them may lead, that master included. The configuration then says the same
   * under every master, so a change of master writes no configuration. Omitted where one node leads.
   */
  readonly nodes?: readonly string[];
  /** An operator forced this configuration because a majority of the former one was lost for good. */
  readonly forced?: true;
  /**
   * Nodes that an operator has removed, the newest last: neither the settings nor a join adds them
   * again. Omitted for none.
   */
  readonly removed?: readonly string[];
}

/** The most removed nodes that a configuration names; the oldest beyond this limit are forgotten. */
export const REMOVED_MAX = 1_024;

/**
 * Once this record is committed, no node has to keep the entries below `first`, and no reader sees
 * them. A later trim has no lower `first`.
 */
export interface TrimControl {
  readonly control: 'trim';
  /** Seq of the first entry that is kept; one above the last entry when none is. */
  readonly first: number;
  /**
   * The ids that clients chose for entries below this seq are forgotten; never above `first`. Left out:
   * none are.
   */
  readonly idsFrom?: number;
  /**
   * The bytes of the entries below this seq are to leave every disk at once; never above `first`. Left
   * out: none are. Releases up to 0.3 ignore it.
   */
  readonly purge?: number;
  /**
   * The entries between this seq and `first` are bookkeeping (bookkeeping.ts). Left out: `first` - 1.
   * Earlier releases ignore it.
   */
  readonly lastInput?: number;
  readonly forced?: never;
}

/** The fields of a trim, with 1 for a bound that is left out. */
export type TrimBounds = Required<Pick<TrimControl, 'first' | 'idsFrom' | 'purge'>> & {
  readonly lastInput?: number | undefined;
};

export function trimControl({ first, idsFrom, purge, lastInput }: TrimBounds): TrimControl {
  const bounds = { ...(idsFrom > 1 && { idsFrom }), ...(purge > 1 && { purge }) };
  return { control: 'trim', ...trimmedRange({ first, lastInput }), ...bounds };
}

/** Format 3 adds units and streams. A log without a format record has format 2. */
export type LogFormat = 2 | 3;

/** Entries after this record may have the fields of format 3. Older nodes cannot decode it, and stop there. */
export interface FormatControl {
  readonly control: 'format';
  readonly format: 3;
  readonly forced?: never;
}

/** The content of a control record. */
export type Control = EpochControl | MembersControl | TrimControl | FormatControl;

/** A record with its position. `bytes` is the authority; the other fields are decoded from it. */
export interface LogRecord extends Pick<Entry, 'part' | 'stream' | 'version' | 'position'> {
  /** Position in the log: 1, 2, 3 … without gaps. */
  readonly index: number;
  readonly epoch: number;
  /** The entry's seq; for a control record the seq of the last entry before it, 0 for none. */
  readonly seq: number;
  /** The entry's id; null for a control record. */
  readonly id: string | null;
  readonly control: Control | null;
  /** The record's JSON line in UTF-8, without a line feed. */
  readonly bytes: Uint8Array;
}

const encoder = new TextEncoder();
// A byte order mark is kept, so that it is refused: otherwise two byte sequences of one record
// would have two checksums.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The record of an entry at `index`. */
export function entryRecord(index: number, entry: Entry): LogRecord {
  return entryRecords(index, [entry])[0] as LogRecord;
}

/** The records of consecutive entries, the first at `index`. */
export function entryRecords(index: number, entries: readonly Entry[]): LogRecord[] {
  return encodeLines(entries).map((line, at) => recordOf(index + at, entries[at] as Entry, line));
}

function recordOf(index: number, entry: EntryHead, bytes: Uint8Array): LogRecord {
  const { epoch, seq, id, part, stream, version, position } = entry;
  return { index, epoch, seq, id, control: null, bytes, part, stream, version, position };
}

/** The record of a control at `position`, whose `seq` is that of the last entry before it. */
export function controlRecord(position: { index: number; epoch: number; seq: number }, control: Control): LogRecord {
  const bytes = encoder.encode(JSON.stringify({ seq: position.seq, epoch: position.epoch, ...control }));
  return { ...position, id: null, control, bytes };
}

/**
 * Decodes a record's line; the record keeps `bytes` without copying them. Throws a `RecordError`.
 */
export function decodeRecord(index: number, bytes: Uint8Array): LogRecord {
  const scanned = scanEntry(bytes);
  // The parser reads control records, and says what is wrong with a bad line.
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
  const isValid =
    stream === undefined
      ? version === undefined && position === undefined
      : isString(stream) && isCount(version) && version > 0 && (position === undefined || isCount(position));
  if (!isValid) throw new RecordError(index, 'stream, version and position do not describe an entry of a stream');
  return recordOf(index, value as EntryHead, bytes);
}

function isPart(value: unknown): value is Part {
  if (!Array.isArray(value) || value.length !== 2) return false;
  return isCount(value[0]) && isCount(value[1]) && value[0] >= 1 && value[0] <= value[1];
}

/** The entry in a record's line. The line must come from a record that has been decoded. */
export function entryOf(bytes: Uint8Array): Entry {
  return JSON.parse(decoder.decode(bytes)) as Entry;
}

/**
 * As `entryOf`, for code that reads many entries and not their headers. V8 creates a hidden class for
 * each header name that it has not seen, which makes such a line 50 times as slow to parse.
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

/** A later version has written this control record: the log is good, and cannot be understood here. */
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

function decodeControl(index: number, value: Fields): Control {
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
    restoredAt,
    formerLogs,
    first,
    idsFrom = 1,
    purge = 1,
    lastInput,
    format,
  } = value as Record<string, unknown>;
  const isNamed = typeof reign === 'string' && typeof node === 'string' && typeof store === 'string';
  if (control === 'epoch' && isNamed && isList(lost, isString)) {
    return {
      control,
      reign,
      node,
      store,
      ...(forced === true ? { forced } : {}),
      ...(lost.length > 0 ? { lost: [...lost] } : {}),
      ...(isString(restoredAt) ? { restoredAt } : {}),
      ...(isList(formerLogs, isString) && { formerLogs: [...formerLogs] }),
    };
  }
  const isListed = isList(members, isString) && isList(removed, isString);
  if (
    control === 'members' &&
    isList(voters, isVoter) &&
    isListed &&
    (nodes === undefined || isList(nodes, isString))
  ) {
    return {
      control,
      voters: voters.map((voter) => ({ node: voter.node, store: voter.store })),
      members: [...members],
      ...(nodes === undefined ? {} : { nodes: [...nodes] }),
      ...(forced === true ? { forced } : {}),
      ...(removed.length > 0 ? { removed: [...removed] } : {}),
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
