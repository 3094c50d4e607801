/**
 * Lists the streams for `GET /streams`, most recently written first. The log is scanned backwards from one
 * commit, and a stream is listed when the scan meets its last entry up to that commit. The scan reads one
 * *slice*, a chunk of decoded entries, at a time. The filter index narrows it to such last entries.
 *
 * A *listing* is the series of pages for one commit, and its *cursor* is the seq at which the scan continues.
 * A page depends only on the commit and the cursor, so any node can serve the next page.
 */
import type { EntryFields } from '#protocol/line/scanner';
import { hasPrefixIn } from '#protocol/stream';
import type { StreamSummary } from '#protocol/stream-lookup';
import { type NarrowedSlice, readNarrowed } from '../filters/narrowing';
import { type Density, densityOf, type Slices } from '../filters/slices';
import type { Read } from '../limits/reads';
import type { LogReader } from '../log-reader';
import { backwards } from '../scan';
import { lookUpEach } from './look-up-each';

/** A page ends after the slice in which it exceeds this time, even if the page is short or empty. */
const PAGE_MS_MAX = 1_000;
/** The maximum number of names that a node remembers for all listings together. They take about 25 MB. */
const NAMES_MAX = 250_000;
const LISTINGS_MAX = 8;
/** All remembered listings are forgotten this long after the node last remembered one. */
const IDLE_MS = 60_000;
/** The most streams that the filter index proposes for one slice. */
const SLICE_STREAMS_MAX = 1_024;
/** Looking a stream up takes about as long as scanning this many bytes. */
const LOOKUP_COST_BYTES = 1024;

type Pacing = Pick<Read, 'step' | 'isPageOver'>;

const UNPACED: Pacing = { step: (work) => work(), isPageOver: (deadlineMs) => performance.now() >= deadlineMs };

export interface StreamsRequest {
  /** Identifies the listing. It consists of the commit's resume token and the prefixes. */
  readonly key: string;
  /** The seq of the commit. */
  readonly at: number;
  /** The highest seq to scan. */
  readonly from: number;
  /** The prefix with which a stream's name must begin, or a list of alternatives. */
  readonly prefix: string | readonly string[];
  readonly limit: number;
  /** Returns whether the history is intact and the response is still wanted. It is called after each read. */
  readonly mayContinue: () => boolean;
  /** Paces the scan. Without it, the scan waits for no other reader. */
  readonly read?: Pacing;
}

export interface StreamsPage {
  readonly streams: readonly StreamSummary[];
  /** The `from` of the next page, or 0 on the last page. */
  readonly next: number;
}

/**
 * The streams that the scan has met above the cursor. Remembering them saves lookups, but does not change the
 * result.
 */
interface Met {
  readonly names: Set<string>;
  /**
   * Whether `names` has every matching stream above the cursor. The first entry that the scan meets of any
   * other stream is then that stream's last entry. Otherwise the index has to confirm that.
   */
  isComplete: boolean;
  /** The number of entries that the listing has read, and that were not the last of a listed stream. */
  misses: number;
}

/** The result of one slice. */
interface Scanned {
  readonly streams: readonly StreamSummary[];
  /** The seq at which the scan continues; undefined if the entries are gone. */
  readonly next: number | undefined;
  /** The slice's numbers of entries and bytes, from which the next read estimates how many entries fit. */
  readonly density: Density;
}

type StreamEntry = EntryFields & { readonly stream: string; readonly version: number };

/** The listings of one node. */
export class StreamLists {
  /** The listings that wait for their next page, by key and cursor, oldest first. */
  private readonly paused = new Map<string, Met>();
  private idle: NodeJS.Timeout | undefined;

  constructor(
    private readonly reader: LogReader,
    private readonly slices: Slices,
    private readonly namesMax = NAMES_MAX,
  ) {}

