/**
 * Implements the first step of `get(seq)`, which needs no master.
 *
 * A committed entry never changes. So an entry that any node shows at or below its commit is the answer of a
 * linearizable read too. Only its absence, or an entry that is not yet committed, needs a confirmation.
 */
import type { Entry } from '../answers';
import { isRefusal } from '../errors';
import type { CallOptions, ReadGuards } from '../transport/call';
import type { Exchange } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import type { Consistency, ConsistencyOptions } from './consistency';
import type { ReadRouter } from './read-router';

/** The options of `get()`. */
export interface GetOptions extends CallOptions, ConsistencyOptions {}

/** The kinds of `Rlog-Stale` with which a node's log may not be a prefix of the master's. */
const OUTSIDE_THE_LOG: readonly (string | null)[] = ['differs', 'removed'];

/**
 * Asks any node for an entry with `GET /messages/:seq`. Returns the entry or null if that answer has the
 * consistency, and `undecided` if the caller must read the seq with `GET /messages`.
 * @throws RlogError
 */
export async function entryAtAnyNode(
  router: ReadRouter,
  seq: number,
  { linearizable, committed }: Consistency,
  call: CallOptions & ReadGuards,
): Promise<Entry | null | 'undecided'> {
  const { nodes } = router;
  // The router asks another node if a stale node answers 404. `expectedStatus` lets the router see that
  // response, and the 404 becomes an error only after the router has accepted it.
  const routed = router.route((spec, attempt) => nodes.exchange(spec, attempt), call.timeoutMs);
  const exchange: Exchange = async (spec, attempt) => {
    const reply = await routed({ ...spec, expectedStatus: 404 }, attempt);
    if (reply.status === 404) throw await reply.refusal();
    return reply;
  };
  async function* judged(reply: Reply): AsyncGenerator<Entry | 'undecided', void> {
    const entry = await reply.json<Entry>();
    const isCommitted = entry.seq <= Number(reply.headers.get('Rlog-Commit'));
    const mayDiffer = linearizable && OUTSIDE_THE_LOG.includes(reply.headers.get('Rlog-Stale'));
    yield !committed || (isCommitted && !mayDiffer) ? entry : 'undecided';
  }
  try {
    for await (const found of nodes.stream(() => ({ path: `/messages/${seq}` }), judged, { ...call, exchange }))
      return found;
    throw new Error('an answer has one entry');
  } catch (error) {
    // No log has an entry 0, and `GET /messages` refuses a seq that is not a safe integer.
    const mayExist = seq >= 1 && seq < Number.MAX_SAFE_INTEGER;
    if (isRefusal(error, 'not-found')) return linearizable && mayExist ? 'undecided' : null;
    // The entry that the grant does not cover may be an uncommitted one, which a failover has replaced.
    if (committed && isRefusal(error, 'not-permitted')) return 'undecided';
    throw error;
  }
}
