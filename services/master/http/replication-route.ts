/**
 * Serves `GET /messages/:seq/replication`: the nodes that hold the entry. With `w` or `timeoutMs` the request
 * waits, as an append does, and fails as an append does. With `holds` the response is about that entry and
 * never about another one with its seq.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { ConcurrencyLimit } from '#http/concurrency-limit';
import { invalidRequest, sendProblem } from '#http/problem';
import { parseQuery, readsQuery } from '#http/query';
import { noSuchEntry, permitSeq, seqParameter, setPosition } from '#http/reading/routes';
import { HttpClient, WAIT_MS_MAX } from '#http/wait-signal';
import { REPLICATION_QUERY } from '#node/append/wait-query';
import type { WriteConcern } from '#protocol/write-concern';
import { committedAt, problemOfOutcome } from '../appends/answer';
import type { MasterPort } from '../ports';
import { atLeader } from './at-leader';
import { requireHeld } from './held-positions';

/** The parts of the route. `defaultWriteConcern` applies to a request with only `timeoutMs`. */
interface ReplicationOptions {
  readonly master: MasterPort;
  readonly defaultWriteConcern: WriteConcern;
  /** For those who wait. */
  readonly waits: ConcurrencyLimit;
  /** Longest wait. */
  readonly waitMsMax: number;
}

/** Adds the route to `router`. */
export function addReplicationRoute(router: Router, options: ReplicationOptions): void {
  router.get(
    '/messages/:seq/replication',
    readsQuery(atLeader(options.master, (ctx) => sendReplication(ctx, options))),
  );
}

async function sendReplication(ctx: Context, options: ReplicationOptions): Promise<void> {
  const { master, defaultWriteConcern, waits, waitMsMax } = options;
  const seq = seqParameter(ctx.params.seq);
  const query = parseQuery(REPLICATION_QUERY, ctx.query);
  if ('faults' in query) return sendProblem(ctx, invalidRequest(query.faults));
  const { w, timeoutMs, holds } = query.data;
  const isStillHeld = await requireHeld(ctx, master, holds, seq);
  await permitSeq(ctx, master.reader, seq);
  if (!isStillHeld()) return sendReplication(ctx, options);
  if (w === undefined && timeoutMs === undefined) return sendState(ctx, master, seq, null);
  const boundMs = Math.min(timeoutMs ?? waitMsMax, waitMsMax, WAIT_MS_MAX);
  const request = { seq, writeConcern: w ?? defaultWriteConcern, timeoutMs: boundMs };
  const outcome = await waits.within(() => master.awaitConcern(request, new HttpClient(ctx.res)));
  if (!isStillHeld()) return sendReplication(ctx, options);
  if (outcome === null || outcome.outcome === 'trimmed') throw noSuchEntry(seq, master.reader.position());
  if (outcome.outcome === 'acknowledged') return sendState(ctx, master, seq, outcome.w);
  // This request stores nothing, so the response omits `stored: false`. It keeps `stored` for an entry that
  // may or may not stay in the log.
  const { members = {}, ...problem } = problemOfOutcome(outcome, committedAt(master));
  const { stored, ...others } = members;
  return sendProblem(ctx, { ...problem, members: stored === false ? others : members });
}

/** @param w number of nodes that the request waited for; null: it did not wait */
function sendState(ctx: Context, master: MasterPort, seq: number, w: number | null): void {
  const state = master.replication(seq);
  if (state === null) throw noSuchEntry(seq, master.reader.position());
  setPosition(ctx, master.reader.position());
  ctx.body = { seq, acks: state.acks, committed: state.committed, w: w ?? state.acks.length };
}
