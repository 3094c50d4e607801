/**
 * Decides whether a read is linearizable, and has the node confirm it.
 *
 * A read is linearizable if it asks for that, or if it is a *query* that names no consistency. A query is a
 * finite read by stream, id or filter, the list of streams, or a stream's info or pages. Plain reads of the
 * log show what the node holds, so that they can be used to watch replication.
 */
import type { Context } from 'koa';
import { PROBLEM_KINDS, type Problem, ProblemError } from '../problem';
import { queryIn } from '../query';
import type { ReadingQuery } from './query';
import { type WaitParts, waitUntilShown } from './wait';

/** The longest wait of a default query for its confirmation at a secondary, or for its commit at the master. */
export const DEFAULT_WAIT_MS = 3_000;

/** A request with one of these parameters has chosen its consistency. `at` continues an earlier response. */
const CONSISTENCY_PARAMETERS = ['committed', 'linearizable', 'minSeq', 'holds', 'log', 'at'];

const ADVICE = 'To read what this node knows to be committed, which may miss recent appends, add committed=true';

/**
 * Why a read needs a confirmation:
 *
 * - `requested`: It has `linearizable=true`.
 * - `at-master`: It has that parameter, and only the master knows all of its answer.
 * - `default`: It is a query that names no consistency.
 */
export type ReadKind = 'requested' | 'at-master' | 'default';

/**
 * Each kind has its own limit. Default queries pile up at a lagging secondary, which can still send the other
 * kinds to the master.
 */
const WAITS: Readonly<Record<ReadKind, string>> = {
  requested: 'reads wait for a confirmation',
  'at-master': 'lists of consumers wait for a confirmation',
  default: 'queries wait for a confirmation',
};

/**
 * The seq up to which the read has to show the log, or the reason why this node cannot serve it. Null is for
 * a default query under a master of 0.10.0, which confirms no reads of other nodes. That query shows what the
 * node holds.
 */
export type Confirmation = { readonly head: number } | Problem | null;

export type Linearize = (ctx: Context, kind: ReadKind) => Promise<Confirmation>;

export interface ConfirmationParts extends WaitParts {
  readonly linearize: Linearize;
}

/** This node cannot serve a linearizable read, although the master may be able to. */
export class UnconfirmedRead extends ProblemError {}

/**
 * Returns the query to serve. If the read is linearizable, that query reads only committed entries, and waits
 * for the confirmed head. Throws a `ProblemError`.
 * @param route `query` if the request is a query, and `at-master` if a secondary cannot serve it linearizably
 */
export function withConsistency(
  ctx: Context,
  asked: ReadingQuery,
  route: 'plain' | 'query' | 'at-master',
  parts: ConfirmationParts,
): ReadingQuery | Promise<ReadingQuery> {
  if (asked.linearizable) return confirmed(ctx, asked, route === 'at-master' ? route : 'requested', parts);
  return route === 'query' && namesNoConsistency(ctx) ? confirmedByDefault(ctx, asked, parts) : asked;
}

export function namesNoConsistency(ctx: Context): boolean {
  const given = queryIn(ctx);
  return !CONSISTENCY_PARAMETERS.some((name) => Object.hasOwn(given, name));
}

async function confirmed(
  ctx: Context,
  asked: ReadingQuery,
  kind: ReadKind,
  { linearize, waits }: ConfirmationParts,
): Promise<ReadingQuery> {
  const confirmation = await waits.of(WAITS[kind]).within(() => linearize(ctx, kind));
  if (confirmation === null) return asked;
  if ('kind' in confirmation) throw new UnconfirmedRead(confirmation);
  return { ...asked, committed: true, linearizable: true, minSeq: Math.max(asked.minSeq, confirmation.head) };
}

/** Confirms a default query, and waits until its head is committed. A failure is never a redirect or a 504. */
async function confirmedByDefault(ctx: Context, asked: ReadingQuery, parts: ConfirmationParts): Promise<ReadingQuery> {
  try {
    const query = await confirmed(ctx, asked, 'default', parts);
    if (query.minSeq > parts.reader.position().commit)
      await waitUntilShown(ctx, { ...query, timeoutMs: DEFAULT_WAIT_MS }, parts);
    return query;
  } catch (error) {
    throw error instanceof ProblemError ? new UnconfirmedRead(withAdvice(error.problem)) : error;
  }
}

function withAdvice(problem: Problem): Problem {
  const { kind, members = {} } = problem;
  // Such a node holds another log, which `committed=true` does not show either.
  if (kind === PROBLEM_KINDS.foreignLog) return problem;
  const detail = `${problem.detail.replace(/\.$/, '')}. ${ADVICE}`;
  const headers = { 'Retry-After': '1' };
  if (kind.status === 503) return { kind, detail, members, headers };
  return { kind: kind === PROBLEM_KINDS.notMaster ? PROBLEM_KINDS.standby : PROBLEM_KINDS.recovering, detail, headers };
}
