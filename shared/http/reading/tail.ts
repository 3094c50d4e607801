/**
 * Manages the tails of a node. A *tail* answers `GET /messages` with server-sent events
 * (https://html.spec.whatwg.org/multipage/server-sent-events.html). It sends the existing entries, and then
 * every new entry as it becomes visible. The id of an event is a resume token, so a standard client resumes
 * by itself. tail-connection.ts has the state of a single tail.
 *
 * Each tail runs at its client's pace: the next chunk is read when the connection has taken the previous one.
 * Tails at the same position, such as all tails at the head, share a chunk, which is read and formatted only
 * once. Filtered tails share a *slice* instead: a chunk of decoded entries, from which each takes its
 * matches. A filtered tail that catches up reads only what the filter index proposes.
 */
import type { Context } from 'koa';
import { CLIENT_LIMITS } from '#process/node-settings';
import { entryWithoutHeadersOf } from '#protocol/record';
import { judge, judgeSeq, type ResumePoint, type ResumeVerdict } from '#protocol/resume-token';
import { overloaded } from '../concurrency-limit';
import { onClose } from '../on-close';
import { PROBLEM_KINDS, type Problem } from '../problem';
import { cutOffStalled } from '../stalled-reader';
import {
  COMMENT,
  type EventChunk,
  matchingEvents,
  NOTHING,
  progressEvent,
  type Reset,
  readEvents,
  readStreamEvents,
  resetEvent,
  staleComment,
} from './events';
import { ignoresTrim } from './filters/filter';
import { readNarrowed } from './filters/narrowing';
import type { Progress } from './filters/progress';
import { type Slice, type SliceEntry, Slices } from './filters/slices';
import type { Reads } from './limits/reads';
import { type ForeignLog, type LogReader, windowOf } from './log-reader';
import type { EntryScan } from './scan';
import { isDetached, STALE_CHECK_MS, staleNode } from './staleness';
import { StreamWatch } from './stream-watch';
import { Tail, type TailQuery, type Wanted } from './tail-connection';

/**
 * The interval of keep-alive comments. It is well below the shortest common read timeout, the 5 s of Python's
 * httpx.
 */
const KEEP_ALIVE_MS = 2_000;
/** The number of recent chunks, and of recent slices, that are cached for tails which are slightly behind. */
const CHUNKS_KEPT = 4;
/**
 * A tail that is at most this many entries behind does not ask the filter index. One slice that all tails at
 * the head share is cheaper than a lookup for each.
 */
const SHARED_ENTRIES_MAX = 256;

/** Content type of server-sent events. Without the charset, Python's requests decodes them as Latin-1. */
export const EVENT_STREAM = 'text/event-stream; charset=utf-8';

export interface EntryTailsOptions {
  readonly reader: LogReader;
  /** Aborts when the server stops. */
  readonly stopping: AbortSignal;
  /** Reads and paces the slices. The tails share it with the node's other scans. */
  readonly slices?: Slices;
  /** The read queue that the tails share. */
  readonly reads: Reads;
  /** The interval of keep-alive comments. The default is `KEEP_ALIVE_MS`. */
  readonly keepAliveMs?: number;
  /** A client that takes nothing for this long is cut off. */
  readonly stalledMs?: number;
  /**
   * How long a tail waits before it resets a client that has resumed with a plain seq. The client may have
   * read that entry at the master, before this node has heard of it.
   */
  readonly seqGraceMs?: number;
  readonly readersMax?: number;
}

interface ReadChunk {
  readonly chunk: EventChunk;
  /** The bytes that were read for the chunk, including the entries that a filter has omitted. */
  readonly readBytes: number;
}

/** All readers of a node that follow its log. */
export class EntryTails {
  private readonly tails = new Set<Tail>();
  private readonly chunks = new Map<string, Promise<ReadChunk>>();
  private readonly recentSlices = new Map<string, Promise<Slice>>();
  private readonly slices: Slices;
  /** Wakes the tails of a stream when that stream is written. Tails of committed entries use `commit`. */
  private readonly watches: Readonly<Record<'head' | 'commit', StreamWatch>>;
  private keepAlive: NodeJS.Timeout | null = null;
  private staleCheck: NodeJS.Timeout | null = null;
  /** The head at the last check for a truncation. */
  private head = 0;
  /** The number of truncations so far. If it changes during a read, the result of the read is discarded. */
  private truncations = 0;
  /** The log's `rewriteCount` before the cached chunks and slices were read. */
  private rewriteCount = 0;

