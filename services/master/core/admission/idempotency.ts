/**
 * Decides from the ids of its entries whether an append is new, a retry, or a conflict.
 *
 * An id makes an append idempotent: however often a client sends the same id with the same content, the log
 * gets one entry with one seq (rule S5 in packages/simulator/checks/README.md). This holds for ever, unless
 * ID_RETENTION lets the store forget old ids.
 *
 * Each entry of the append is in one of these states:
 *
 *     new        The entry has no id, or the log does not hold the id.
 *     pending    The record is not durable yet. The core keeps it, because the store may not have it.
 *     stored     The store knows the id. The record is loaded to compare the contents.
 *     trimmed    The store knows the id, but the entry is gone. A hash of the content is compared.
 *     reserved   The id has the form of the ids that this leadership generates, and a later entry may get it.
 *
 * An append is done as a whole or not at all, so the states combine as follows:
 *
 * - If an id is reserved or belongs to other content, the append is rejected, whatever the other ids are.
 * - If all entries are new, the append is new.
 * - If all entries are known, the append is a *repeat*. It appends nothing, and waits for the existing
 *   entries.
 * - If only some entries are known, the append is rejected.
 *
 * An id that a former leadership generated is not reserved. Its entry may have been truncated when that
 * leadership ended, and the client may be sending it again.
 *
 * The log may change while records are loaded, so the ids are looked up again afterwards. A large append is
 * judged one slice per step, and draft.ts decides whether the findings of earlier slices still hold.
 */
import {
  type Entry,
  type EntryContent,
  ERASED_HEADER,
  isSameEntry,
  type NewEntry,
  parseGeneratedId,
} from '#protocol/entry';
import { headersSpan, scanHeader } from '#protocol/line/scanner';
import { entryWithoutHeadersOf, type LogRecord } from '#protocol/record';
import { HEADERS_BYTES_MAX } from '#protocol/stream';
import type { IdConflict, StreamVersions } from '../append';
import { sliceEnd } from './slices';

/**
 * Returns the seq of the entry with this id among all entries that were passed to the store. Returns null if
 * there is none, and `unreadable` if the store cannot tell.
 *
 * An id in the generated form contains a reign and a seq. The lookup returns that seq if the entry there was
 * written in that reign, and does not read the entry. The caller must therefore compare the ids: a client may
 * have chosen a different id for that entry.
 */
export type SeqOfId = (id: string) => number | null | 'unreadable';

/**
 * Returns whether the trimmed entry with this id had this content, or null if no hash was kept to compare
 * with.
 */
export type HadText = (id: string, content: EntryContent) => boolean | null | 'unreadable';

/** The sources in which ids are looked up, synchronously. */
export interface KnownIds {
  readonly seqOfId: SeqOfId;
  readonly hadText: HadText;
  /** The seq of the first entry that has not been trimmed. */
  readonly firstSeq: number;
  /** Returns the record with this id if it is in the log but not durable yet, and null otherwise. */
  pendingRecord(id: string): LogRecord | null;
  /** Returns the index of the entry with this seq, or null if the log has no such entry. */
  indexOf(seq: number): number | null;
  /** The random id of the epoch in which the next ids would be generated. */
  readonly reign: string;
}

/** The result of looking up the ids of an append. */
export type Verdict =
  | { readonly is: 'new' }
  /** More slices have to be judged. */
  | { readonly is: 'unfinished' }
  /** All entries are known. `first` has the lowest seq, and `last` the highest. */
  | { readonly is: 'repeat'; readonly first: KnownEntry; readonly last: KnownEntry; readonly versions?: StreamVersions }
  /**
   * All entries were appended and have since been trimmed, so they are committed. `compared` is false if some
   * of them had no hash to compare the content with.
   */
  | {
      readonly is: 'trimmed';
      readonly first: KnownEntry;
      readonly last: KnownEntry;
      readonly compared: boolean;
    }
  /** The records at these indexes must be loaded before the append can be judged. */
  | { readonly is: 'unread'; readonly indexes: readonly number[] }
  /** The store cannot tell whether an id is known. */
  | { readonly is: 'unreadable' }
  | Clash;

