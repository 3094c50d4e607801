/**
 * Defines how the client describes a request, and derives from that description whether the request may be
 * repeated and whether it may wait at the node.
 */
import type { CallKind } from './call';

/** One HTTP request. */
export interface RequestSpec {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  /** The query parameters. An undefined value is omitted, and a list repeats the parameter. */
  readonly query?: Readonly<Record<string, number | boolean | string | readonly string[] | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly isForMaster?: boolean;
  /**
   * A request other than GET may be sent twice only if this is true. The default is true for PUT, and false
   * otherwise.
   */
  readonly isIdempotent?: boolean;
  /** The address to which the request is pinned. By default, the cluster table picks an address. */
  readonly baseUrl?: string;
  /**
   * The request is a copy to the original's address. It needs a new connection, so that a load balancer can
   * pick another node.
   */
  readonly isFresh?: boolean;
  /** A status that counts as an answer, as 2xx does. */
  readonly expectedStatus?: number;
}

/** Adds the remaining time of the call as the parameter `timeoutMs`, unless the call has no deadline. */
export function withTimeout(spec: RequestSpec, leftMs: number): RequestSpec {
  return leftMs > Number.MAX_SAFE_INTEGER ? spec : { ...spec, query: { ...spec.query, timeoutMs: Math.ceil(leftMs) } };
}

export function effectOf({ method = 'GET', isIdempotent = method === 'PUT' }: RequestSpec): CallKind['effect'] {
  if (method === 'GET') return 'read';
  return isIdempotent ? 'idempotent' : 'once';
}

/**
 * Whether a healthy node may hold the request, for example until a write concern is met or an entry arrives.
 */
export function mayWait({ isForMaster, query: { minSeq, at, holds = '' } = {}, headers }: RequestSpec): boolean {
  // `holds` may be a list, and `String` makes an empty list falsy.
  return Boolean(isForMaster || minSeq || at || String(holds) || headers?.['Last-Event-ID']);
}

/**
 * Ranks how likely it is that a silent request is not lost, but waits for an absent member. The client may
 * only rarely hedge a request without evidence that the copy will help (evidence.ts). It then chooses the
 * request with the lowest rank.
 */
export const WAIT_RANK = {
  /** A healthy master answers the request at once. */
  none: 0,
  /** An append without `w` gets the master's default, which may be `all`. */
  unknown: 1,
  /**
   * The request is an append with a `w` of three or more, or it only waits for an entry (`w` or `minSeq`).
   */
  likely: 2,
  /**
   * Waiting is the usual case: `w` is `all`, or the request only waits for an entry to reach three nodes or
   * more.
   */
  usual: 3,
} as const;

/** Returns the `WAIT_RANK` of a request for the master. */
export function waitRankOf({ method, query = {} }: RequestSpec): number {
  const { w, minSeq } = query;
  const needsThree = Number(w) >= 3;
  const isWait = method !== 'POST' && (w !== undefined || Boolean(minSeq));
  if (w === 'all' || (isWait && needsThree)) return WAIT_RANK.usual;
  if (isWait || needsThree) return WAIT_RANK.likely;
  // The query of an append always has the key `w`, even if the caller has not set it.
  return 'w' in query && w === undefined ? WAIT_RANK.unknown : WAIT_RANK.none;
}

/** Returns the query string with its leading `?`, or '' if there are no parameters. */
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

/** Whether the request is a linearizable read that a secondary can serve itself. */
export function isServedBySecondaries({ path, query }: RequestSpec): boolean {
  return query?.linearizable === true && path !== '/consumers' && path !== '/backup';
}
