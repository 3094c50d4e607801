/**
 * Looks up an entry by its id, linearizably. `update()` uses this to learn whether an earlier attempt was
 * stored.
 */
import type { Entry } from '../answers';
import { isRefusal } from '../errors';
import type { CallOptions } from '../transport/call';
import type { Nodes } from '../transport/nodes';

/**
 * The entry, or why there is none to show. `foreign` means that the caller's grant may not read it. Null
 * means that the log has no such id, or that the id has expired under the nodes' setting `ID_RETENTION`.
 */
export type FoundId = Entry | 'trimmed' | 'foreign' | null;

/** @throws RlogError */
export async function findId(nodes: Nodes, id: string, options: CallOptions): Promise<FoundId> {
  const spec = { path: '/messages', query: { id, linearizable: true }, isForMaster: true };
  try {
    const [entry = null] = await nodes.json<readonly Entry[]>(spec, { ...options, wait: 'bounded' });
    return entry;
  } catch (error) {
    if (isRefusal(error, 'trimmed')) return 'trimmed';
    if (isRefusal(error, 'not-permitted')) return 'foreign';
    throw error;
  }
}
