/**
 * Defines the entry, which is what clients see of the log, and the ids that make an append idempotent. The
 * adapters, the core and the stores pass entries by reference and use the functions below, so that they need
 * not list an entry's fields. The line/ folder encodes the fields.
 *
 * An append without an id gets a generated one, `<reign>-<seq>`. Such an id needs no index, because it
 * contains its entry's seq. The reign is random, so no client can have used the id before. The master refuses
 * a client's id of this form (`parseGeneratedId`) if it has the master's own reign and is not in the log yet.
 * Otherwise a later append could be given an id that is already taken.
 */

import { headersFault, POSITION_BYTES_MAX, streamNameFault } from './stream';

/** The fields that a client gives an entry, besides its id. */
export interface EntryContent {
  readonly stream?: string | undefined;
  /** The kind of event; 1–128 printable characters. */
  readonly type?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The last seq that the consumer named by `stream` has processed. */
  readonly position?: number | undefined;
  /** The client's text, which may be empty. Only an old or imported entry can have a lone surrogate. */
  readonly message: string;
}

/** An entry that a client wants to append. */
export interface NewEntry extends EntryContent {
  /** The id that the client has chosen, or null if the master is to generate one. */
  readonly id: string | null;
  /**
   * The entry is appended only if `stream` has this version, counting the earlier entries of the same
   * request. 0 means that the stream was never written. The field is not stored.
   */
  readonly expectedVersion?: number | undefined;
}

/** An entry's place in an atomic append of two or more entries. The second of three entries has `[2, 3]`. */
export type Part = readonly [number: number, count: number];

/** The fields that the master assigns when it appends an entry. */
export interface EntryStamp {
  /** The entry's number in the log: 1, 2, 3 … without gaps (Kafka: offset). */
  readonly seq: number;
  /** The epoch of the master that appended it (Raft: term), 1 or more. */
  readonly epoch: number;
  /** The client's id or a generated one. It has 1–128 printable characters, and is unique in the log. */
  readonly id: string;
  /**
   * The master's time of the append, ISO 8601 in UTC. It repeats the previous entry's `ts` if that is up to
   * an hour later.
   */
  readonly ts: string;
  readonly part?: Part | undefined;
  /** The entry's number within its stream: 1, 2, 3 … It is absent if the entry has no stream. */
  readonly version?: number | undefined;
}

/** One entry of the log, as every reader on every node gets it. */
export interface Entry extends EntryStamp, EntryContent {}

/**
 * With `satisfies EveryField<Shape>`, an object literal that omits a field does not compile, even if the
 * field is optional.
 */
export type EveryField<Shape> = Readonly<Record<keyof Shape, unknown>>;

/**
 * Checks a value that a client has given. Returns the fault as a phrase that follows the field's name, or
 * null.
 */
type FieldRule = (value: unknown, entry: EveryField<NewEntry>) => string | null;

function text(fault: (value: string) => string | null): FieldRule {
  return (value) => (typeof value === 'string' ? fault(value) : 'must be a string');
}

/** Returns the rule for a whole number that is allowed only together with the field `needed`. */
function countWith(needed: keyof NewEntry): FieldRule {
  return (value, entry) => {
    if (!Number.isSafeInteger(value) || (value as number) < 0) return 'must be a whole number of 0 or more';
    return entry[needed] === undefined ? `needs ${needed}` : null;
  };
}

/** The rules for each field of a new entry, however it arrives. */
export const FIELD_RULES: Readonly<Record<keyof NewEntry, FieldRule>> = {
  id: text(idFault),
  stream: text(streamNameFault),
  type: text(idFault),
  headers: headersFault,
  expectedVersion: countWith('stream'),
  position: countWith('expectedVersion'),
  message: text(() => null),
};

export const NEW_ENTRY_FIELDS = Object.keys(FIELD_RULES) as readonly (keyof NewEntry)[];

/** Validates a client's object as a new entry, and returns the faults. Unknown members are ignored. */
export function fieldFaults(value: object): { readonly path: string; readonly message: string }[] {
  const entry = value as EveryField<NewEntry>;
  const faults = [];
  for (const path of NEW_ENTRY_FIELDS) {
    const given = entry[path];
    const message = given === undefined ? null : FIELD_RULES[path](given, entry);
    if (message !== null) faults.push({ path, message });
  }
  if (entry.message === undefined) faults.push({ path: 'message', message: 'must be given' });
  return faults;
}

/** Copies only the content fields. The argument is an entry, or an object that has passed `fieldFaults`. */
export function contentOf({ stream, type, headers, position, message }: EntryContent): EntryContent {
  return { stream, type, headers, position, message } satisfies EveryField<EntryContent>;
}

/** Builds a new entry from `fields` and `id`. Any other members of `fields` are left behind. */
export function newEntryOf(fields: Omit<NewEntry, 'id'>, id: string | null): NewEntry {
  const { stream, type, headers, expectedVersion, position, message } = fields;
  return { id, stream, type, headers, expectedVersion, position, message } satisfies EveryField<NewEntry>;
}

