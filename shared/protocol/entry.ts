/**
 * Defines the entry, which is what clients see of the log, and the ids that make an append idempotent. This
 * is the one place that lists an entry's fields: the adapters, the core and the stores pass entries by
 * reference, and use the functions below.
 *
 * An append without an id gets a generated one, `<reign>-<seq>`, which needs no index because it
 * says where to look. The reign is random, so no client can have used the id before. A client's id
 * of this form that names a seq which its reign has not given yet is refused (`parseGeneratedId`
 * tells); otherwise a later append could be given an id that is taken.
 */

import { headersFault, POSITION_BYTES_MAX, streamNameFault } from './stream';

/** What a client gives an entry, besides its id. Everything but `message` needs format 3. */
export interface EntryContent {
  readonly stream?: string | undefined;
  /** The kind of event; 1–128 printable characters. */
  readonly type?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The last seq that the consumer named by `stream` has processed. */
  readonly position?: number | undefined;
  /** The client's text: any string, also the empty one. */
  readonly message: string;
}

/** An entry that a client wants to append. */
export interface NewEntry extends EntryContent {
  /** The client's id; null: the master makes one. */
  readonly id: string | null;
  /** Append only if `stream` has this version, counting earlier lines; 0: never written. Not stored. */
  readonly expectedVersion?: number | undefined;
}

/** The position of an entry in a unit, which is an atomic append of two or more entries. Counts from 1. */
export type Part = readonly [number: number, count: number];

/** What the master gives an entry. */
export interface EntryStamp {
  /** 1, 2, 3 … without gaps (Kafka: offset). */
  readonly seq: number;
  /** The epoch of the master that appended it (Raft: term), 1 or more. */
  readonly epoch: number;
  /** 1–128 printable characters; unique in the log. */
  readonly id: string;
  /** The master's time of the append, ISO 8601 in UTC. */
  readonly ts: string;
  readonly part?: Part | undefined;
  /** 1, 2, 3 … within the entry's stream. */
  readonly version?: number | undefined;
}

/** One entry of the log, as every reader on every node gets it. */
export interface Entry extends EntryStamp, EntryContent {}

/** For `satisfies`: an object literal that omits a field, even an optional one, does not compile. */
export type EveryField<Shape> = Readonly<Record<keyof Shape, unknown>>;

/** What is wrong with a value that a client has given, to follow the field's name; null: nothing. */
type FieldRule = (value: unknown, entry: EveryField<NewEntry>) => string | null;

function text(fault: (value: string) => string | null): FieldRule {
  return (value) => (typeof value === 'string' ? fault(value) : 'must be a string');
}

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

/** The fields of a new entry that are wrong in a client's object. Other members are not looked at. */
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

/** The content alone, of an entry or of an object without `fieldFaults`. */
export function contentOf({ stream, type, headers, position, message }: EntryContent): EntryContent {
  return { stream, type, headers, position, message } satisfies EveryField<EntryContent>;
}

/** A new entry with these fields and no other members of `fields`. */
export function newEntryOf(fields: Omit<NewEntry, 'id'>, id: string | null): NewEntry {
  const { stream, type, headers, expectedVersion, position, message } = fields;
  return { id, stream, type, headers, expectedVersion, position, message } satisfies EveryField<NewEntry>;
}

/** The entry with its fields in the order of the stored line. `message` must stay last (text-hash.ts). */
export function stampedEntry(stamp: EntryStamp, content: EntryContent): Entry {
  const { seq, epoch, id, ts, part, version } = stamp;
  const { stream, type, headers, position, message } = content;
  return { seq, epoch, id, ts, part, stream, version, type, headers, position, message } satisfies EveryField<Entry>;
}

/** Whether `asked` repeats the append that stored `entry`. Headers may differ: a retry brings a new trace id. */
export function isSameEntry(entry: Entry, asked: NewEntry): boolean {
  return (['id', 'stream', 'type', 'position', 'message'] as const).every((name) => entry[name] === asked[name]);
}

