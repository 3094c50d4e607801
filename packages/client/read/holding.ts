/**
 * Makes a request conditional on entries that the node's log must hold, with the query parameter `holds`.
 * Nodes of earlier releases refuse or ignore that parameter. The client then fetches the entries and compares
 * them itself.
 */
import type { Entry } from '../answers';
import { isRefusal, RefusedError, UnreachableError } from '../errors';
import { hasIdentity, type Position, positionText } from '../position';
import type { Attempt } from '../transport/attempt';
import type { Exchange, Nodes } from '../transport/nodes';

/**
 * Returns an exchange that succeeds only at a node whose log holds the positions.
 * @param tokens resume tokens that the log must hold too. They are not checked at a node that lacks `holds`.
 */
export function holding(nodes: Nodes, positions: readonly Position[], ...tokens: readonly (string | null)[]): Exchange {
  const holds = [...new Set(positions.map(positionText)), ...tokens.filter((token) => token !== null)];
  return async (spec, attempt) => {
    const answer = await nodes
      .exchange({ ...spec, query: { ...spec.query, holds } }, attempt)
      .catch((error: unknown) => {
        if (isHoldsUnknown(error)) return null;
        throw error;
      });
    // Release 0.1.0, which ignores unknown parameters, does not send this header.
    if (answer?.headers.has('Rlog-First')) return answer;
    const reply = answer ?? (await nodes.exchange(spec, attempt));
    for (const position of positions.filter(hasIdentity)) await compare(nodes, reply.baseUrl, position, attempt);
    return reply;
  };
}

/**
 * Returns whether a node has refused `holds` as unknown. A node that knows it says what its value "must be".
 */
function isHoldsUnknown(error: unknown): boolean {
  if (!isRefusal(error, 'invalid-request')) return false;
  const faults = (error.problem.errors ?? []) as readonly { readonly path: string; readonly message: string }[];
  return faults.some(({ path, message }) => path === 'holds' && !message.startsWith('must be'));
}

/** Throws unless the node's entry with the position's seq has the position's epoch and id. */
async function compare(nodes: Nodes, baseUrl: string, position: Position, attempt: Attempt): Promise<void> {
  const { seq } = position;
  const reply = await nodes.exchange({ baseUrl, path: `/messages/${seq}`, expectedStatus: 410 }, attempt);
  // The entry was trimmed, and a node of an earlier release shows nothing of it that could be compared.
  if (reply.status === 410) return reply.discard();
  const { epoch, id } = await reply.json<Entry>();
  if ((position.epoch ?? epoch) === epoch && (position.id ?? id) === id) return;
  const detail = `${baseUrl} has another entry with seq ${seq}`;
  // While the node's entry is uncommitted, it may be the one that gets truncated. So the error is retriable.
  if (Number(reply.headers.get('Rlog-Commit')) < seq) throw new UnreachableError(detail, false);
  const title = 'The log has another history';
  throw new RefusedError({ type: '/problems/other-history', title, status: 409, detail, seq });
}
