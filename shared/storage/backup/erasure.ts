/**
 * Blanks or masks entries on their way from a backup into a new log. It cannot be done in place: that would have
 * to keep the running checksum, from which a short secret can be computed.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { type EntryContent, ERASED_HEADER, isErased, stampedEntry } from '#protocol/entry';
import { entryOf, entryRecord, type LogRecord } from '#protocol/record';
import { headersFault } from '#protocol/stream';
import { WRITER_HEADER, writerOf } from '#protocol/writer';
import { RestoreRefused } from './filling';

/** What a listed entry gets in place of its message and headers. */
export interface Replacement extends Pick<EntryContent, 'message' | 'headers'> {
  /** Of the list. Errors name only this number, because the line may hold a secret. */
  readonly line: number;
  /** The entry must have it, so that a wrong seq or backup erases nothing else. */
  readonly id: string;
}

/** Numbers of selected entries. */
export interface Erased {
  readonly replaced: number;
  /** Those among the replaced ones whose line repeats their message. */
  readonly sameMessage: number;
  /** Those that an earlier erasure had blanked, and that now have a mask. */
  readonly unblanked: number;
  readonly trimmed: number;
  /** They lie behind the last restored entry. */
  readonly beyond: number;
}

const BLANK = { message: '', headers: undefined };

export class Erasure {
  /** The seqs that only their stream has selected. */
  private readonly unlisted: number[] = [];
  /** The versions of those streams that precede the backup's first entry. */
  private dropped = 0;
  private readonly sameMessage: number[] = [];
  private readonly unblanked: number[] = [];
  private readonly unmatched: Set<string>;
  /** The listed seqs that are still to come, descending. A lookup for every entry would miss the CPU's cache. */
  private readonly coming: number[];

  /** @param listed by seq @param streams all their entries are blanked, also where the list has a mask */
  constructor(
    private readonly listed: ReadonlyMap<number, Replacement>,
    private readonly streams: ReadonlySet<string>,
  ) {
    this.unmatched = new Set(streams);
    this.coming = [...listed.keys()].sort((a, b) => b - a);
  }

  /** The record to store for the next entry. @throws RestoreRefused */
  apply(record: LogRecord): LogRecord {
    const { seq, id, stream } = record;
    while ((this.coming.at(-1) ?? seq) < seq) this.coming.pop();
    const given = this.coming.at(-1) === seq ? this.listed.get(seq) : undefined;
    const isOfStream = stream !== undefined && this.streams.has(stream);
    if (given === undefined && !isOfStream) return record;
    const entry = entryOf(record.bytes);
    const source = given === undefined ? `the stream ${stream}` : `line ${given.line} of the list`;
    if (given !== undefined && given.id !== id)
      throw new RestoreRefused(`${source} has another id than entry ${seq}: is the list of this log?`);
    if (isBookkeeping(entry))
      throw new RestoreRefused(`${source} has entry ${seq}, a consumer's position or fence, which cannot be erased`);
    if (given === undefined) this.unlisted.push(seq);
    if (isOfStream && this.unmatched.delete(stream)) this.dropped += (entry.version ?? 1) - 1;
    const { message, headers } = isOfStream || given === undefined ? BLANK : given;
    if (message !== '' && message === entry.message && !isErased(entry)) this.sameMessage.push(seq);
    if (message !== '' && entry.message === '' && isErased(entry)) this.unblanked.push(seq);
    const writer = writerOf(entry);
    const marked = { ...headers, ...(writer !== undefined && { [WRITER_HEADER]: writer }), [ERASED_HEADER]: 'true' };
    if (headers !== undefined && headersFault(marked) !== null)
      throw new RestoreRefused(`${source} has headers that leave no room for ${WRITER_HEADER}, which is kept`);
    const content = { stream, type: entry.type, message, headers: marked };
    return entryRecord(record.index, stampedEntry(entry, content));
  }

  /** For a restored log with these seqs. @throws RestoreRefused */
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
      for (const seq of seqs) counts[seq > last ? 'beyond' : seq < first ? 'trimmed' : 'replaced'] += 1;
    return counts;
  }
}