/** Whether a log of format 2 can hold the content. */
export function isPlainContent({ stream, type, headers, position }: EntryContent): boolean {
  return stream === undefined && type === undefined && headers === undefined && position === undefined;
}

/** The mark of `rlog restore --erase`. The client, which imports nothing from here, has a copy. */
export const ERASED_HEADER = 'rlog-erased';

export function isErased({ headers }: Pick<EntryContent, 'headers'>): boolean {
  return headers?.[ERASED_HEADER] === 'true';
}

export function hasPosition({ position }: Pick<EntryContent, 'position'>): boolean {
  return position !== undefined;
}

/** The limit of this entry's message in bytes, where that of a user's is `bytesMax`. */
export function messageBytesMaxOf(entry: EntryContent, bytesMax: number): number {
  return hasPosition(entry) ? Math.max(bytesMax, POSITION_BYTES_MAX) : bytesMax;
}

/** UTF-16 units of the content's texts, for cheap upper bounds of its size. */
export function contentLength({ stream = '', type = '', headers, message }: EntryContent): number {
  let length = stream.length + type.length + message.length;
  for (const name in headers) length += name.length + (headers[name] as string).length + '"":"",'.length;
  return length;
}

/** Names the entries that a log keeps: `entries 5 to 9`, `entry 5`; `no entry` where `first` is above `last`. */
export function keptEntries({ first, last }: { readonly first: number; readonly last: number }): string {
  if (first > last) return 'no entry';
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

/** Longest id that a client may choose, in characters (code points). */
export const ID_LENGTH_MAX = 128;

/** Length of a reign in hex digits: 64 random bits, so that no two reigns of a log are equal. */
export const REIGN_LENGTH = 16;

const GENERATED_ID = new RegExp(`^([0-9a-f]{${REIGN_LENGTH}})-([1-9][0-9]{0,15})$`);

/** The id of an append without one. */
export function generatedId(reign: string, seq: number): string {
  if (seq < 1_000) return `${reign}-${seq}`;
  // V8 caches each number's text in its old generation, so the text of every seq would end up there.
  return `${reign}-${Math.floor(seq / 1_000)}${THREE_DIGITS[seq % 1_000]}`;
}

const THREE_DIGITS = Array.from({ length: 1_000 }, (_, rest) => String(rest).padStart(3, '0'));

/** Whether `id` equals `generatedId(reign, seq)`, without building that. */
export function isGeneratedId(id: string, reign: string, seq: number): boolean {
  let at = id.length - 1;
  for (let rest = seq; rest > 0; rest = Math.floor(rest / 10), at -= 1)
    if (at < 0 || id.charCodeAt(at) !== 0x30 + (rest % 10)) return false;
  return at === reign.length && id[at] === '-' && id.startsWith(reign);
}

/** The reign and seq in a generated id; null for an id of another form. */
export function parseGeneratedId(id: string): { readonly reign: string; readonly seq: number } | null {
  const match = id.length > REIGN_LENGTH && id[REIGN_LENGTH] === '-' ? GENERATED_ID.exec(id) : null;
  if (match?.[1] === undefined) return null;
  return { reign: match[1], seq: Number(match[2]) };
}

/**
 * Checks a client's id. Returns the fault, to follow the name of the field, or null. Printable
 * means: no control characters, no lone surrogates.
 */
export function idFault(id: string): string | null {
  if (id.length === 0) return 'must not be empty';
  // A character has at most two UTF-16 units, so the rest of a huge id need not be counted.
  if (id.length > ID_LENGTH_MAX && [...id.slice(0, 2 * ID_LENGTH_MAX + 1)].length > ID_LENGTH_MAX)
    return `must have at most ${ID_LENGTH_MAX} characters`;
  if (/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(id)) return 'must be printable: no control characters';
  return null;
}
