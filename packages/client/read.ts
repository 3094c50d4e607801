/**
 * Reads a range of the log whole, or fails. The headers of the first answer fix the range and its
 * history. When the body ends early, with an error or without one, the rest is requested from any
 * node whose log holds the same entries. So a reader may be as slow as it likes.
 */
import type { Entry } from './answers';
import type { CallOptions } from './call';
import { cutOffError, TimeoutError, UnreachableError } from './errors';
import { holding } from './holding';
import type { Ask } from './nodes';
import { type EntryRef, furthest, hasIdentity, type Position } from './position';
import type { ReadRouter } from './read-router';
import type { Reply } from './reply';

export interface ReadOptions extends CallOptions {
  /** First seq; the first one that is kept, when left out. */
  readonly from?: number | undefined;
  /** Maximum number of entries. */
  readonly limit?: number | undefined;
  /** Only entries that are known to be committed. */
  readonly committed?: boolean | undefined;
  /** Every entry that was acknowledged before the read, and only committed ones; asks the master. */
  readonly linearizable?: boolean | undefined;
  /** Wait until this entry is visible at the node. If it was lost, the read fails (`other-history`). */
  readonly minSeq?: EntryRef | undefined;
  /** Deadline for the first entry, in ms. After that the caller sets the pace. */
  readonly timeoutMs?: number | undefined;
}

const HEADERS = { Accept: 'application/x-ndjson' };
/** A node that lags by more than this is left for the next one. */
const RESUME_WAIT_MS = 2_000;

/** What an answer promises. Seqs are inclusive. */
interface Range {
  readonly from: number;
  readonly to: number;
  /** Resume token of entry `to`; null from a node of an earlier release. */
  readonly token: string | null;
}

/** One call of `read`. */
export class RangeRead {
  /** Null until an entry was handed over: before that, a retry starts again. */
  private progress: { readonly range: Range; readonly last: Position } | null = null;

  constructor(
    private readonly router: ReadRouter,
    private readonly options: Omit<ReadOptions, 'minSeq'>,
    /** The entries that the node must show. */
    private readonly required: readonly Position[],
  ) {}

  /** @throws RlogError */
  entries(): AsyncGenerator<Entry, void> {
    const { signal, timeoutMs } = this.options;
    return this.router.nodes.stream(
      () => this.nextAsk(),
      (reply) => this.entriesOf(reply),
      { signal, timeoutMs, wait: 'bounded', exchange: (ask, hangUp) => this.exchange(ask, hangUp) },
    );
  }

  private nextAsk(): Ask {
    const { from, limit, committed, linearizable } = this.options;
    if (this.progress === null) {
      const minSeq = this.required.length === 0 ? undefined : furthest(this.required).seq;
      const query = { from, limit, committed, linearizable, minSeq };
      return { path: '/messages', query, headers: HEADERS, isForMaster: linearizable === true };
    }
    const { range, last } = this.progress;
    const rest = { from: last.seq + 1, limit: range.to - last.seq, committed: committed || linearizable };
    return { path: '/messages', query: { ...rest, minSeq: range.to, timeoutMs: RESUME_WAIT_MS }, headers: HEADERS };
  }

  private async exchange(ask: Ask, hangUp: AbortController): Promise<Reply> {
    const { router, progress } = this;
    const { nodes } = router;
    if (progress === null) {
      // With a bare seq in `holds` a stale node refuses instead of waiting, which helps if there are others.
      const holds = this.required.filter((each) => hasIdentity(each) || (each.seq > 0 && nodes.known.length > 1));
      return router.route(holding(nodes, holds), this.options.timeoutMs)(ask, hangUp);
    }
    try {
      return await router.route(holding(nodes, [progress.last], progress.range.token))(ask, hangUp);
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error;
      const message = `the read cannot resume after entry ${progress.last.seq}: ${error.message}`;
      throw new UnreachableError(message, false, { cause: error });
    }
  }

  private async *entriesOf(reply: Reply): AsyncGenerator<Entry, void> {
    const range = this.progress?.range ?? this.rangeOf(reply);
    let next = this.progress === null ? range.from : this.progress.last.seq + 1;
    try {
      for await (const entry of reply.values<Entry>()) {
        const { seq, epoch, id } = entry;
        if (seq !== next || seq > range.to) break;
        this.progress = { range, last: { seq, epoch, id } };
        next += 1;
        yield entry;
      }
    } catch (error) {
      if (next <= range.to) throw error;
    }
    if (next <= range.to)
      throw cutOffError(reply.base, new Error(`the answer lacks entry ${next} of ${range.from} to ${range.to}`));
  }

  private rangeOf({ base, headers }: Reply): Range {
    const { committed, linearizable, limit = Number.POSITIVE_INFINITY } = this.options;
    const name = committed || linearizable ? 'Rlog-Commit' : 'Rlog-Head';
    const end = headers.get(name);
    if (end === null)
      throw new UnreachableError(`the answer of ${base} has no header ${name}; a proxy must pass on Rlog-*`, false);
    const from = Number(this.options.from ?? headers.get('Rlog-First') ?? 1);
    return { from, to: Math.min(Number(end), from + Number(limit) - 1), token: headers.get('Rlog-Position') };
  }
}
