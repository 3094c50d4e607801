/**
 * Decides from the ids of an append's entries whether the append is new. An id makes an append
 * idempotent: one id and one text are one entry with one seq, however often a client sends them (S5).
 * That holds for ever, or for as many entries as ID_RETENTION says: the store does not know older ids.
 *
 * The id of each entry is in one of these states:
 *
 *     new        no id, or an id that this log does not hold
 *     pending    the record is in the log and not durable; the store may not have it yet, so the
 *                core keeps it
 *     stored     the store knows the id; the record is read to compare the texts
 *     trimmed    the store knows the id, and the entry was given up: a hash of its text is compared
 *     reserved   the id has the form of this leadership's generated ids, but was not given yet: a
 *                later append will get it
 *
 * If all entries are new, the append is new. If all are known with the same texts, the append is a
 * repeat: it waits for these entries and appends nothing. If only some are known, nothing is
 * appended, because an append is done as a whole or not at all. If an id belongs to another text
 * or is reserved, the answer is a conflict; the other ids do not matter. Ids expire oldest first, so an
 * unknown line before a known one may have been appended too (`mayHaveExpired`).
 *
 * Records are read asynchronously, and the log may change meanwhile. So once the records are read,
 * their ids are looked up again. A large append is judged one slice per step; draft.ts says how long
 * the findings of earlier slices hold.
 *
 * An id in the generated form of a former leadership may be new: its entry may have been truncated when that
 * leadership ended, and the client sends it again.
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
 * Seq of the entry with this id among all entries that the store was given; null: none.
 * `unreadable`: the store cannot tell. For a generated id it is the seq that the id names, if the
 * id's reign wrote that entry. The entry itself may have another id.
 */
export type SeqOfId = (id: string) => number | null | 'unreadable';

/** Whether the entry with this id had this text; null: nothing was kept to tell by. */
export type HadText = (id: string, content: EntryContent) => boolean | null | 'unreadable';

/** The sources in which ids are looked up, synchronously. */
export interface KnownIds {
  readonly seqOfId: SeqOfId;
  readonly hadText: HadText;
  /** Seq of the first entry that is kept. */
  readonly firstSeq: number;
  /** The record with this id that is in the log and not durable yet; null: none. */
  pendingRecord(id: string): LogRecord | null;
  /** Index of the entry with this seq; null: the log has no such entry. */
  indexOf(seq: number): number | null;
  /** The random id of the epoch in which the next ids would be generated. */
  readonly reign: string;
}

/** What the ids of an append say about it. */
export type Verdict =
  | { readonly is: 'new' }
  /** More slices have to be judged. */
  | { readonly is: 'unfinished' }
  /** All entries are in the log; `first` and `last` by seq. */
  | { readonly is: 'repeat'; readonly first: KnownEntry; readonly last: KnownEntry; readonly versions?: StreamVersions }
  /**
   * All entries were appended before and trimmed since, so they are committed. `compared` is false if nothing
   * was kept to compare some of their texts with.
   */
  | {
      readonly is: 'trimmed';
      readonly first: KnownEntry;
      readonly last: KnownEntry;
      readonly compared: boolean;
    }
  /** Records at these indexes are needed to tell. */
  | { readonly is: 'unread'; readonly indexes: readonly number[] }
  /** The store cannot tell whether an id is known. */
  | { readonly is: 'unreadable' }
  | Clash;

/** The append is refused, and nothing is appended. Lines count its entries from 1. */
export type Clash =
  /** Ids of other texts, and reserved ids; `seq` of the first entry with another text. */
  | ({ readonly is: 'id-conflict' } & IdConflict)
  /** No text differs, but these ids are reserved. */
  | { readonly is: 'id-reserved'; readonly lines: readonly number[] }
  /** These ids are known with the same texts; the other ids are new. `seq` of the newest. */
  | { readonly is: 'ids-known'; readonly lines: readonly number[]; readonly seq: number };

type KnownEntry = Pick<Entry, 'seq' | 'id'>;

