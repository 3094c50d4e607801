/** Asks a node for what it says of itself and of the master in `GET /state`. */

import type { RlogClient } from '#client/client';
import { RlogError } from '#client/errors';
import type { NodeReport } from '#node/state/report';

const ANSWER_MS_MAX = 3_000;

/** Null: it does not say. */
export async function reportOf(log: RlogClient): Promise<NodeReport | null> {
  try {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const { from, nodes } = await log.call<State>('GET', '/state', undefined, { signal });
    return nodes[from] ?? null;
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    return null;
  }
}

interface State {
  readonly from: string;
  readonly nodes: Readonly<Record<string, NodeReport>>;
}
