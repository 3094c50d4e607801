/**
 * Reads a range of the log whole, or fails. The headers of the first answer fix the range and its
 * history. When the body ends early, with an error or without one, the rest is requested from any
 * node whose log holds the same entries. So a reader may be as slow as it likes.
 */
import type { Entry } from '../answers';
import { cutOffError, SilenceError, TimeoutError, UnreachableError } from '../errors';
import type { Names } from '../options';
import { type EntryRef, furthest, hasIdentity, type Position } from '../position';
import type { Attempt } from '../transport/attempt';
import type { CallOptions } from '../transport/call';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import type { Iteration } from './abandon';
import { explainOldNode, FILTER, type Filter, filterQuery, ignoredError, isFiltering } from './filter';
import { FilteredRead, type PageSource } from './filtered-read';
import type { GatheredReads } from './gathered-reads';
import { holding } from './holding';
import type { Resolved } from './oldest';
import type { ReadRouter } from './read-router';
import { checkStart } from './start';

export interface ReadOptions extends CallOptions, Filter {
  /** Only the entries of this stream. The read fails (`trimmed`) rather than omit a trimmed one. */
  readonly stream?: string | undefined;
  /** `desc`: newest first. */
  readonly order?: 'asc' | 'desc' | undefined;
  /** The seq to begin at. Left out: the first one that is kept; 1 with `stream`; the last with `desc`. */
  readonly from?: number | undefined;
  /** With `stream`, in place of `from`: the version to begin at, or the oldest one that is retained. */
  readonly fromVersion?: number | 'oldest' | undefined;
  /** In place of `from`: begin with the first entry whose `ts` is not earlier. */
  readonly fromTime?: Date | undefined;
  /** Maximum number of entries. */
  readonly limit?: number | undefined;
  /** Only entries that are known to be committed. The default is true with `stream` or `prefix`. */
  readonly committed?: boolean | undefined;
  /** Every entry that was acknowledged before the read, and only committed ones; asks the master. */
  readonly linearizable?: boolean | undefined;
  /** Wait until this entry is visible at the node. If it was lost, the read fails (`other-history`). */
  readonly minSeq?: EntryRef | undefined;
  /** Deadline for the first entry, in ms. After that the caller sets the pace. */
  readonly timeoutMs?: number | undefined;
}

export const READ: Names<ReadOptions> = {
  signal: true,
  timeoutMs: true,
  from: true,
  fromVersion: true,
  fromTime: true,
  limit: true,
  committed: true,
  linearizable: true,
  minSeq: true,
  stream: true,
  order: true,
  ...FILTER,
};

export type RangeOptions = Resolved<ReadOptions>;

const HEADERS = { Accept: 'application/x-ndjson' };
/** A node that lags by more than this is left for the next one. */
export const RESUME_WAIT_MS = 2_000;

/** What an answer promises. */
interface Range {
  readonly count: number;
  /** Seq of its first entry; null for a stream, whose seqs have gaps. */
  readonly from: number | null;
  /** No entry has a higher seq. */
  readonly highest: number;
  /** Resume token of the highest entry; null from a node of an earlier release. */
  readonly token: string | null;
}

/** The entries that were handed over. */
interface Progress {
  readonly range: Range;
  readonly count: number;
  readonly last: Position;
  /** Of the last entry; 0 outside a stream. */
  readonly version: number;
}

/** One call of `read`. */
export class RangeRead {
  /** The last seq of the log that the read covers, whatever its filter; 0 until a node has answered. */
  end = 0;
  /** The node's first retained seq. */
  first = 1;
  /** The version of `stream` at `end`; null until a node has answered, and from a node of an earlier release. */
  version: number | null = null;
  /** Resume token of the first answer (`Rlog-Position`); null if it has none. */
  token: string | null = null;
  /** As `RequestOptions.silence`. */
  silence: SilenceError | undefined;
  /** Null until an entry was handed over: before that, a retry starts again. */
  private progress: Progress | null = null;
  /** A request of its own was answered; a shared page does not count. */
  private isAnswered = false;
  /** What `gather` has left of the time until the first entry. */
  private timeoutMs: number | undefined;

  constructor(
    private readonly router: ReadRouter,
    private readonly options: Omit<RangeOptions, 'minSeq'>,
    /** The entries that the node must show. */
    private readonly required: readonly Position[],
    /** Resume tokens that the node must hold. */
    private readonly holds: readonly string[] = [],
  ) {
    filterQuery(options);
    checkStart(options);
    this.timeoutMs = options.timeoutMs;
  }

  /** Whether it reads a stream's committed entries to the end, and requires no position of the node. */
  get canGather(): boolean {
    const { stream, order = 'asc', from, fromTime, limit, linearizable = false } = this.options;
    const isToEnd = stream !== undefined && order === 'asc' && (from ?? fromTime ?? limit) === undefined;
    const isPlain = typeof linearizable === 'boolean' && this.required.length + this.holds.length === 0;
    return isToEnd && isPlain && this.committed === true && !isFiltering(this.options);
  }

