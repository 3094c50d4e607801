/**
 * Defines which entries an erasure selects, and what becomes of them.
 *
 * An `erase` control record (record.ts) names a selection. Once a node's saved commit index covers that
 * record, the node replaces each selected entry of its own copy by a *blank*. Until every node has done so,
 * two copies of a committed entry may differ in this one way.
 *
 * The running checksum starts again at each erase record, because a checksum over the original entries would
 * give a short secret away. From the newest erase record on, all nodes thus have equal checksums at once.
 * Before it, a checksum is *private*: it verifies its node's records, and must not be compared with
 * another's.
 *
 * A selection consists of things that a blank keeps. So it can be applied again and in any order, and holds
 * nothing that would have to be erased itself.
 */
import { isBookkeeping } from './bookkeeping';
import { type Entry, type EntryContent, ERASED_HEADER, isErased, stampedEntry } from './entry';
import type { OutlineView } from './log/outline';
import { partitionPoint } from './partition-point';
import { type EraseControl, entryOf, entryRecord, type LogRecord } from './record';
import { WRITER_HEADER, writerOf } from './writer';

/** The most bytes of an erase record's JSON. A longer selection takes several records. */
export const ERASE_RECORD_BYTES_MAX = 64 * 1024;

/** The header and the message of a *notice*, the event that tells read models of a stream's erasure. */
export const NOTICE_HEADER = 'rlog-erasure-notice';
export const NOTICE_MESSAGE = '{}';

type Content = Pick<EntryContent, 'message' | 'headers'>;

/** An entry with any further content is no notice, so the header cannot keep data from being erased. */
export function isNotice(entry: Content): boolean {
  return entry.message === NOTICE_MESSAGE && entry.headers?.[NOTICE_HEADER] === 'true' && hasOnly(NOTICE_HEADER, entry);
}

export function isBlank(entry: Content): boolean {
  return entry.message === '' && isErased(entry) && hasOnly(ERASED_HEADER, entry);
}

function hasOnly(header: string, { headers = {} }: Content): boolean {
  return Object.keys(headers).every((name) => name === header || name === WRITER_HEADER);
}

/**
 * Returns the entry with its message and headers replaced, by default with those of a blank. It keeps the
 * name of the grant that has appended it.
 */
export function erasedEntry(entry: Entry, { message, headers }: Content = { message: '' }): Entry {
  const writer = writerOf(entry);
  const marked = { ...headers, ...(writer !== undefined && { [WRITER_HEADER]: writer }), [ERASED_HEADER]: 'true' };
  return stampedEntry(entry, { stream: entry.stream, type: entry.type, message, headers: marked });
}

/** Whether an erasure that selects this entry has to change it. */
export function isErasable(entry: Content & Pick<EntryContent, 'position' | 'type'>): boolean {
  return !isBookkeeping(entry) && !isNotice(entry) && !isBlank(entry);
}

export interface ErasureRecord {
  readonly index: number;
  readonly control: EraseControl;
}

/**
 * Returns the erase record at `index`. If a store has dropped the record, its selection is lost. The result
 * then selects every entry up to the record's upper seq, all of which were dropped before it.
 * @param record is undefined if the record was dropped
 */
export function erasureAt(outline: OutlineView, index: number, record: LogRecord | undefined): ErasureRecord {
  if (record?.control?.control === 'erase') return { index, control: record.control };
  const [{ control }] = outline.factsUpTo(index, index - 1).controls as [ErasureRecord];
  const { upTo } = control;
  return { index, control: { control: 'erase', upTo, seqs: [[1, upTo]] } };
}

/** The entries that any of some erase records selects. */
export class ErasureSelection {
  /** The highest selected seq of each stream, and of the streams with each prefix. */
  private readonly streams = new Map<string, number>();
  private readonly prefixes = new Map<string, number>();
  private readonly prefixLengths: readonly number[];
  /** The selected ranges of seqs. They ascend, and do not overlap. */
  readonly ranges: readonly (readonly [from: number, to: number])[];
  /** The highest seq that is selected by a stream or a prefix, or 0 if there are none of those. */
  readonly namedUpTo: number = 0;

  constructor(erasures: readonly EraseControl[]) {
    const given: [number, number][] = [];
    for (const { upTo, streams = [], prefixes = [], seqs = [] } of erasures) {
      for (const name of streams) this.streams.set(name, Math.max(upTo, this.streams.get(name) ?? 0));
      for (const name of prefixes) this.prefixes.set(name, Math.max(upTo, this.prefixes.get(name) ?? 0));
      for (const [from, to] of seqs) if (from <= upTo) given.push([from, Math.min(to, upTo)]);
      if (streams.length + prefixes.length > 0) this.namedUpTo = Math.max(this.namedUpTo, upTo);
    }
    this.prefixLengths = [...new Set([...this.prefixes.keys()].map(({ length }) => length))];
    const ranges: [number, number][] = [];
    for (const range of given.sort(([a], [b]) => a - b)) {
      const last = ranges.at(-1);
      if (last !== undefined && range[0] <= last[1] + 1) last[1] = Math.max(last[1], range[1]);
      else ranges.push(range);
    }
    this.ranges = ranges;
  }

  /** Each stream that is selected by its name begins with one of these. */
  get beginnings(): readonly string[] {
    return [...this.streams.keys(), ...this.prefixes.keys()];
  }

  /** Whether the selection names this entry. It is changed only if it `isErasable` too. */
  names({ seq, stream }: Pick<Entry, 'seq' | 'stream'>): boolean {
    if (this.hasSeq(seq)) return true;
    if (stream === undefined || seq > this.namedUpTo) return false;
    const isUnder = (length: number): boolean => seq <= (this.prefixes.get(stream.slice(0, length)) ?? 0);
    return seq <= (this.streams.get(stream) ?? 0) || this.prefixLengths.some(isUnder);
  }

  /** Whether the selection may name the entry with this seq, whose stream is not known. */
  mayName(seq: number): boolean {
    return seq <= this.namedUpTo || this.hasSeq(seq);
  }

  /**
   * Whether it may name any entry up to this seq.
   * @param hasEntry returns whether a stream may have such an entry
   */
  mayNameUpTo(seq: number, hasEntry: (stream: string) => boolean): boolean {
    const [[firstSeq] = [Number.POSITIVE_INFINITY]] = this.ranges;
    return seq > 0 && (firstSeq <= seq || this.prefixes.size > 0 || this.streams.keys().some(hasEntry));
  }

  /** Whether the record is an entry that has yet to become blank. */
  changes(record: LogRecord): boolean {
    return record.control === null && this.names(record) && isErasable(entryOf(record.bytes));
  }

  /** Returns the blank that replaces a record, or null if the record stays as it is. */
  blankOf({ index, bytes }: Pick<LogRecord, 'index' | 'bytes'>): LogRecord | null {
    const entry = entryOf(bytes);
    const isTarget = !('control' in entry) && this.names(entry) && isErasable(entry);
    return isTarget ? entryRecord(index, erasedEntry(entry)) : null;
  }

  private hasSeq(seq: number): boolean {
    const { ranges } = this;
    const range = ranges[partitionPoint(0, ranges.length, (at) => (ranges[at] as [number, number])[1] < seq)];
    return range !== undefined && range[0] <= seq;
  }
}
