/**
 * Erases entries while a restore copies them from a backup into a new log. The operator selects entries by
 * stream (`--erase-stream`), or in a *list* with one line for each entry (`--erase`). A selected entry is
 * *blanked*, which leaves an empty message, or gets a *mask*: a replacement message and headers from its
 * line.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { type EntryContent, isErased } from '#protocol/entry';
import { erasedEntry } from '#protocol/erasure';
import { entryOf, entryRecord, type LogRecord } from '#protocol/record';
import { headersFault } from '#protocol/stream';
import { WRITER_HEADER } from '#protocol/writer';
import { RestoreRefused } from './filling';

/** One line of the list, with the message and headers that replace those of its entry. */
export interface Replacement extends Pick<EntryContent, 'message' | 'headers'> {
  /** The line number in the list. Errors quote only this number, because the line may hold a secret. */
  readonly line: number;
  /**
   * The id that the entry must have. The check keeps a wrong seq or a wrong backup from erasing another
   * entry.
   */
  readonly id: string;
}

/** Counts of the selected entries, by their outcome. */
export interface Erased {
  readonly replaced: number;
  /** The replaced entries whose mask repeats their original message. */
  readonly sameMessage: number;
  /**
   * The replaced entries that an earlier erasure had blanked, and to which a mask has given a message again.
   */
  readonly unblanked: number;
  /** The entries before the first restored entry. */
  readonly trimmed: number;
  /** The entries after the last restored entry. */
  readonly beyond: number;
}

const BLANK = { message: '', headers: undefined };

export class Erasure {
  /** The seqs of the entries that are selected by their stream, and are not in the list. */
  private readonly unlisted: number[] = [];
  /** The number of entries of the selected streams that precede the backup's first entry. */
  private dropped = 0;
  private readonly sameMessage: number[] = [];
  private readonly unblanked: number[] = [];
  /** The selected streams of which no entry has been seen yet. */
  private readonly unmatched: Set<string>;
  /**
   * The listed seqs that are still to come, in descending order. Comparing with the last element avoids a
   * lookup in `listed` for every entry, which would miss the CPU's cache.
   */
  private readonly coming: number[];

  /**
   * @param listed the lines of the list, by seq
   * @param streams the streams whose entries are all blanked, even those for which the list has a mask
   */
  constructor(
    private readonly listed: ReadonlyMap<number, Replacement>,
    private readonly streams: ReadonlySet<string>,
  ) {
    this.unmatched = new Set(streams);
    this.coming = [...listed.keys()].sort((a, b) => b - a);
  }

  /**
   * Returns the record to store in place of `record`. Entries must arrive in ascending order.
   *
   * @throws RestoreRefused if the entry is selected but cannot be erased
   */
  apply(record: LogRecord): LogRecord {
    const { seq, id, stream } = record;
    while ((this.coming.at(-1) ?? Number.POSITIVE_INFINITY) < seq) this.coming.pop();
    const replacement = this.coming.at(-1) === seq ? this.listed.get(seq) : undefined;
    const isOfStream = stream !== undefined && this.streams.has(stream);
    if (replacement === undefined && !isOfStream) return record;
    const entry = entryOf(record.bytes);
    const source = replacement === undefined ? `the stream ${stream}` : `line ${replacement.line} of the list`;
    if (replacement !== undefined && replacement.id !== id)
      throw new RestoreRefused(`${source} has another id than entry ${seq}: is the list of this log?`);
    if (isBookkeeping(entry))
      throw new RestoreRefused(`${source} has entry ${seq}, a consumer's position or fence, which cannot be erased`);
    if (replacement === undefined) this.unlisted.push(seq);
    // Versions count from 1, so a stream's first entry in the backup tells how many earlier entries are
    // missing.
    if (isOfStream && this.unmatched.delete(stream)) this.dropped += (entry.version ?? 1) - 1;
    const { message, headers } = isOfStream || replacement === undefined ? BLANK : replacement;
    if (message !== '' && message === entry.message && !isErased(entry)) this.sameMessage.push(seq);
    if (message !== '' && entry.message === '' && isErased(entry)) this.unblanked.push(seq);
    const erased = erasedEntry(entry, { message, headers });
    if (headers !== undefined && headersFault(erased.headers) !== null)
      throw new RestoreRefused(`${source} has headers that leave no room for ${WRITER_HEADER}, which is kept`);
    return entryRecord(record.index, erased);
  }

  /**
   * Returns the counts for a restored log with the entries `first` to `last`.
   *
   * @throws RestoreRefused if no entry of a selected stream was seen
   */
  summary(first: number, last: number): Erased {
    if (this.unmatched.size > 0)
      throw new RestoreRefused(`no restored entry is in the stream ${[...this.unmatched].join(' or ')}`);
    const kept = (seqs: number[]): number => seqs.filter((seq) => seq >= first && seq <= last).length;
    const counts = {
      replaced: 0,
      sameMessage: kept(this.sameMessage),
      unblanked: kept(this.unblanked),
      trimmed: this.dropped,
      beyond: 0,
    };
    for (const seqs of [this.listed.keys(), this.unlisted])
      for (const seq of seqs) {
        if (seq > last) counts.beyond += 1;
        else if (seq < first) counts.trimmed += 1;
        else counts.replaced += 1;
      }
    return counts;
  }
}
