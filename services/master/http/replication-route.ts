/**
 * Serves `GET /messages/:seq/replication`, which lists the nodes that hold an entry.
 *
 * With `w` or `timeoutMs`, the request waits for a write concern, and can fail in the same ways as an append.
 *
 * A failover can give a seq to another entry. A client can therefore pass the position of the entry that it
 * means in `holds`. The request then fails if the log no longer holds that entry.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { KindLimits } from '#http/concurrency-limit';
import { invalidRequest, sendProblem } from '#http/problem';
import { parseQuery, readsQuery } from '#http/query';
import { noSuchEntry, permitSeq, seqParameter } from '#http/reading/entry-route';
import { setPosition } from '#http/reading/headers';
import { HttpWaitingClient, WAIT_MS_MAX } from '#http/wait-signal';
import { REPLICATION_QUERY } from '#node/append/wait-query';
import { requiredAcks, type WriteConcern } from '#protocol/write-concern';
import { committedAt, problemOfOutcome } from '../appends/answer';
import type { ConcernRequest, Outcome } from '../core/append';
import type { MasterPort } from '../ports';
import { atLeader } from './at-leader';
import { requireHeld } from './held-positions';

interface ReplicationOptions {
  readonly master: MasterPort;
  /** The write concern of a request that gives `timeoutMs` but no `w`. */
  readonly defaultWriteConcern: WriteConcern;
  /** Limits the requests that wait. */
  readonly waits: KindLimits;
  /** The longest that a request may wait, whatever its `timeoutMs`. */
  readonly waitMsMax: number;
}

export function addReplicationRoute(router: Router, options: ReplicationOptions): void {
  router.get(
    '/messages/:seq/replication',
    readsQuery(atLeader(options.master, (ctx) => sendReplication(ctx, options))),
  );
}

async function sendReplication(ctx: Context, options: ReplicationOptions): Promise<void> {
  const { master, defaultWriteConcern, waitMsMax } = options;
  const seq = seqParameter(ctx.params.seq);
  const query = parseQuery(REPLICATION_QUERY, ctx.query);
  if ('faults' in query) return sendProblem(ctx, invalidRequest(query.faults));
  const { w, timeoutMs, holds } = query.data;
  const boundMs = Math.min(timeoutMs ?? waitMsMax, waitMsMax, WAIT_MS_MAX);
  const deadline = performance.now() + boundMs;
  const isStillHeld = await requireHeld(ctx, master, holds, seq, boundMs);
  // This throws unless the caller's grant covers the entry.
  await permitSeq(ctx, master.reader, seq);
  // The log can be truncated during any `await`. The request then starts over.
  if (!isStillHeld()) return sendReplication(ctx, options);
  if (w === undefined && timeoutMs === undefined) return sendState(ctx, master, seq, null);
  const leftMs = Math.max(0, Math.ceil(deadline - performance.now()));
  const request = { seq, writeConcern: w ?? defaultWriteConcern, timeoutMs: leftMs };
  const outcome = await awaitWithinLimit(ctx, request, options);
  if (!isStillHeld()) return sendReplication(ctx, options);
  if (outcome === null || outcome.outcome === 'trimmed') throw noSuchEntry(seq, master.reader.position());
  if (outcome.outcome === 'acknowledged') return sendState(ctx, master, seq, outcome.w);
  // This request appends nothing, so `stored: false` would mislead and is omitted. Any other value of
  // `stored` is kept, because it says whether the entry may stay in the log.
  const { members = {}, ...problem } = problemOfOutcome(outcome, committedAt(master));
  const { stored, ...others } = members;
  return sendProblem(ctx, { ...problem, members: stored === false ? others : members });
}

/**
 * Waits for the write concern. Each number of nodes has its own limit, so that waits for a node that is down
 * leave room for waits for a majority. At the limit, a request is answered only if it needs no wait.
 */
async function awaitWithinLimit(
  ctx: Context,
  request: ConcernRequest,
  { master, waits }: ReplicationOptions,
): Promise<Outcome | null> {
  const nodes = master.nodes().length;
  const limit = waits.of(`requests wait for w=${Math.min(requiredAcks(request.writeConcern, nodes), nodes)}`);
  const client = new HttpWaitingClient(ctx.res);
  if (!limit.isFull) return limit.within(() => master.awaitConcern(request, client));
  const outcome = await master.awaitConcern({ ...request, timeoutMs: 0 }, client);
  if (outcome?.outcome === 'unresolved' && outcome.problem === 'write-concern-timeout') throw limit.refusal();
  return outcome;
}

/**
 * Sends the nodes that hold the entry now.
 * @param w the number of nodes that the request waited for, or null if it did not wait
 */
function sendState(ctx: Context, master: MasterPort, seq: number, w: number | null): void {
  const state = master.replication(seq);
  if (state === null) throw noSuchEntry(seq, master.reader.position());
  setPosition(ctx, master.reader.position());
  ctx.body = { seq, acks: state.acks, committed: state.committed, w: w ?? state.acks.length };
}
