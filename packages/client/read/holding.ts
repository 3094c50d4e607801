/**
 * Makes a request conditional on entries that the node's log must hold (`holds`). Nodes of earlier
 * releases refuse or ignore that parameter; the client then fetches and compares the entries.
 */
import type { Entry } from '../answers';
import { isRefusal, RefusedError, UnreachableError } from '../errors';
import { hasIdentity, type Position, positionText } from '../position';
import type { Attempt } from '../transport/attempt';
import type { Exchange, Nodes } from '../transport/nodes';

/** @param tokens resume tokens that the log must hold too, where the node can check them */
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

/** A node that knows the parameter says what its value must be. */
function isHoldsUnknown(error: unknown): boolean {
  if (!isRefusal(error, 'invalid-request')) return false;
  const faults = (error.problem.errors ?? []) as readonly { readonly path: string; readonly message: string }[];
  return faults.some(({ path, message }) => path === 'holds' && !message.startsWith('must be'));
}

async function compare(nodes: Nodes, baseUrl: string, position: Position, attempt: Attempt): Promise<void> {
  const { seq } = position;
  const reply = await nodes.exchange({ baseUrl, path: `/messages/${seq}`, expectedStatus: 410 }, attempt);
  // Such a node shows nothing of a trimmed entry that could be compared.
  if (reply.status === 410) return reply.discard();
  const { epoch, id } = await reply.json<Entry>();
  if ((position.epoch ?? epoch) === epoch && (position.id ?? id) === id) return;
  const detail = `${baseUrl} has another entry with seq ${seq}`;
  // Until that entry is committed, this node may be the one that has to truncate.
  if (Number(reply.headers.get('Rlog-Commit')) < seq) throw new UnreachableError(detail, false);
  const title = 'The log has another history';
  throw new RefusedError({ type: '/problems/other-history', title, status: 409, detail, seq });
}
