/** Counts the matches of an erase request, and keeps what its records and notices need, in bounded memory. */
import { isBookkeeping } from '#protocol/bookkeeping';
import type { Entry } from '#protocol/entry';
import { isErasable, isNotice } from '#protocol/erasure';
import { NameSample } from './name-sample';
import type { EraseRequest } from './request';

/** The most streams that are counted and can get a notice. Their names take up to 20 MB. */
export const COUNTED_STREAMS_MAX = 100_000;
/** The most ranges of seqs in one erasure. They fill about 80 erase records. */
export const RANGES_MAX = 250_000;

export type Range = readonly [from: number, to: number];

export class Tally {
  /** The entries to blank that readers see, and those that are trimmed but still in the store. */
  entries = 0;
  trimmed = 0;
  /** The matches that would be blanked if they had not come after `upTo`. */
  later = 0;
  /** Whether anything has matched, even a blank, apart from the consumers' positions and fences. */
  hasMatch = false;
  hasBookkeeping = false;
  /** The streams and prefixes of the request that have no such match. */
  readonly unmatched: { readonly streams: Set<string>; readonly prefixes: Set<string> };
  /** The seq of the last selected entry, blank or not, of each stream that has an entry to blank. */
  readonly lastSeqs = new Map<string, number>();
  /** Whether `lastSeqs` was full when a further stream came. */
  hasMoreStreams = false;
  readonly sample: NameSample;
  /** The seqs of the entries to blank, or null if they need more than `RANGES_MAX` ranges. */
  ranges: [from: number, to: number][] | null = [];
  /** The highest seq to blank, or 0 if there is none. */
  lastSeq = 0;
  /** The lowest seq of a match that is not older than the request's time. It is infinite if there is none. */
  firstYoungSeq = Number.POSITIVE_INFINITY;

  /** @param bounds the first seq that readers see, and the last seq that may be erased */
  constructor(
    private readonly request: EraseRequest,
    private readonly bounds: { readonly first: number; readonly upTo: number },
  ) {
    this.unmatched = { streams: new Set(request.streams), prefixes: new Set(request.prefixes) };
    this.sample = new NameSample(request.prefixes);
  }

  add(entry: Entry): void {
    const { seq, stream } = entry;
    if (isBookkeeping(entry)) {
      this.hasBookkeeping = true;
      return;
    }
    this.recordMatch(stream);
    if (seq >= this.request.beforeSeq || isNotice(entry)) return;
    const { beforeMs } = this.request;
    if (Number.isFinite(beforeMs) && !(Date.parse(entry.ts) < beforeMs)) {
      this.firstYoungSeq = Math.min(this.firstYoungSeq, seq);
    } else if (seq > this.bounds.upTo) {
      if (isErasable(entry)) this.later += 1;
    } else {
      if (isErasable(entry)) this.select(entry);
      if (stream !== undefined && this.lastSeqs.has(stream)) this.lastSeqs.set(stream, seq);
    }
  }

  private recordMatch(stream: string | undefined): void {
    this.hasMatch = true;
    if (stream === undefined) return;
    const { streams, prefixes } = this.unmatched;
    streams.delete(stream);
    for (const prefix of prefixes) if (stream.startsWith(prefix)) prefixes.delete(prefix);
  }

  private select({ seq, stream }: Entry): void {
    if (seq < this.bounds.first) this.trimmed += 1;
    else this.entries += 1;
    this.lastSeq = Math.max(this.lastSeq, seq);
    const last = this.ranges?.at(-1);
    if (last?.[1] === seq - 1) last[1] = seq;
    else if (this.ranges?.length === RANGES_MAX) this.ranges = null;
    else this.ranges?.push([seq, seq]);
    if (stream === undefined || this.lastSeqs.has(stream)) return;
    this.sample.add(stream);
    if (this.lastSeqs.size < COUNTED_STREAMS_MAX) this.lastSeqs.set(stream, seq);
    else this.hasMoreStreams = true;
  }
}
