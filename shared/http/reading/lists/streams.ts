/**
 * Lists streams, most recently written first. It scans the log backwards from one commit, and emits a
 * stream at its last entry up to that commit. A page depends only on the commit and a cursor, so any node
 * can serve the next one.
 */
import type { EntryFields } from '#protocol/line/scanner';
import { hasPrefixIn } from '#protocol/stream';
import type { StreamSummary } from '#protocol/stream-lookup';
import { type Density, densityOf, type Slices } from '../filters/slices';
import type { Read } from '../limits/reads';
import type { LogReader } from '../log-reader';
import { lookUpEach } from './look-up-each';

/** A page ends with the slice that passes this time, even if it is short or empty. */
const PAGE_MS_MAX = 1_000;
/** Of all listings that a node remembers: about 25 MB. */
const NAMES_MAX = 250_000;
const LISTINGS_MAX = 8;
const IDLE_MS = 60_000;
/** Looking a stream up takes about as long as scanning so many bytes. */
const LOOKUP_COST_BYTES = 1024;

type Pacing = Pick<Read, 'step' | 'isPageOver'>;

const UNPACED: Pacing = { step: (work) => work(), isPageOver: (deadlineMs) => performance.now() >= deadlineMs };

export interface StreamsRequest {
  /** Names the listing: its commit in one history, and its prefixes. */
  readonly key: string;
  /** The seq of the commit. */
  readonly at: number;
  /** The highest seq to scan. */
  readonly from: number;
  /** A name must begin with this, or with one of these. */
  readonly prefix: string | readonly string[];
  readonly limit: number;
  /** Checked after each read: the history is intact, and the response is still wanted. */
  readonly mayContinue: () => boolean;
  /** Paces the scan. Without it, the scan waits for no other reader. */
  readonly read?: Pacing;
}

export interface StreamsPage {
  readonly streams: readonly StreamSummary[];
  /** `from` of the next page; 0: this is the last one. */
  readonly next: number;
}

/** Streams that were met above the cursor. Remembering them only saves lookups. */
interface Met {
  readonly names: Set<string>;
  /** No stream above the cursor is missing, so a new name is at its last entry. */
  isComplete: boolean;
}

/** The result of one slice. */
interface Scanned {
  readonly streams: readonly StreamSummary[];
  /** The seq at which the scan continues; undefined if the slice had no entries. */
  readonly next: number | undefined;
  readonly density: Density;
}

type StreamEntry = EntryFields & { readonly stream: string; readonly version: number };

/** The listings of one node. */
export class StreamLists {
  /** By the key and cursor of the page that is expected next, oldest first. */
  private readonly paused = new Map<string, Met>();
  private idle: NodeJS.Timeout | undefined;

  constructor(
    private readonly reader: LogReader,
    private readonly slices: Slices,
    private readonly namesMax = NAMES_MAX,
  ) {}

  /**
   * Null when it may not continue, or a snapshot is replacing the log. `overtaken`: a trim has passed the
   * cursor. Rejects like a lookup or a read.
   */
  async page(request: StreamsRequest): Promise<StreamsPage | 'overtaken' | null> {
    const { reader, slices } = this;
    const { key, at, from, limit, mayContinue, read = UNPACED } = request;
    const met = this.paused.get(`${key} ${from}`) ?? { names: new Set<string>(), isComplete: from === at };
    this.paused.delete(`${key} ${from}`);
    const deadlineMs = performance.now() + PAGE_MS_MAX;
    const streams: StreamSummary[] = [];
    let next = from;
    let density: Density | undefined;
    let { first } = reader.position();
    while (next >= first && streams.length < limit && (next === from || !read.isPageOver(deadlineMs))) {
      const range = { from: first, to: next };
      const rest = { ...request, limit: limit - streams.length };
      const found: Scanned | null = await read.step(() => this.scanSlice(range, density, met, rest), costOf);
      if (found === null) return null;
      ({ density } = found);
      streams.push(...found.streams);
      await slices.pause();
      const after = found.next ?? next;
      const cursor = after < first ? next : after;
      ({ first } = reader.position());
      if (cursor < first) return 'overtaken';
      next = after;
    }
    if (!mayContinue()) return null;
    if (next < first) return { streams, next: 0 };
    this.remember(`${key} ${next}`, met);
    return { streams, next };
  }

  /** Reads the newest slice of the range, and looks up its new streams. Null as for `page`. */
  private async scanSlice(
    range: { readonly from: number; readonly to: number },
    before: Density | undefined,
    met: Met,
    request: StreamsRequest,
  ): Promise<Scanned | null> {
    const { reader, slices } = this;
    const slice = await slices.readBack(range, before);
    const { entries } = slice;
    if (!request.mayContinue() || (entries.length === 0 && reader.position().first === range.from)) return null;
    const startMs = performance.now();
    const found = await this.newIn(entries, met, request);
    slices.charge(performance.now() - startMs);
    return { ...found, density: densityOf(slice) };
  }

  /** The first `limit` streams that end in a slice, and the seq at which the scan continues. */
  private async newIn(
    entries: readonly { readonly fields: EntryFields }[],
    met: Met,
    { at, prefix, limit }: StreamsRequest,
  ): Promise<Omit<Scanned, 'density'>> {
    if (met.names.size >= this.namesMax) Object.assign(met, { names: new Set(), isComplete: false });
    const prefixes = [prefix].flat();
    const candidates: StreamEntry[] = [];
    let next: number | undefined;
    for (const { fields } of entries) {
      const { stream, seq } = fields;
      if (stream !== undefined && hasPrefixIn(prefixes, stream) && !met.names.has(stream)) {
        if (candidates.length === limit) break;
        met.names.add(stream);
        candidates.push(fields as StreamEntry);
      }
      next = seq - 1;
    }
    const { reader } = this;
    const summaries = await lookUpEach(reader, candidates, ({ stream, version, seq }) => {
      const { first } = reader.position();
      if (seq < first || !(met.isComplete || reader.streams.headAt(stream, at).seq === seq)) return null;
      return reader.streams.summary(stream, { first, end: at }, { version, seq });
    });
    return { streams: summaries.filter((summary) => summary !== null), next };
  }

  private remember(key: string, met: Met): void {
    const { paused } = this;
    paused.set(key, met);
    let names = [...paused.values()].reduce((sum, each) => sum + each.names.size, 0);
    for (const [oldest, { names: own }] of paused) {
      if (paused.size <= LISTINGS_MAX && names <= this.namesMax) break;
      paused.delete(oldest);
      names -= own.size;
    }
    clearTimeout(this.idle);
    this.idle = setTimeout(() => paused.clear(), IDLE_MS).unref();
  }
}

function costOf(scanned: Scanned | null): number {
  return scanned === null ? 0 : scanned.density.bytes + scanned.streams.length * LOOKUP_COST_BYTES;
}
