/** Fetches a node's report about itself from `GET /state`, and finds the master that the node follows. */

import type { RlogClient } from '#client/client';
import { RlogError } from '#client/errors';
import { redirectTargetOf } from '#client/transport/address';
import type { NodeReport } from '#node/state/report';
import type { Context } from '../command-line/command';
import { isDenial } from '../io/outcome';

const ANSWER_MS_MAX = 3_000;
/**
 * A path that a secondary must redirect or forward, because only the master serves it. Every grant permits
 * the request, because there is no entry 0.
 */
const MASTER_ONLY = '/messages/0/replication';

/**
 * Returns the report of the node that answers. The result is `denied` if the token may not read the report,
 * and null if the request fails for another reason.
 */
export async function reportOf(log: RlogClient): Promise<NodeReport | 'denied' | null> {
  try {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const { from, nodes } = await log.call<State>('GET', '/state', undefined, { signal });
    return nodes[from] ?? null;
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    return isDenial(error) ? 'denied' : null;
  }
}

interface State {
  readonly from: string;
  readonly nodes: Readonly<Record<string, NodeReport>>;
}

export interface NamedMaster {
  /** The master's name, or null if only its address is known. */
  readonly node: string | null;
  readonly httpUrl: string;
}

/**
 * Returns the master that the node at `url` follows, or null if the node follows none or does not answer. If
 * the token may not read `/state`, the master's address is taken from a redirect.
 */
export async function masterNamedBy(url: string, context: Context): Promise<NamedMaster | null> {
  const report = await reportOf(context.connect([url], 0));
  if (report !== 'denied') return report?.leader ?? null;
  const httpUrl = await redirectionAt(url, context).catch(() => null);
  return httpUrl === null ? null : { node: null, httpUrl };
}

/**
 * Returns the address to which the node redirects or forwards requests for the master, or null if it does
 * neither.
 */
async function redirectionAt(url: string, context: Context): Promise<string | null> {
  const request = { headers: authorizationOf(context), signal: AbortSignal.timeout(ANSWER_MS_MAX) };
  const { headers, body } = await fetch(url + MASTER_ONLY, { ...request, redirect: 'manual' });
  await body?.cancel();
  const location = headers.get('Location');
  return location?.endsWith(MASTER_ONLY)
    ? redirectTargetOf(location.slice(0, -MASTER_ONLY.length)).address
    : headers.get('Rlog-Master');
}

export function authorizationOf({ token }: Pick<Context, 'token'>): Record<string, string> {
  return token === null ? {} : { Authorization: `Bearer ${typeof token === 'string' ? token : token()}` };
}
