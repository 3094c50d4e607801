/**
 * Implements `read()`: yields all entries of a range from one history of the log, or fails.
 *
 * The headers of the first response fix the range and its history. If the body ends early, with or without an
 * error, the rest is requested from any node whose log holds the same entries. So the read survives a caller
 * that is slow enough to lose its connection.
 */
import type { Entry } from '../answers';
import { cutOffError, SilenceError, TimeoutError, UnreachableError } from '../errors';
import type { Names } from '../options';
import { type EntryRef, furthest, hasIdentity, type Position } from '../position';
import type { Attempt } from '../transport/attempt';
import type { CallOptions, ReadGuards } from '../transport/call';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import type { Iteration } from './abandon';
import { CONSISTENCY, type Consistency, type ConsistencyOptions } from './consistency';
import { FILTER, type Filter, filterQuery, ignoredError, isFiltering } from './filter';
import { FilteredRead, type PageSource } from './filtered-read';
import type { GatheredReads } from './gathered-reads';
import { holding } from './holding';
import type { Resolved } from './oldest';
import type { ReadRouter } from './read-router';
import { checkStart } from './start';
import { type Time, timeText } from './time';

/** The options of `read()`. */
export interface ReadOptions extends CallOptions, ConsistencyOptions, Filter {
  /**
   * Selects the entries of this stream. If the range includes a trimmed entry of the stream, the read fails
   * with `trimmed`. Pass `fromVersion: 'oldest'` to read only the retained entries.
   */
  readonly stream?: string | undefined;
  /** `'desc'` reads the newest entry first. The default is `'asc'`. */
  readonly order?: 'asc' | 'desc' | undefined;
  /**
   * The seq to begin at. By default, a read begins at the first retained entry, with `stream` at seq 1, and
   * with `order: 'desc'` at the newest entry.
   */
  readonly from?: number | undefined;
  /**
   * The version of `stream` to begin at, or `'oldest'` for its oldest retained version. It needs `stream`,
   * and cannot be combined with `from` or `fromTime`.
   */
  readonly fromVersion?: number | 'oldest' | undefined;
  /**
   * Begins with the first entry whose `ts` is not earlier than this time. It cannot be combined with `from`,
   * `fromVersion` or `order: 'desc'`. The start is exact only where the timestamps ascend.
   */
  readonly fromTime?: Time | undefined;
  /** The maximum number of entries. By default there is no limit. */
  readonly limit?: number | undefined;
  /**
   * Waits until the node shows this entry, given as a receipt, a position or a seq. Prefer a receipt: if a
   * failover has discarded its entry, the call then fails with `other-history`. Such a read needs no master.
   */
  readonly minSeq?: EntryRef | undefined;
  /**
   * The time limit for the first result, in milliseconds. After that, an iteration may take as long as you
   * like. By default, a linearizable read waits for `retryMs`, and a session's read for 10,000.
   */
  readonly timeoutMs?: number | undefined;
}

export const READ: Names<ReadOptions> = {
  signal: true,
  timeoutMs: true,
  from: true,
  fromVersion: true,
  fromTime: true,
  limit: true,
  ...CONSISTENCY,
  minSeq: true,
  stream: true,
  order: true,
  ...FILTER,
};

/** The options of a `RangeRead`, which applies no defaults. `linearizable` implies `committed`. */
export type RangeOptions = Resolved<ReadOptions> & ReadGuards & (Consistency | { readonly linearizable: true });

const HEADERS = { Accept: 'application/x-ndjson' };
/** How long a node may wait for the entries that a resumed read needs. After that, the next node is tried. */
export const RESUME_WAIT_MS = 2_000;

/** The entries that the first response has promised. */
interface Range {
  readonly count: number;
  /** The seq of the first entry. It is null for a stream, whose seqs have gaps. */
  readonly from: number | null;
  /** No entry has a higher seq. */
  readonly highest: number;
  /**
   * The resume token of the highest entry; null if the response has none. A token begins with its entry's
   * seq, which `Number.parseInt` extracts.
   */
  readonly token: string | null;
}

/** The part of the range that was yielded so far. */
interface Progress {
  readonly range: Range;
  readonly count: number;
  readonly last: Position;
  /** The version of the last entry, or 0 if it has no stream. */
  readonly version: number;
}