  /** As `batches`, but the first page comes from a request that other reads share. */
  async gather(
    reads: GatheredReads,
    iteration: Iteration,
  ): Promise<Iterable<readonly Entry[]> | AsyncIterable<readonly Entry[]>> {
    const { stream = '', fromVersion = 1, linearizable, timeoutMs } = this.options;
    const source = linearizable === true ? 'linearizable' : 'any';
    const since = performance.now();
    const answer = await reads.readStream({ stream, fromVersion }, { source, timeoutMs }, this.options, iteration);
    if (answer instanceof SilenceError) this.silence = answer;
    const page = answer instanceof SilenceError ? null : answer?.pages[0];
    if (page && fromVersion + page.entries.length > page.version) return [page.entries];
    this.timeoutMs = timeoutMs && Math.max(0, timeoutMs - Math.floor(performance.now() - since));
    if (!page?.token || page.entries.length === 0) return this.batches(iteration);
    const { version, token, entries } = page;
    const range = { count: version - fromVersion + 1, from: null, highest: Number.parseInt(token, 10), token };
    return this.behind(this.takeNext(entries, range), iteration);
  }

  /** The page waits for the first batch of the rest, because a trim could take that while the caller works. */
  private async *behind(page: readonly Entry[], iteration: Iteration): AsyncGenerator<readonly Entry[], void> {
    let waiting = page;
    for await (const batch of this.batches(iteration)) {
      yield waiting.concat(batch);
      waiting = [];
    }
  }

  /** Yields the entries as they arrive, one or more at a time. @throws RlogError */
  batches(iteration?: Iteration): AsyncGenerator<readonly Entry[], void> {
    if (isFiltering(this.options)) return new FilteredRead(this.pageSource(), this.options).batches(iteration);
    const { signal } = this.options;
    const { timeoutMs, silence } = this;
    return this.router.nodes.stream(
      () => this.nextSpec(),
      (reply) => this.batchesOf(reply),
      {
        signal,
        timeoutMs,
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
      exchangeHolding: (token) => {
        const send = router.route(holding(nodes, this.required.filter(hasIdentity), token));
        return (spec, attempt) => send(spec, attempt).catch(explainOldNode);
      },
    };
  }

  /** A version that a failover truncates is given again, so streams are read as committed by default. */
  private get committed(): boolean | undefined {
    const { committed, stream, prefix } = this.options;
    return stream === undefined && prefix === undefined ? committed : (committed ?? true);
  }

  private get step(): 1 | -1 {
    return this.options.order === 'desc' ? -1 : 1;
  }

  /** Nodes of earlier releases refuse `order` even with its default. */
  private get selection(): RequestSpec['query'] {
    const { stream, order } = this.options;
    return { stream, order: order === 'asc' ? undefined : order };
  }

  private nextSpec(): RequestSpec {
    const { from, fromVersion, limit, linearizable } = this.options;
    if (this.progress !== null) {
      const { range, last, count } = this.progress;
      const rest = this.specFrom(last.seq + this.step, range.highest, range.count - count);
      // The rest of a shared page comes from the master too, so that the read does not depend on a secondary.
      if (linearizable !== true || this.isAnswered) return rest;
      return { ...rest, query: { ...rest.query, linearizable }, isForMaster: true };
    }
    const minSeq = this.required.length === 0 ? undefined : furthest(this.required).seq;
    const fromTime = this.options.fromTime?.toISOString();
    const query = {
      from,
      fromVersion,
      fromTime,
      limit,
      committed: this.committed,
      linearizable,
      minSeq,
      ...this.selection,
    };
    return { path: '/messages', query, headers: HEADERS, isForMaster: linearizable === true };
  }

  private specFrom(from: number, highest: number, limit?: number): RequestSpec {
    const committed = this.committed || this.options.linearizable;
    const query = { from, limit, committed, minSeq: highest, timeoutMs: RESUME_WAIT_MS, ...this.selection };
    return { path: '/messages', query, headers: HEADERS };
  }

  private async exchange(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    const { router, progress } = this;
    const { nodes } = router;
    if (progress === null) {
      // With a bare seq in `holds` a stale node refuses instead of waiting, which helps if there are others.
      const holds = this.required.filter(
        (each) => hasIdentity(each) || (each.seq > 0 && nodes.cluster.known.length > 1),
      );
      return router
        .routeRead(holding(nodes, holds, ...this.holds), this.timeoutMs)(spec, attempt)
        .catch(explainOldNode);
    }
    try {
      return await router.route(holding(nodes, [progress.last], progress.range.token))(spec, attempt);
    } catch (error) {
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
      if (this.count < range.count) throw error;
    }
    if (this.count < range.count)
      throw cutOffError(reply.baseUrl, new Error(`the answer lacks ${this.missing(range)}`));
  }

  /** The entries up to the first one that does not continue the read. They count as handed over. */
  private takeNext(entries: readonly Entry[], range: Range): readonly Entry[] {
    const { progress, step, count } = this;
    const asked = step === 1 ? this.options.fromVersion : undefined;
    const firstVersion = progress === null ? (asked ?? entries[0]?.version ?? 0) : progress.version + step;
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

  /** Takes the headers of the first answer. @returns `end` */
  private begin(reply: Reply): number {
    const { fromVersion, fromTime, linearizable } = this.options;
    const version = reply.headers.get('Rlog-Version');
    if (version === null && fromVersion !== undefined) throw ignoredError(reply.baseUrl, ['fromVersion']);
    if (fromTime !== undefined && !reply.headers.has('Rlog-First')) throw ignoredError(reply.baseUrl, ['fromTime']);
    this.version = version === null ? null : Number(version);
    this.token = reply.headers.get('Rlog-Position');
    this.first = Number(reply.headers.get('Rlog-First') ?? 1);
    this.end = numberIn(reply, this.committed || linearizable ? 'Rlog-Commit' : 'Rlog-Head');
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