/** A verdict that rejects the append. `lines` holds the numbers of the affected entries, counted from 1. */
export type Clash =
  /**
   * Some ids belong to other content, and `seq` is the first entry that conflicts. If other ids are reserved,
   * their lines are listed too.
   */
  | ({ readonly is: 'id-conflict' } & IdConflict)
  /** No id belongs to other content, but these ids are reserved. */
  | { readonly is: 'id-reserved'; readonly lines: readonly number[] }
  /**
   * These entries are known with the same content, and the others are new. `seq` is the highest known seq.
   */
  | { readonly is: 'ids-known'; readonly lines: readonly number[]; readonly seq: number };

type KnownEntry = Pick<Entry, 'seq' | 'id'>;

/**
 * An entry of the log that is not available as an `Entry`, because it was trimmed or does not match the
 * request.
 */
interface UnparsedEntry extends KnownEntry {
  /** Whether the entry matches the request, or null if it was trimmed and no hash was kept. */
  readonly isSame: boolean | null;
  /** The entry was trimmed, or an erasure has replaced its message. */
  readonly isRemoved: boolean;
  /** The entry was erased, so its message cannot be compared, but its stream and type match the request. */
  readonly mayBeSame?: boolean;
}

type IdLocation =
  | { readonly at: 'trimmed'; readonly entry: UnparsedEntry }
  | { readonly at: 'new' | 'reserved' | 'unreadable' }
  | { readonly at: 'pending'; readonly record: LogRecord }
  | { readonly at: 'stored'; readonly index: number };

const NEW: IdLocation = { at: 'new' };
const decoder = new TextDecoder();

/** The maximum number of bytes that JSON needs for one UTF-16 code unit. */
const CODE_UNIT_BYTES_MAX = 6;
/** The maximum size of a record without its message. All fields except the headers take less than 4 KiB. */
const OTHER_BYTES_MAX = HEADERS_BYTES_MAX + 4 * 1024;

/**
 * Judges the next slice of an append. After the last slice, it returns the verdict on the whole append.
 *
 * It changes only `findings`. They stay unchanged if the verdict is `unread` or `unreadable`, so the next
 * call judges the same slice again.
 * @param read The records that have been loaded for this append, by index.
 */
export function judge(
  entries: readonly NewEntry[],
  ids: KnownIds,
  read: ReadonlyMap<number, LogRecord>,
  findings: Findings = new Findings(),
): Verdict {
  const slice = entries.slice(findings.count, sliceEnd(entries, findings.count));
  const locations = slice.map((entry) => (entry.id === null ? NEW : locationOf(entry.id, entry, ids)));
  if (locations.some(({ at }) => at === 'unreadable')) return { is: 'unreadable' };
  const indexes: number[] = [];
  for (const location of locations)
    if (location.at === 'stored' && !read.has(location.index)) indexes.push(location.index);
  if (indexes.length > 0) return { is: 'unread', indexes };
  for (const [at, asked] of slice.entries()) findings.add(asked, knownAt(locations[at] as IdLocation, asked, read));
  return findings.count < entries.length ? { is: 'unfinished' } : findings.verdict(ids.firstSeq);
}

/**
 * Returns whether lines of a partly known append may only look new, because their ids have expired. Ids
 * expire oldest first, so an unknown line before a known one may have been appended too.
 * @param knownLines The numbers of the known lines, ascending and counted from 1.
 * @param idsFrom The seq of the oldest entry whose id has not expired.
 */