/** The state of one `read()` call, across all its requests. */
export class RangeRead {
  /** The last seq of the log that the read covers, whatever its filter; 0 until a node has answered. */
  end = 0;
  /** The commit of the node that has answered first. */
  commit = 0;
  /** The node's first retained seq. */
  first = 1;
  /** The version of `stream` at `end`. It is null until a node has answered, and without `stream`. */
  version: number | null = null;
  /** The resume token of the first response (`Rlog-Position`); null if it has none. */
  token: string | null = null;
  /** The error of a shared request that met a silent node. It counts as this read's first failure. */
  silence: SilenceError | undefined;
  /** The progress is null until an entry was yielded. Before that, a retry starts the read afresh. */
  private progress: Progress | null = null;
  /**
   * Whether a node has answered one of this read's own requests, as opposed to a shared one (see `gather`).
   */
  private isAnswered = false;
  /** The time limit for the first entry, less the time that `gather` has spent. */
  private timeoutMs: number | undefined;
  /** The option `confirmMs`, less the time that `gather` has spent. */
  private confirmMs: number | undefined;

  constructor(
    private readonly router: ReadRouter,
    private readonly options: Omit<RangeOptions, 'minSeq'>,
    /** The entries that the node must show. */
    private readonly required: readonly Position[],
    /** Resume tokens that the node must hold. */
    private readonly holds: readonly string[] = [],
  ) {
    // Both calls only validate the options. They throw a `TypeError` if an option is invalid.
    filterQuery(options);
    checkStart(options);
    this.timeoutMs = options.timeoutMs;
    this.confirmMs = options.confirmMs;
  }

  /**
   * Whether the read can share a request with others: it reads a stream's committed entries to the end,
   * without a filter, and requires no position of the node.
   */
  get canGather(): boolean {
    const { stream, order = 'asc', from, fromTime, limit } = this.options;
    const isToEnd = stream !== undefined && order === 'asc' && (from ?? fromTime ?? limit) === undefined;
    const requiresNoPosition = this.required.length + this.holds.length === 0;
    return isToEnd && requiresNoPosition && this.committed && !isFiltering(this.options);
  }

  /**
   * Returns the read's batches, of which the first comes from a shared request (gathered-reads.ts). Whatever
   * that request does not deliver is read with `batches`.
   */
  async gather(
    reads: GatheredReads,
    iteration: Iteration,
  ): Promise<Iterable<readonly Entry[]> | AsyncIterable<readonly Entry[]>> {
    const { stream = '', fromVersion = 1, linearizable, timeoutMs, confirmMs } = this.options;
    const { clock } = this.router.nodes;
    const params = { source: linearizable ? 'linearizable' : 'any', timeoutMs: timeoutMs ?? confirmMs } as const;
    const since = performance.now();
    const sinceByClock = clock.now();
    const answer = await reads.readStream({ stream, fromVersion }, params, this.options, iteration);
    if (answer instanceof SilenceError) this.silence = answer;
    const page = answer instanceof SilenceError ? null : answer?.pages[0];
    const reachesStreamEnd = page && fromVersion + page.entries.length > page.version;
    if (reachesStreamEnd) return [page.entries];
    this.timeoutMs = timeoutMs && Math.max(0, timeoutMs - Math.floor(performance.now() - since));
    this.confirmMs = confirmMs && Math.max(0, confirmMs - (clock.now() - sinceByClock));
    // Without a token, the rest could not be tied to the page's history. So the read starts afresh, as it
    // does without a page.
    if (!page?.token || page.entries.length === 0) return this.batches(iteration);
    const { version, token, entries } = page;
    const range = { count: version - fromVersion + 1, from: null, highest: Number.parseInt(token, 10), token };
    // The master has confirmed this read, however long the page has taken to arrive.
    this.confirmMs = confirmMs;
    return this.pageAndRest(this.takeNext(entries, range), iteration);
  }

  /**
   * Yields an incomplete shared page and then the rest of the stream. The page is held back until the first
   * batch of the rest has arrived, because a trim could remove the rest while the caller works on the page.
   */
  private async *pageAndRest(page: readonly Entry[], iteration: Iteration): AsyncGenerator<readonly Entry[], void> {
    let waiting = page;
    for await (const batch of this.batches(iteration)) {
      yield waiting.concat(batch);
      waiting = [];
    }
  }

