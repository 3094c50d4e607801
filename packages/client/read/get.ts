/** Implements `get(seq)` with `committed: false`, which shows the entry that a node holds. */
import type { Entry } from '../answers';
import { isRefusal } from '../errors';
import type { CallOptions } from '../transport/call';
import type { Exchange } from '../transport/nodes';
import type { ConsistencyOptions } from './consistency';
import type { ReadRouter } from './read-router';

/** The options of `get()`. */
export interface GetOptions extends CallOptions, ConsistencyOptions {}

/**
 * Asks any node for an entry with `GET /messages/:seq`. Returns null if it has none.
 * @throws RlogError
 */
export async function heldEntry(router: ReadRouter, seq: number, call: CallOptions): Promise<Entry | null> {
  const { nodes } = router;
  // The router asks another node if a stale node answers 404. `expectedStatus` lets the router see that
  // response, and the 404 becomes an error only after the router has accepted it.
  const routed = router.route((spec, attempt) => nodes.exchange(spec, attempt), call.timeoutMs);
  const exchange: Exchange = async (spec, attempt) => {
    const reply = await routed({ ...spec, expectedStatus: 404 }, attempt);
    if (reply.status === 404) throw await reply.refusal();
    return reply;
  };
  try {
    return await nodes.json<Entry>({ path: `/messages/${seq}` }, { ...call, exchange });
  } catch (error) {
    if (isRefusal(error, 'not-found')) return null;
    throw error;
  }
}