  constructor(private readonly options: EntryTailsOptions) {
    this.slices = options.slices ?? new Slices(options.reader);
    this.watches = { head: new StreamWatch(options.reader, 'head'), commit: new StreamWatch(options.reader, 'commit') };
    options.reader.watch(() => this.moved());
    options.stopping.addEventListener('abort', () => this.cutOffAll(STOPPING), { once: true });
  }

  /** The problem (503) with which a new tail must be refused, or null while a slot is free. */
  get refusal(): Problem | null {
    const { readersMax = CLIENT_LIMITS.readersMax } = this.options;
    if (this.tails.size < readersMax) return null;
    return overloaded(`${readersMax} readers follow this node already`);
  }

  /**
   * Sends entries until the client leaves, is cut off or has reached its limit, and then ends the response.
   * The caller must already have sent the headers.
   */
  follow(ctx: Context, query: TailQuery): void {
    const response = ctx.res;
    const { stalledMs = CLIENT_LIMITS.stalledMs, seqGraceMs = CLIENT_LIMITS.seqGraceMs } = this.options;
    // `moved` does not track the head while there are no tails, so `this.head` may be out of date.
    this.noticeTruncation();
    const { endOf, logEndOf, firstOf, isTrimmedFrom, omitsTrimmed, nextChunk, pause, judge, resetText, progressText } =
      this;
    const { stream = null, committed } = query;
    // A tail of the whole log begins no earlier than the first retained entry. A stream tail or a filtered
    // tail keeps its start, and `Tail` checks whether a trim has removed entries that it wants.
    const from = stream === null && !query.filter ? Math.max(query.from, firstOf()) : query.from;
    const log = { endOf, logEndOf, firstOf, isTrimmedFrom, omitsTrimmed, nextChunk, pause, judge };
    const read = this.options.reads.open(ctx);
    const parts = { seqGraceMs, reader: this.options.reader, read, ...log, resetText, progressText };
    const tail = new Tail(response, { ...query, from }, parts);
    this.tails.add(tail);
    cutOffStalled(ctx, stalledMs, () => tail.cutOff(tooSlow(stalledMs)));
    this.keepAlive ??= setInterval(() => this.keepAllAlive(), this.options.keepAliveMs ?? KEEP_ALIVE_MS);
    this.keepAlive.unref();
    this.staleCheck ??= setInterval(() => this.reportStaleness(), STALE_CHECK_MS).unref();
    onClose(response, () => this.forget(tail));
    if (stream !== null) onClose(response, this.watches[committed ? 'commit' : 'head'].add(stream, tail));
    tail.run();
  }

  /** Returns the seq of the last entry in the query's stream, or in the log if the query names no stream. */
  private readonly endOf = ({ stream = null, committed }: TailQuery): number => {
    const { reader } = this.options;
    const { end } = windowOf(reader.position(), { committed });
    return stream === null ? end : reader.streams.headAt(stream, end).seq;
  };

  private readonly isTrimmedFrom = (from: number, { stream = null, committed }: TailQuery): boolean => {
    const { reader } = this.options;
    const window = windowOf(reader.position(), { committed });
    return stream === null ? from < window.first : reader.streams.isTrimmedFrom(stream, from, window);
  };

  /** Returns whether the query would omit all trimmed entries from the seq `from` on anyway. */
  private readonly omitsTrimmed = (from: number, query: TailQuery): boolean => {
    const { stream = null, fromVersion = null, filter = null } = query;
    const { reader } = this.options;
    const position = reader.position();
    // `ignoresTrim` is true if the filter omits bookkeeping, and only bookkeeping was trimmed from `from` on.
    if (ignoresTrim(from, filter, position)) return true;
    if (stream === null || fromVersion === null) return false;
    return reader.streams.summary(stream, windowOf(position, query)).firstVersion <= fromVersion;
  };