export function mayHaveExpired(entries: readonly NewEntry[], knownLines: readonly number[], idsFrom: number): boolean {
  if (idsFrom === 1) return false;
  const known = new Set(knownLines);
  return entries.slice(0, knownLines.at(-1)).some(({ id }, at) => id !== null && !known.has(at + 1));
}

/** Returns whether the entry has no id, or an id that is certainly neither in the log nor reserved. */
export function isNew(entry: NewEntry, ids: KnownIds): boolean {
  return entry.id === null || locationOf(entry.id, entry, ids) === NEW;
}

/** Looks an id up among the entries that are not durable yet, and then in the store. */
function locationOf(id: string, content: EntryContent, ids: KnownIds): IdLocation {
  const record = ids.pendingRecord(id);
  if (record !== null) return { at: 'pending', record };
  const seq = ids.seqOfId(id);
  if (seq === 'unreadable') return { at: 'unreadable' };
  if (seq !== null && seq < ids.firstSeq) {
    const isSame = ids.hadText(id, content);
    if (isSame === 'unreadable') return { at: 'unreadable' };
    // A generated id never has a hash. Any other id has lost its hash to an erasure, and conflicts like the
    // id of a blank. Otherwise a new message with that id would be acknowledged without being stored.
    const isGenerated = parseGeneratedId(id)?.seq === seq;
    return { at: 'trimmed', entry: { seq, id, isSame: isSame ?? (isGenerated ? null : false), isRemoved: true } };
  }
  const index = seq === null ? null : ids.indexOf(seq);
  if (index !== null) return { at: 'stored', index };
  return parseGeneratedId(id)?.reign === ids.reign ? { at: 'reserved' } : NEW;
}

/**
 * The result for one entry of the append. A complete `Entry` means that the log's entry matches the request.
 */
type Known = Entry | UnparsedEntry | 'new' | 'reserved';

function isUnparsed(entry: Entry | UnparsedEntry): entry is UnparsedEntry {
  return 'isSame' in entry;
}

function knownAt(location: IdLocation, asked: NewEntry, read: ReadonlyMap<number, LogRecord>): Known {
  if (location.at === 'trimmed') return location.entry;
  if (location.at === 'pending') return compareRecord(location.record, asked);
  const record = location.at === 'stored' ? read.get(location.index) : undefined;
  if (record !== undefined) return compareRecord(record, asked);
  return location.at === 'new' ? 'new' : 'reserved';
}

/**
 * Compares a record with the requested entry, apart from the headers. Returns the parsed `Entry` only if they
 * match.
 */
function compareRecord({ seq, id, stream, bytes }: LogRecord, asked: NewEntry): Entry | UnparsedEntry {
  // A record that is too long to match is not parsed. Otherwise a small request with the ids of many large
  // entries could make the master parse gigabytes.
  const bytesMax = CODE_UNIT_BYTES_MAX * asked.message.length + OTHER_BYTES_MAX;
  const entry = bytes.length > bytesMax ? null : entryWithoutHeadersOf(bytes);
  if (entry !== null && isSameEntry(entry, asked)) return entry;
  const isRemoved = id === asked.id && scanHeader(bytes, 0, ERASED_HEADER) === 'true';
  const mayBeSame = isRemoved && stream === asked.stream && typeOf(bytes) === asked.type;
  return { seq, id: id ?? '', isSame: false, isRemoved, mayBeSame };
}

/**
 * Returns the type of a record that has headers. Only the bytes before the headers are parsed: they include
 * the type, but not the possibly long text that has replaced an erased message.
 */
function typeOf(bytes: Uint8Array): string | undefined {
  return (JSON.parse(`${decoder.decode(bytes.subarray(0, headersSpan(bytes)?.start))}}`) as Entry).type;
}