  /** Yields the entries as they arrive, one or more at a time. @throws RlogError */
  batches(iteration?: Iteration): AsyncGenerator<readonly Entry[], void> {
    if (isFiltering(this.options)) return new FilteredRead(this.pageSource(), this.options).batches(iteration);
    const { signal, explain } = this.options;
    const { timeoutMs, confirmMs, silence } = this;
    return this.router.nodes.stream(
      () => this.nextSpec(),
      (reply) => this.batchesOf(reply),
      {
        signal,
        timeoutMs,
        confirmMs,
        explain,
        silence,
        iteration,
        wait: 'bounded',
        exchange: (spec, attempt) => this.exchange(spec, attempt),
      },
    );
  }

  private pageSource(): PageSource {
    const { router } = this;
    const { nodes } = router;
    return {
      nodes,
      firstSpec: this.nextSpec(),
      firstExchange: (spec, attempt) => this.exchange(spec, attempt),
      begin: (reply) => this.begin(reply),
      specFrom: (from, highest) => this.specFrom(from, highest),
      exchangeHolding: (token) => router.route(holding(nodes, this.required.filter(hasIdentity), token)),
    };
  }

  private get committed(): boolean {
    return this.options.linearizable || this.options.committed === true;
  }

  private get step(): 1 | -1 {
    return this.options.order === 'desc' ? -1 : 1;
  }

  private nextSpec(): RequestSpec {
    const { from, fromVersion, limit, linearizable, stream, order } = this.options;
    if (this.progress !== null) {
      const { range, last, count } = this.progress;
      const rest = this.specFrom(last.seq + this.step, range.highest, range.count - count);
      // If a linearizable read began with a shared page, its rest comes from the master too, so that the read
      // does not depend on a secondary.
      if (!linearizable || this.isAnswered) return rest;
      return { ...rest, query: { ...rest.query, linearizable }, isForMaster: true };
    }
    const minSeq = this.required.length === 0 ? undefined : furthest(this.required).seq;
    const fromTime = this.options.fromTime && timeText(this.options.fromTime);
    const query = {
      from,
      fromVersion,
      fromTime,
      limit,
      // A node reads a query linearizably unless the request names its consistency.
      committed: linearizable ? undefined : this.committed,
      linearizable: linearizable || undefined,
      minSeq,
      stream,
      order,
    };
    return { path: '/messages', query, headers: HEADERS, isForMaster: linearizable };
  }

  /**
   * Returns the request that continues a read at the seq `from`. The node first waits until it shows the
   * entry `highest`, so that it can deliver the whole rest.
   */
  private specFrom(from: number, highest: number, limit?: number): RequestSpec {
    const { stream, order } = this.options;
    const { committed } = this;
    const query = { from, limit, committed, minSeq: highest, timeoutMs: RESUME_WAIT_MS, stream, order };
    return { path: '/messages', query, headers: HEADERS };
  }

  /**
   * Sends a request of this read. `holding` makes the request succeed only at a node whose log holds the
   * given positions and tokens. After the first entry, the node must hold the last yielded entry and the
   * highest entry of the range.
   */
  private async exchange(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    const { router, progress } = this;
    const { nodes } = router;
    if (progress === null) {
      // These positions go into the query parameter `holds`. A position with only a seq adds nothing to
      // `minSeq`, except that a stale node then refuses the read instead of waiting. That helps only if there
      // are other nodes to try.
      const positions = this.required.filter(
        (each) => hasIdentity(each) || (each.seq > 0 && nodes.cluster.known.length > 1),
      );
      return router.route(holding(nodes, positions, ...this.holds), this.timeoutMs)(spec, attempt);
    }
    try {
      return await router.route(holding(nodes, [progress.last], progress.range.token))(spec, attempt);
    } catch (error) {
      // A timeout means that this node has not caught up within `RESUME_WAIT_MS`. It becomes an
      // `UnreachableError`, so that the read is retried.
      if (!(error instanceof TimeoutError)) throw error;
      const message = `the read cannot resume after entry ${progress.last.seq}: ${error.message}`;
      throw new UnreachableError(message, false, { cause: error });
    }
  }