  private readonly logEndOf = (query: TailQuery): number => windowOf(this.options.reader.position(), query).end;

  /**
   * Paces a tail between two slices. `sent` is the number of the last slice's entries that the client got.
   */
  private readonly pause = (sent: number): Promise<void> => this.slices.pause(sent);

  private readonly progressText = (progress: Progress): string => progressEvent(progress, this.options.reader);

  private readonly firstOf = (): number => this.options.reader.position().first;

  /** Reads the first events of a scan. Returns null if the log was truncated meanwhile. */
  private readonly nextChunk = async (scan: EntryScan, wanted: Wanted): Promise<EventChunk | null> => {
    const { truncations } = this;
    const { read } = wanted;
    // The log may be truncated while the step waits in the queue. The scan is then obsolete, and its result
    // must not get into the cache that the tails share.
    const work = async (): Promise<ReadChunk> =>
      truncations === this.truncations ? this.eventsOf(scan, wanted) : { chunk: NOTHING, readBytes: 0 };
    const { chunk } = await read.step(work, ({ readBytes }) => readBytes);
    return truncations === this.truncations ? chunk : null;
  };

  /**
   * Reads the first events of a scan. Tails that ask for the same scan share the chunk or, if they omit
   * entries, the slice.
   */
  private async eventsOf(scan: EntryScan, { query, left, read }: Wanted): Promise<ReadChunk> {
    this.noticeRewrite();
    const { filter = null, fromVersion = null } = query;
    // A start time (`fromTime`) is searched only among the committed entries. The entries that were
    // uncommitted then, below the seq `early.below`, may still be too early, so their times are checked here.
    const early = query.early && scan.from < query.early.below ? query.early : null;
    if (filter === null && fromVersion === null && early === null)
      return this.chunkOf({ ...scan, limit: Math.min(scan.limit, left) }, read.chunkBytes);
    const maxBytes = read.chunkBytes;
    const readAll = (all: EntryScan) => shared(this.recentSlices, all, () => this.slices.read(all, { maxBytes }));
    const slice = await (filter === null || scan.limit <= SHARED_ENTRIES_MAX
      ? readAll(scan)
      : readNarrowed(this.options.reader, scan, { selector: filter.selector, showsInput: true, maxBytes, readAll }));
    const isMatch = (line: SliceEntry): boolean =>
      (line.fields.version ?? 0) >= (fromVersion ?? 0) &&
      (early === null || line.fields.seq >= early.below || timeOf(line, slice) >= early.ms) &&
      (filter === null || filter.matches(line, slice.bytes));
    const chunk = matchingEvents(this.options.reader, slice, { isMatch, limit: left });
    return { chunk, readBytes: slice.bytes.length };
  }

  /** Decides whether a client that resumes at `point` continues, waits or is reset. */
  private readonly judge = (point: ResumePoint, { stream = null, filter }: TailQuery): ResumeVerdict => {
    const { reader } = this.options;
    // A trim may have removed only entries that a stream tail or a filtered tail omits. So the verdict
    // ignores trims for these tails, and `Tail` checks for them afterwards.
    const here = stream === null && !filter ? reader.position() : { ...reader.position(), first: 1 };
    return point.kind === 'seq' ? judgeSeq(point.seq, here) : judge(point.token, here, reader.outline);
  };

  private readonly resetText = (reset: Reset): string => resetEvent(reset, this.options.reader);

  private chunkOf(scan: EntryScan, maxBytes: number): Promise<ReadChunk> {
    const { reader } = this.options;
    const { stream, from, limit } = scan;
    return shared(this.chunks, scan, async () => {
      const to = from + limit - 1;
      const chunk = await (stream === null
        ? readEvents(reader, from, to, maxBytes)
        : readStreamEvents(reader, scan, maxBytes));
      return { chunk, readBytes: chunk.bytes.length };
    });
  }