/** An entry that was trimmed, or cannot match. `isSame` null: nothing was kept to compare the text with. */
interface UnparsedEntry extends KnownEntry {
  readonly isSame: boolean | null;
  /** It was trimmed or erased. */
  readonly isRemoved: boolean;
  /** It was erased, and has the stream and type that were asked for. */
  readonly mayBeSame?: boolean;
}

type IdLocation =
  | { readonly at: 'trimmed'; readonly entry: UnparsedEntry }
  | { readonly at: 'new' | 'reserved' | 'unreadable' }
  | { readonly at: 'pending'; readonly record: LogRecord }
  | { readonly at: 'stored'; readonly index: number };

const NEW: IdLocation = { at: 'new' };
const decoder = new TextDecoder();

/** Bytes that JSON takes for one UTF-16 unit, at most. */
const UNIT_BYTES_MAX = 6;
/** Bytes of a record besides its message, at most. All members but the headers take less than 4 KiB. */
const OTHER_BYTES_MAX = HEADERS_BYTES_MAX + 4 * 1024;

/**
 * Judges the next slice of an append, and decides the append if that was its last. Changes only
 * `findings`, and not even those when the verdict is `unread` or `unreadable`.
 * @param read records of this log that were read for this append, by index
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
 * Whether lines of a partly known append may only look new, because their ids have expired.
 * @param knownLines ascending, from 1
 * @param idsFrom seq of the first entry whose id is known
 */
export function mayHaveExpired(entries: readonly NewEntry[], knownLines: readonly number[], idsFrom: number): boolean {
  if (idsFrom === 1) return false;
  const known = new Set(knownLines);
  return entries.slice(0, knownLines.at(-1)).some(({ id }, at) => id !== null && !known.has(at + 1));
}

/** Whether the entry has no id, or one that is certainly neither in the log nor reserved. */
export function isNew(entry: NewEntry, ids: KnownIds): boolean {
  return entry.id === null || locationOf(entry.id, entry, ids) === NEW;
}

function locationOf(id: string, content: EntryContent, ids: KnownIds): IdLocation {
  const record = ids.pendingRecord(id);
  if (record !== null) return { at: 'pending', record };
  const seq = ids.seqOfId(id);
  if (seq === 'unreadable') return { at: 'unreadable' };
  if (seq !== null && seq < ids.firstSeq) {
    const isSame = ids.hadText(id, content);
    return isSame === 'unreadable'
      ? { at: 'unreadable' }
      : { at: 'trimmed', entry: { seq, id, isSame, isRemoved: true } };
  }
  const index = seq === null ? null : ids.indexOf(seq);
  if (index !== null) return { at: 'stored', index };
  return parseGeneratedId(id)?.reign === ids.reign ? { at: 'reserved' } : NEW;
}

/** A whole `Entry` is the same as the one that was asked for. */
type Known = Entry | UnparsedEntry | 'new' | 'reserved';

function knownAt(location: IdLocation, asked: NewEntry, read: ReadonlyMap<number, LogRecord>): Known {
  if (location.at === 'trimmed') return location.entry;
  if (location.at === 'pending') return comparable(location.record, asked);
  const record = location.at === 'stored' ? read.get(location.index) : undefined;
  if (record !== undefined) return comparable(record, asked);
  return location.at === 'new' ? 'new' : 'reserved';
}

/** A record that is too long to match is not parsed: a short request can name gigabytes of them. */
function comparable({ seq, id, stream, bytes }: LogRecord, asked: NewEntry): Entry | UnparsedEntry {
  const bytesMax = UNIT_BYTES_MAX * asked.message.length + OTHER_BYTES_MAX;
  const entry = bytes.length > bytesMax ? null : entryWithoutHeadersOf(bytes);
  if (entry !== null && isSameEntry(entry, asked)) return entry;
  const isRemoved = id === asked.id && scanHeader(bytes, 0, ERASED_HEADER) === 'true';
  const mayBeSame = isRemoved && stream === asked.stream && typeOf(bytes) === asked.type;
  return { seq, id: id ?? '', isSame: false, isRemoved, mayBeSame };
}