  private async *batchesOf(reply: Reply): AsyncGenerator<readonly Entry[], void> {
    const range = this.progress?.range ?? this.rangeOf(reply);
    this.isAnswered = true;
    try {
      for await (const lines of reply.lines()) {
        const arrived = lines.map((line) => reply.parse<Entry>(line));
        const batch = this.takeNext(arrived, range);
        const isWhole = batch.length === arrived.length;
        if (batch.length > 0) yield batch;
        if (!isWhole) break;
      }
    } catch (error) {
      // An error after the last entry of the range is harmless.
      if (this.count < range.count) throw error;
    }
    if (this.count < range.count)
      throw cutOffError(reply.baseUrl, new Error(`the answer lacks ${this.missing(range)}`));
  }

  /** Returns the entries up to the first one that does not continue the read, and records them as yielded. */
  private takeNext(entries: readonly Entry[], range: Range): readonly Entry[] {
    const { progress, step, count } = this;
    const requestedVersion = step === 1 ? this.options.fromVersion : undefined;
    const firstVersion = progress === null ? (requestedVersion ?? entries[0]?.version ?? 0) : progress.version + step;
    // The seqs of a stream have gaps, so its entries are checked by version.
    const isNext = ({ seq, version }: Entry, at: number): boolean =>
      range.from === null ? version === firstVersion + step * at : seq === range.from + step * (count + at);
    const end = entries.findIndex((entry, at) => count + at === range.count || !isNext(entry, at));
    const batch = end < 0 ? entries : entries.slice(0, end);
    const last = batch.at(-1);
    if (last === undefined) return batch;
    const { seq, epoch, id, version = 0 } = last;
    this.progress = { range, last: { seq, epoch, id }, version, count: count + batch.length };
    return batch;
  }

  private get count(): number {
    return this.progress?.count ?? 0;
  }

  private missing({ from, count }: Range): string {
    const received = this.count;
    if (from === null) return `${count - received} of ${count} entries`;
    return `entry ${from + this.step * received} of ${from} to ${from + this.step * (count - 1)}`;
  }

  /** Records the headers of the first response, and returns `end`. */
  private begin(reply: Reply): number {
    const { fromVersion, fromTime } = this.options;
    const version = reply.headers.get('Rlog-Version');
    if (version === null && fromVersion !== undefined) throw ignoredError(reply.baseUrl, ['fromVersion']);
    if (fromTime !== undefined && !reply.headers.has('Rlog-First')) throw ignoredError(reply.baseUrl, ['fromTime']);
    this.version = version === null ? null : Number(version);
    this.token = reply.headers.get('Rlog-Position');
    this.first = Number(reply.headers.get('Rlog-First') ?? 1);
    this.commit = Number(reply.headers.get('Rlog-Commit'));
    this.end = numberIn(reply, this.committed ? 'Rlog-Commit' : 'Rlog-Head');
    return this.end;
  }

  private rangeOf(reply: Reply): Range {
    const { stream, limit = Number.POSITIVE_INFINITY } = this.options;
    const end = this.begin(reply);
    const { token, first } = this;
    if (stream !== undefined) {
      const highest = token === null ? end : Number.parseInt(token, 10);
      return { count: numberIn(reply, 'Rlog-Count'), from: null, highest, token };
    }
    if (this.options.fromTime !== undefined) {
      const count = numberIn(reply, 'Rlog-Count');
      const highest = count === 0 ? end : Number.parseInt(headerIn(reply, 'Rlog-Position'), 10);
      return { count, from: highest - count + 1, highest, token };
    }
    const isAscending = this.step === 1;
    const from = isAscending ? Number(this.options.from ?? first) : Math.min(this.options.from ?? end, end);
    const count = Math.max(0, Math.min(limit, (isAscending ? end - from : from - first) + 1));
    return { count, from, highest: isAscending ? from + count - 1 : from, token };
  }
}

export function numberIn(reply: Reply, name: string): number {
  return Number(headerIn(reply, name));
}

export function headerIn({ baseUrl, headers }: Reply, name: string): string {
  const text = headers.get(name);
  if (text !== null) return text;
  throw new UnreachableError(`the answer of ${baseUrl} has no header ${name}; a proxy must pass on Rlog-*`, false);
}
