/** A request as the client describes it, and what follows from that description. */
import type { CallKind } from './call';

/** One HTTP request. */
export interface RequestSpec {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  /** Undefined values are left out; a list repeats the parameter. */
  readonly query?: Readonly<Record<string, number | boolean | string | readonly string[] | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly isForMaster?: boolean;
  /** It may be sent twice. The default is true for PUT. */
  readonly isIdempotent?: boolean;
  /** Address of the node to ask. Left out: the cluster picks it. */
  readonly baseUrl?: string;
  /** It is a copy to the original's address, and so needs a new connection. */
  readonly isFresh?: boolean;
  /** A status that counts as an answer, as 2xx does. */
  readonly expectedStatus?: number;
}

/** The request with the remaining time of its call, for a node that waits. */
export function withTimeout(spec: RequestSpec, leftMs: number): RequestSpec {
  return leftMs > Number.MAX_SAFE_INTEGER ? spec : { ...spec, query: { ...spec.query, timeoutMs: Math.ceil(leftMs) } };
}

export function effectOf({ method = 'GET', isIdempotent = method === 'PUT' }: RequestSpec): CallKind['effect'] {
  if (method === 'GET') return 'read';
  return isIdempotent ? 'idempotent' : 'once';
}

export function mayWait({ isForMaster, query: { minSeq, at, holds = '' } = {}, headers }: RequestSpec): boolean {
  return Boolean(isForMaster || minSeq || at || String(holds) || headers?.['Last-Event-ID']);
}

/** The higher its rank, the likelier a silent request waits for a member that is away, and is not lost. */
export const WAIT_RANK = {
  /** A healthy master answers the request at once. */
  none: 0,
  /** An append without `w` gets the master's default, which may be `all`. */
  unknown: 1,
  /** An append needs three nodes or more, or the caller has asked to wait for an entry. */
  likely: 2,
  /** The request needs all nodes, or the caller has asked to wait for three or more. */
  usual: 3,
} as const;

/** Ranks a request for the master. */
export function waitRankOf({ method, query = {} }: RequestSpec): number {
  const { w, minSeq } = query;
  const needsThree = Number(w) >= 3;
  const isWait = method !== 'POST' && (w !== undefined || Boolean(minSeq));
  if (w === 'all' || (isWait && needsThree)) return WAIT_RANK.usual;
  if (isWait || needsThree) return WAIT_RANK.likely;
  return 'w' in query && w === undefined ? WAIT_RANK.unknown : WAIT_RANK.none;
}

export function queryOf({ query = {} }: RequestSpec): string {
  let text = '';
  for (const name in query) {
    const given = query[name];
    if (given === undefined) continue;
    for (const value of Array.isArray(given) ? given : [given]) {
      const pair = typeof value === 'string' ? new URLSearchParams([[name, value]]).toString() : `${name}=${value}`;
      text += `${text === '' ? '?' : '&'}${pair}`;
    }
  }
  return text;
}
