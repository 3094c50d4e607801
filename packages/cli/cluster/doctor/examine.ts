/**
 * Collects the facts that judge.ts evaluates for `rlog doctor`: each node's health, some of its metrics, and
 * the offset of its clock.
 */
import type { Context } from '#cli/command-line/command';
import { findNodes, type SeenNode } from '../nodes';
import { authorizationOf } from '../report';

const ANSWER_MS_MAX = 3_000;

export interface Examined extends SeenNode {
  /** The node's LOG_NAME, or null if it is unknown. */
  readonly logName: string | null;
  /** The free space on the log's disk and the node's DISK_FREE_MIN, or null if they are unknown. */
  readonly disk: { readonly freeBytes: number; readonly freeBytesMin: number } | null;
  /**
   * The time by which the node's clock is ahead of this machine's, in milliseconds, or null if it is unknown.
   * It is accurate to about a second.
   */
  readonly aheadMs: number | null;
  /**
   * Whether the node uses a default login at the broker. It is absent if that is unknown, or if the node
   * needs no credential.
   */
  readonly hasDefaultLogin?: boolean;
  /** The token may not read `/metrics`. */
  readonly isDenied?: true;
}

export async function examineNodes(context: Context): Promise<readonly Examined[]> {
  return Promise.all((await findNodes(context)).map((node) => examine(node, context)));
}

async function examine(node: SeenNode, context: Context): Promise<Examined> {
  const unknown = { ...node, logName: null, disk: null, aheadMs: null };
  // Behind a load balancer (`isBalanced`), the metrics could come from another node than the health did.
  if (node.health === null || node.isBalanced) return unknown;
  const headers = authorizationOf(context);
  const askedAt = Date.now();
  try {
    const response = await fetch(`${node.url}/metrics`, { headers, signal: AbortSignal.timeout(ANSWER_MS_MAX) });
    const aheadMs = aheadOf(response.headers.get('Date'), { askedAt, answeredAt: Date.now() });
    const text = await response.text();
    if (response.status === 401 || response.status === 403) return { ...unknown, aheadMs, isDenied: true };
    const freeBytes = metricIn(text, 'rlog_store_free_bytes');
    const freeBytesMin = metricIn(text, 'rlog_store_free_min_bytes') ?? 0;
    const logName = /^rlog_build_info\{.*\blog="([\w-]+)"/m.exec(text)?.[1] ?? null;
    const disk = freeBytes === null ? null : { freeBytes, freeBytesMin };
    const defaultLogin = metricIn(text, 'rlog_broker_default_login');
    return { ...node, logName, aheadMs, disk, ...(defaultLogin !== null && { hasDefaultLogin: defaultLogin === 1 }) };
  } catch {
    // The node has just answered `/health`. Its metrics only add detail, so their failure is not reported.
    return unknown;
  }
}

/**
 * Estimates by how many milliseconds a node's clock is ahead, from the `Date` header of a response. Returns
 * null without a valid header. The header is rounded down to whole seconds, so half a second is added. The
 * result is compared with the midpoint of the request.
 */
export function aheadOf(date: string | null, at: { readonly askedAt: number; readonly answeredAt: number }) {
  const said = Date.parse(date ?? '');
  return Number.isNaN(said) ? null : said + 500 - (at.askedAt + at.answeredAt) / 2;
}

/**
 * Returns the value of a metric with one series from Prometheus' text format, or null if the metric is
 * absent.
 */
export function metricIn(text: string, name: string): number | null {
  const value = new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(text)?.[1];
  return value === undefined ? null : Number(value);
}