  private moved(): void {
    if (this.tails.size === 0) return;
    this.noticeTruncation();
    const foreign = this.options.reader.foreign();
    for (const tail of this.tails) {
      if (foreign !== null && !namesLog(tail)) tail.cutOff(foreignLog(foreign));
      else tail.moved();
    }
    this.watches.head.moved();
    this.watches.commit.moved();
  }

  /**
   * Detects a truncation by a lower head. New entries cannot hide the truncation, because the reader calls
   * `moved` before any of them becomes visible.
   */
  private noticeTruncation(): void {
    const { head } = this.options.reader.position();
    const before = this.head;
    this.head = head;
    if (head >= before) return;
    this.truncations += 1;
    this.forgetReads();
    for (const tail of this.tails) tail.recordTruncation({ before, head });
  }

  /** Empties the caches after an erasure, because they would give its entries to the next tail. */
  private noticeRewrite(): void {
    const { rewriteCount } = this.options.reader;
    if (rewriteCount !== this.rewriteCount) this.forgetReads();
    this.rewriteCount = rewriteCount;
  }

  private forget(tail: Tail): void {
    this.tails.delete(tail);
    tail.close();
    if (this.tails.size > 0) return;
    this.forgetReads();
    if (this.keepAlive !== null) clearInterval(this.keepAlive);
    if (this.staleCheck !== null) clearInterval(this.staleCheck);
    this.keepAlive = null;
    this.staleCheck = null;
  }

  private forgetReads(): void {
    this.chunks.clear();
    this.recentSlices.clear();
  }

  /**
   * Tells the clients if new entries may not reach this node, so that they can try another node. The node is
   * then *detached* (it follows no master that could send it entries) or *lagging* (it has lacked committed
   * entries for seconds, and is not gaining). A node that is merely catching up reports nothing.
   */
  private reportStaleness(): void {
    const stale = this.options.reader.staleness();
    if (stale !== 'lagging' && !isDetached(stale)) return;
    for (const tail of this.tails) {
      if (stale === 'removed' && !namesLog(tail)) tail.cutOff(staleNode(stale));
      else tail.comment(staleComment(stale));
    }
  }

  private keepAllAlive(): void {
    this.noticeRewrite();
    for (const tail of this.tails) tail.comment(COMMENT);
  }

  private cutOffAll(problem: Problem): void {
    for (const tail of this.tails) tail.cutOff(problem);
  }
}

/** Returns whether the client has asked for a specific log with `?log=`, rather than for the master's log. */
function namesLog({ query }: Tail): boolean {
  return query.log !== null;
}

function tooSlow(stalledMs: number): Problem {
  const detail = `the client read nothing for ${stalledMs} ms; resume with Last-Event-ID`;
  return { kind: PROBLEM_KINDS.slowReader, detail };
}

function timeOf({ start, end }: SliceEntry, { bytes }: Slice): number {
  return Date.parse(entryWithoutHeadersOf(bytes.subarray(start, end)).ts);
}

/**
 * Returns the cached result for the scan, or calls `read` and caches its result. The oldest results are
 * evicted. A failed read is forgotten, because the tails that retry would otherwise fail too.
 */
function shared<Result>(
  recent: Map<string, Promise<Result>>,
  { stream, from, to, limit }: EntryScan,
  read: () => Promise<Result>,
): Promise<Result> {
  const key = `${from}-${to}-${limit}-${stream ?? ''}`;
  const cached = recent.get(key);
  if (cached !== undefined) return cached;
  const result = read();
  recent.set(key, result);
  result.catch(() => recent.delete(key));
  for (const oldest of recent.keys()) {
    if (recent.size <= CHUNKS_KEPT) break;
    recent.delete(oldest);
  }
  return result;
}

/** Returns the problem (503) with which a foreign node answers a reader that has not named the node's log. */
export function foreignLog({ log, lastSeq }: ForeignLog): Problem {
  const holds = lastSeq === 0 ? 'no entry' : `entries up to ${lastSeq}`;
  const detail = `this node holds another log than its master: ${log}, with ${holds}; ?log=${log} reads it anyway`;
  return { kind: PROBLEM_KINDS.foreignLog, detail, members: { log, lastSeq } };
}

const STOPPING: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this node is shutting down; resume with Last-Event-ID, here later or at another node now',
};