/** Of a record with headers. The type precedes them, so a long mask is not parsed. */
function typeOf(bytes: Uint8Array): string | undefined {
  return (JSON.parse(`${decoder.decode(bytes.subarray(0, headersSpan(bytes)?.start))}}`) as Entry).type;
}

/** The results of comparing the first `count` entries of an append with the log. */
export class Findings {
  count = 0;
  private readonly sameLines: number[] = [];
  private readonly clashLines: number[] = [];
  /** Seq of the first entry that has an id of the append and another text; null: none. */
  private conflictSeq: number | null = null;
  /** As `IdConflict.removed`. */
  private hasRemoved = false;
  /** Clashing lines that may repeat an erased entry. */
  private erasedCount = 0;
  /** The oldest and the newest of the entries that are repeated, or may be; null: none is. */
  private ends: { first: KnownEntry; last: KnownEntry } | null = null;
  /** No trimmed entry lacked a hash of its text. */
  private isCompared = true;
  /** The highest version of each stream among the repeated entries; 0: all of those were trimmed. */
  private versions: Map<string, number> | null = null;

  /** Are all entries so far new? */
  get areNew(): boolean {
    return this.ends === null && this.clashLines.length === 0;
  }

  add(asked: NewEntry, known: Known): void {
    this.count += 1;
    if (known === 'new') return;
    if (known !== 'reserved' && (!('isSame' in known) || known.isSame !== false)) return this.addRepeat(known, asked);
    this.clashLines.push(this.count);
    if (known === 'reserved' || known.id !== asked.id) return;
    this.conflictSeq ??= known.seq;
    this.hasRemoved ||= known.isRemoved;
    if (known.mayBeSame !== true) return;
    this.erasedCount += 1;
    this.extendEnds(known);
  }

  /** @param firstSeq of the first entry that is kept */
  verdict(firstSeq: number): Verdict {
    const { ends, clashLines, sameLines, conflictSeq } = this;
    if (conflictSeq !== null) {
      const isRetry = ends !== null && sameLines.length + this.erasedCount === this.count;
      const erased = isRetry && { erased: { first: ends.first.seq, last: ends.last.seq } };
      const removed = this.hasRemoved && { removed: this.hasRemoved };
      return { is: 'id-conflict', lines: clashLines, seq: conflictSeq, ...removed, ...erased };
    }
    if (clashLines.length > 0) return { is: 'id-reserved', lines: clashLines };
    if (ends === null) return { is: 'new' };
    if (sameLines.length < this.count) return { is: 'ids-known', lines: sameLines, seq: ends.last.seq };
    // Those that are kept may not be committed yet.
    if (ends.last.seq >= firstSeq) return { is: 'repeat', ...ends, ...this.knownVersions };
    return { is: 'trimmed', ...ends, compared: this.isCompared };
  }

  /** All of them or none: a stream that is missing would look unwritten. */
  private get knownVersions(): { readonly versions?: StreamVersions } {
    const { versions } = this;
    return versions === null || [...versions.values()].includes(0) ? {} : { versions };
  }

  private addRepeat(entry: Entry | UnparsedEntry, { stream }: NewEntry): void {
    if (stream !== undefined) {
      const version = 'isSame' in entry ? 0 : (entry.version ?? 0);
      this.versions ??= new Map();
      this.versions.set(stream, Math.max(version, this.versions.get(stream) ?? 0));
    }
    this.sameLines.push(this.count);
    if ('isSame' in entry && entry.isSame === null) this.isCompared = false;
    this.extendEnds(entry);
  }

  private extendEnds(entry: KnownEntry): void {
    this.ends ??= { first: entry, last: entry };
    if (entry.seq < this.ends.first.seq) this.ends.first = entry;
    if (entry.seq > this.ends.last.seq) this.ends.last = entry;
  }
}