/**
 * Builds the entry, with its fields in the order of the stored line. `message` must stay last, because
 * shared/storage/disk/indexes/text-hash.ts relies on that.
 */
export function stampedEntry(stamp: EntryStamp, content: EntryContent): Entry {
  const { seq, epoch, id, ts, part, version } = stamp;
  const { stream, type, headers, position, message } = content;
  return { seq, epoch, id, ts, part, stream, version, type, headers, position, message } satisfies EveryField<Entry>;
}

/**
 * Whether `asked` repeats the append that stored `entry`. The headers may differ, because a retry brings a
 * new trace id.
 */
export function isSameEntry(entry: Entry, asked: NewEntry): boolean {
  return (['id', 'stream', 'type', 'position', 'message'] as const).every((name) => entry[name] === asked[name]);
}

/**
 * The header with which an erasure marks an erased entry. The client, which imports nothing from
 * here, has a copy.
 */
export const ERASED_HEADER = 'rlog-erased';

export function isErased({ headers }: Pick<EntryContent, 'headers'>): boolean {
  return headers?.[ERASED_HEADER] === 'true';
}

export function hasPosition({ position }: Pick<EntryContent, 'position'>): boolean {
  return position !== undefined;
}

/**
 * Returns the size limit of this entry's message in bytes, which is normally `bytesMax`. The message of a
 * position entry holds the consumer's filter, so its limit is at least `POSITION_BYTES_MAX`.
 */
export function messageBytesMaxOf(entry: EntryContent, bytesMax: number): number {
  return hasPosition(entry) ? Math.max(bytesMax, POSITION_BYTES_MAX) : bytesMax;
}

/**
 * Returns the length of the content's texts in UTF-16 units, from which callers derive a cheap upper bound of
 * its size.
 */
export function contentLength({ stream = '', type = '', headers, message }: EntryContent): number {
  let length = stream.length + type.length + message.length;
  for (const name in headers) length += name.length + (headers[name] as string).length + '"":"",'.length;
  return length;
}

/** Puts a range of seqs into words: `entries 5 to 9`, `entry 5`, or `no entry` if `first` is above `last`. */
export function keptEntries({ first, last }: { readonly first: number; readonly last: number }): string {
  if (first > last) return 'no entry';
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

/** Longest id that a client may choose, in characters (code points). */
export const ID_LENGTH_MAX = 128;

/** Length of a reign in hex digits: 64 random bits, so that no two reigns of a log are equal. */
export const REIGN_LENGTH = 16;

const GENERATED_ID = new RegExp(`^([0-9a-f]{${REIGN_LENGTH}})-([1-9][0-9]{0,15})$`);

/** Returns the id for an entry that was appended without one. */
export function generatedId(reign: string, seq: number): string {
  if (seq < 1_000) return `${reign}-${seq}`;
  // V8 caches the text of each converted number in its old generation, which only a full garbage collection
  // frees. Converting only the thousands avoids leaving one string there for every entry.
  return `${reign}-${Math.floor(seq / 1_000)}${THREE_DIGITS[seq % 1_000]}`;
}

const THREE_DIGITS = Array.from({ length: 1_000 }, (_, rest) => String(rest).padStart(3, '0'));

/** Whether `id` equals `generatedId(reign, seq)`. It compares digit by digit, and builds no string. */
export function isGeneratedId(id: string, reign: string, seq: number): boolean {
  let at = id.length - 1;
  for (let rest = seq; rest > 0; rest = Math.floor(rest / 10), at -= 1)
    if (at < 0 || id.charCodeAt(at) !== 0x30 + (rest % 10)) return false;
  return at === reign.length && id[at] === '-' && id.startsWith(reign);
}

/** Returns the reign and seq in a generated id, or null for an id of another form. */
export function parseGeneratedId(id: string): { readonly reign: string; readonly seq: number } | null {
  const match = id.length > REIGN_LENGTH && id[REIGN_LENGTH] === '-' ? GENERATED_ID.exec(id) : null;
  if (match?.[1] === undefined) return null;
  return { reign: match[1], seq: Number(match[2]) };
}

/**
 * Checks a client's id. Returns the fault as a phrase that follows the field's name, or null. An id is
 * *printable* if it has no control characters, line or paragraph separators, or lone surrogates.
 */
export function idFault(id: string): string | null {
  if (id.length === 0) return 'must not be empty';
  // A character has at most two UTF-16 units, so the rest of a huge id need not be counted.
  if (id.length > ID_LENGTH_MAX && [...id.slice(0, 2 * ID_LENGTH_MAX + 1)].length > ID_LENGTH_MAX)
    return `must have at most ${ID_LENGTH_MAX} characters`;
  if (/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(id)) return 'must be printable: no control characters';
  return null;
}