  /**
   * Scans for the next page. Returns `overtaken` if a trim has passed the cursor. Returns null if
   * `mayContinue` returns false, or if a snapshot is replacing the log. Rejects if a lookup or a read fails,
   * or if the client leaves.
   */
  async page(request: StreamsRequest): Promise<StreamsPage | 'overtaken' | null> {
    const { reader, slices } = this;
    const { key, at, from, limit, mayContinue, read = UNPACED } = request;
    const met = this.paused.get(`${key} ${from}`) ?? { names: new Set<string>(), isComplete: from === at, misses: 0 };
    this.paused.delete(`${key} ${from}`);
    const deadlineMs = performance.now() + PAGE_MS_MAX;
    const streams: StreamSummary[] = [];
    let next = from;
    let density: Density | undefined;
    let { first } = reader.position();
    // The deadline applies only once the cursor has moved, so that every page makes progress.
    while (next >= first && streams.length < limit && (next === from || !read.isPageOver(deadlineMs))) {
      const range = { from: first, to: next };
      const rest = { ...request, limit: limit - streams.length };
      const found: Scanned | null = await read.step(() => this.scanSlice(range, density, met, rest), costOf);
      if (found === null) return null;
      ({ density } = found);
      streams.push(...found.streams);
      await slices.pause();
      const nextCursor = found.next ?? next;
      // A trim overtakes the listing if it removes the entry at the new cursor. The final slice always leaves
      // the cursor below `first`, so in that case the cursor from before the slice is checked.
      const isFinalSlice = nextCursor < first;
      const checkedSeq = isFinalSlice ? next : nextCursor;
      ({ first } = reader.position());
      if (checkedSeq < first) return 'overtaken';
      next = nextCursor;
    }
    if (!mayContinue()) return null;
    if (next < first) return { streams, next: 0 };
    this.remember(`${key} ${next}`, met);
    return { streams, next };
  }

  /**
   * Lists the next streams of a page again, at least one and up to `request.limit`. Rejects if the log no
   * longer shows them.
   */
  async relist(request: StreamsRequest): Promise<readonly StreamSummary[]> {
    for (let { from } = request; from > 0;) {
      const page = await this.page({ ...request, from });
      if (page === null || page === 'overtaken') break;
      if (page.streams.length > 0) return page.streams;
      from = page.next;
    }
    throw new Error(`the entries up to ${request.from} were trimmed or replaced while their streams were sent`);
  }

  /**
   * Reads the newest slice of the range, and looks up its new streams. Returns null if the scan may not
   * continue, or if the entries are gone without a trim.
   */
  private async scanSlice(
    range: { readonly from: number; readonly to: number },
    previousDensity: Density | undefined,
    met: Met,
    request: StreamsRequest,
  ): Promise<Scanned | null> {
    const { reader, slices } = this;
    const slice = await readNarrowed(reader, backwards(range), {
      selector: { prefixes: [request.prefix].flat() },
      lastEntries: { at: request.at, except: met.names, misses: met.misses },
      // One more than the limit shows whether a further page is needed.
      count: Math.min(request.limit + 1, SLICE_STREAMS_MAX),
      readAll: (all) => slices.readBack(all, previousDensity),
    });
    if (!request.mayContinue() || (slice.reached === 0 && reader.position().first === range.from)) return null;
    const startMs = performance.now();
    const found = await this.newIn(slice, met, request);
    met.misses += slice.entries.length - found.streams.length;
    slices.charge(performance.now() - startMs);
    return { ...found, density: densityOf(slice) };
  }

  /**
   * Returns up to `limit` streams whose last entry is in the slice, and the seq at which the scan
   * continues.
   */
  private async newIn(
    { entries, reached }: NarrowedSlice,
    met: Met,
    { at, prefix, limit }: StreamsRequest,
  ): Promise<Omit<Scanned, 'density'>> {
    if (met.names.size >= this.namesMax) Object.assign(met, { names: new Set(), isComplete: false });
    const prefixes = [prefix].flat();
    const candidates: StreamEntry[] = [];
    let next = reached === 0 ? undefined : reached - 1;
    for (const { fields } of entries) {
      const { stream, seq } = fields;
      if (stream === undefined || !hasPrefixIn(prefixes, stream) || met.names.has(stream)) continue;
      if (candidates.length === limit) {
        next = seq;
        break;
      }
      met.names.add(stream);
      candidates.push(fields as StreamEntry);
    }
    const { reader } = this;
    const summaries = await lookUpEach(reader, candidates, ({ stream, version, seq }) => {
      const { first } = reader.position();
      if (seq < first) return null;
      const isLastEntry = met.isComplete || reader.streams.headAt(stream, at).seq === seq;
      if (!isLastEntry) return null;
      return reader.streams.summary(stream, { first, end: at }, { version, seq });
    });
    return { streams: summaries.filter((summary) => summary !== null), next };
  }

  /**
   * Keeps the names that a listing has met for its next page, and evicts the oldest listings beyond the
   * limits.
   */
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