/** The results of comparing the first `count` entries of an append with the log. */
export class Findings {
  count = 0;
  /** The lines that repeat an entry of the log. */
  private readonly sameLines: number[] = [];
  /** The lines whose ids are reserved or belong to other content. */
  private readonly clashLines: number[] = [];
  /** The seq of the first entry that has an id of the append but other content, or null if there is none. */
  private conflictSeq: number | null = null;
  /** One of the conflicting entries was erased or trimmed. */
  private hasRemoved = false;
  /** The number of conflicting lines that may be retries of erased entries. */
  private erasedCount = 0;
  /** The oldest and the newest entry that the append repeats or may repeat, or null if there is none. */
  private repeated: { first: KnownEntry; last: KnownEntry } | null = null;
  /** False if a trimmed entry had no hash to compare the content with. */
  private isCompared = true;
  /**
   * The highest version of each stream among the repeated entries. A version is 0, which means unknown, if
   * all repeated entries of that stream were trimmed.
   */
  private versions: Map<string, number> | null = null;

  /** Whether all entries so far are new. */
  get areNew(): boolean {
    return this.repeated === null && this.clashLines.length === 0;
  }

  add(asked: NewEntry, known: Known): void {
    this.count += 1;
    if (known === 'new') return;
    // A parsed entry matches the request. A trimmed entry that cannot be compared counts as a repeat too.
    if (known !== 'reserved' && (!isUnparsed(known) || known.isSame !== false)) return this.addRepeat(known, asked);
    this.clashLines.push(this.count);
    // A generated id can name the seq of an entry that has a different id. Such an id counts as reserved.
    if (known === 'reserved' || known.id !== asked.id) return;
    this.conflictSeq ??= known.seq;
    this.hasRemoved ||= known.isRemoved;
    if (known.mayBeSame !== true) return;
    this.erasedCount += 1;
    this.extendRepeated(known);
  }

  /**
   * Returns the verdict on the whole append. `firstSeq` is the seq of the first entry that has not been
   * trimmed.
   */
  verdict(firstSeq: number): Verdict {
    const { repeated, clashLines, sameLines, conflictSeq } = this;
    if (conflictSeq !== null) {
      const isRetry = repeated !== null && sameLines.length + this.erasedCount === this.count;
      const erased = isRetry && { erased: { first: repeated.first.seq, last: repeated.last.seq } };
      const removed = this.hasRemoved && { removed: true as const };
      return { is: 'id-conflict', lines: clashLines, seq: conflictSeq, ...removed, ...erased };
    }
    if (clashLines.length > 0) return { is: 'id-reserved', lines: clashLines };
    if (repeated === null) return { is: 'new' };
    if (sameLines.length < this.count) return { is: 'ids-known', lines: sameLines, seq: repeated.last.seq };
    // Entries that have not been trimmed may not be committed yet, so the client has to wait for them.
    if (repeated.last.seq >= firstSeq) return { is: 'repeat', ...repeated, ...this.knownVersions };
    return { is: 'trimmed', ...repeated, compared: this.isCompared };
  }

  /**
   * The versions of all streams, or no versions if one is unknown. An omitted stream would look as if it was
   * not written.
   */
  private get knownVersions(): { readonly versions?: StreamVersions } {
    const { versions } = this;
    return versions === null || [...versions.values()].includes(0) ? {} : { versions };
  }

  private addRepeat(entry: Entry | UnparsedEntry, { stream }: NewEntry): void {
    if (stream !== undefined) {
      const version = isUnparsed(entry) ? 0 : (entry.version ?? 0);
      this.versions ??= new Map();
      this.versions.set(stream, Math.max(version, this.versions.get(stream) ?? 0));
    }
    this.sameLines.push(this.count);
    if (isUnparsed(entry) && entry.isSame === null) this.isCompared = false;
    this.extendRepeated(entry);
  }

  private extendRepeated(entry: KnownEntry): void {
    this.repeated ??= { first: entry, last: entry };
    if (entry.seq < this.repeated.first.seq) this.repeated.first = entry;
    if (entry.seq > this.repeated.last.seq) this.repeated.last = entry;
  }
}
