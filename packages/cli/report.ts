/** Asks a node for what it says of itself and of the master in `GET /state`. */

import type { RlogClient } from '#client/client';
import { RlogError } from '#client/errors';
import type { NodeReport } from '#node/state/report';
import type { Context } from './command';
import { isDenial } from './outcome';

const ANSWER_MS_MAX = 3_000;
/** Only the master serves it, and every grant may ask for it, because there is no entry 0. */
const MASTER_ONLY = '/messages/0/replication';

/** Null: it does not answer. `denied`: the token may not read the report. */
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
  /** Null: only its address is known. */
  readonly node: string | null;
  readonly httpUrl: string;
}

/** The master that the node at this address follows; null: none, or it does not answer. */
export async function masterNamedBy(url: string, context: Context): Promise<NamedMaster | null> {
  const report = await reportOf(context.connect([url], 0));
  if (report !== 'denied') return report?.leader ?? null;
  const httpUrl = await redirectionAt(url, context).catch(() => null);
  return httpUrl === null ? null : { node: null, httpUrl };
}

/** Where the node sends or forwards a request for the master. */
async function redirectionAt(url: string, context: Context): Promise<string | null> {
  const request = { headers: authorizationOf(context), signal: AbortSignal.timeout(ANSWER_MS_MAX) };
  const { headers, body } = await fetch(url + MASTER_ONLY, { ...request, redirect: 'manual' });
  await body?.cancel();
  const location = headers.get('Location');
  return location?.endsWith(MASTER_ONLY) ? location.slice(0, -MASTER_ONLY.length) : headers.get('Rlog-Master');
}

export function authorizationOf({ token }: Pick<Context, 'token'>): Record<string, string> {
  return token === null ? {} : { Authorization: `Bearer ${typeof token === 'string' ? token : token()}` };
}
