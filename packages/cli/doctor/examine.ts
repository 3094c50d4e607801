/** Asks each node for what `rlog doctor` judges: its health, its metrics, its clock. */
import type { Context } from '../command';
import { findNodes, type SeenNode } from '../nodes';
import { authorizationOf } from '../report';

const ANSWER_MS_MAX = 3_000;

export interface Examined extends SeenNode {
  /** LOG_NAME; null: not known. */
  readonly logName: string | null;
  /** Free bytes of the disk with the log, and DISK_FREE_MIN; null: not known. */
  readonly disk: { readonly freeBytes: number; readonly freeBytesMin: number } | null;
  /** How far the node's clock is ahead of this machine's, in ms, give or take a second; null: not known. */
  readonly aheadMs: number | null;
  /** The token may not read `/metrics`. */
  readonly isDenied?: true;
}

export async function examineNodes(context: Context): Promise<readonly Examined[]> {
  return Promise.all((await findNodes(context)).map((node) => examine(node, context)));
}

async function examine(node: SeenNode, context: Context): Promise<Examined> {
  const unknown = { ...node, logName: null, disk: null, aheadMs: null };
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
    return { ...node, logName, aheadMs, disk: freeBytes === null ? null : { freeBytes, freeBytesMin } };
  } catch {
    // It has just said how it is: what else it says is a help, and no more.
    return unknown;
  }
}

/** `Date` has whole seconds, rounded down. */
export function aheadOf(date: string | null, at: { readonly askedAt: number; readonly answeredAt: number }) {
  const said = Date.parse(date ?? '');
  return Number.isNaN(said) ? null : said + 500 - (at.askedAt + at.answeredAt) / 2;
}

/** The value of a metric with one series, in Prometheus' text format. */
export function metricIn(text: string, name: string): number | null {
  const value = new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(text)?.[1];
  return value === undefined ? null : Number(value);
}
