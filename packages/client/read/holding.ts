/** Makes a request conditional on entries that the node's log must hold, with the query parameter `holds`. */
import { type Position, positionText } from '../position';
import type { Exchange, Nodes } from '../transport/nodes';
import { ignoredError } from './filter';

/** Returns an exchange that succeeds only at a node whose log holds the positions and the resume tokens. */
export function holding(nodes: Nodes, positions: readonly Position[], ...tokens: readonly (string | null)[]): Exchange {
  const holds = [...new Set(positions.map(positionText)), ...tokens.filter((token) => token !== null)];
  return async (spec, attempt) => {
    const reply = await nodes.exchange({ ...spec, query: { ...spec.query, holds } }, attempt);
    // The body does not show whether `holds` was checked, so a node's headers are required.
    if (holds.length > 0 && !reply.headers.has('Rlog-First')) throw ignoredError(reply.baseUrl, ['holds']);
    return reply;
  };
}
