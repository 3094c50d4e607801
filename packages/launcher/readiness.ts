/** Queries the launcher's nodes over HTTP, for their liveness, readiness and health. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import * as http from 'node:http';
import * as https from 'node:https';
import { json } from 'node:stream/consumers';
import { messageOf } from './broker/launch-error';
import { retry } from './broker/retry';
import type { NodePlan } from './node-plan';

/** The pause between two polls of one node. */
const POLL_MS = 100;
/** The timeout of one request. */
const ANSWER_MS_MAX = 2_000;

/** The fields of `/health` that the launcher uses. */
export interface NodeHealth {
  /** The current role, `master` or `secondary`. It can differ from the planned role if any node may lead. */
  readonly role?: string;
  /** The first retained seq. */
  readonly first?: number;
  /** The last durable seq of a master. */
  readonly head?: number;
  /** The last durable seq of a secondary. */
  readonly applied?: number;
  /** The log id, or null if the node belongs to no log. */
  readonly log?: string | null;
  /** A description of what a recovering master is waiting for. */
  readonly waitingFor?: string;
  /**
   * All members that a master knows. They can include nodes from an earlier start that are not running now.
   */
  readonly secondaries?: readonly { readonly id: string }[];
}

/** The node to query: its URL, and the certificate to present if it speaks HTTPS. */
interface QueriedNode extends Pick<NodePlan, 'url' | 'certificate'> {
  /**
   * If this is false, no request is sent: the node does not listen yet, so an answer would come from another
   * process.
   */
  readonly isListening?: boolean;
}

/**
 * Polls `/readyz`, and returns null as soon as the node is ready. Returns the reason why it is not ready
 * after `boundMs`, or at once if the node was removed from the log.
 *
 * @throws the abort signal's reason
 */
export async function awaitReady(node: QueriedNode, boundMs: number, signal: AbortSignal): Promise<string | null> {
  try {
    return await retry(() => requireReady(node), { boundMs, everyMs: POLL_MS, signal });
  } catch (error) {
    signal.throwIfAborted();
    return messageOf(error);
  }
}

/**
 * Polls `/livez` until the node gives any answer, `boundMs` has passed, or the signal aborts. Never rejects.
 */
export async function awaitAnswer(node: QueriedNode, boundMs: number, signal: AbortSignal): Promise<void> {
  await retry(() => ask(node, '/livez'), { boundMs, everyMs: POLL_MS, signal }).catch(() => undefined);
}

export function isRemoved(notReady: string | null): boolean {
  return notReady?.startsWith('removed:') === true;
}

/**
 * Asks `/readyz` once. Returns null if the node is ready, and the reason if the node was removed, which
 * waiting would not change. Throws in every other case, so that the caller retries.
 */
async function requireReady(node: QueriedNode): Promise<string | null> {
  const { status, body } = await ask(node, '/readyz').catch((error) => {
    throw new Error(`does not answer (${error.code ?? error.message})`);
  });
  // The reason is shown within a sentence, so its full stop is dropped.
  const reason = String((body as { readonly detail?: unknown }).detail ?? status).replace(/\.$/, '');
  if (status === 200) return null;
  if (isRemoved(reason)) return reason;
  throw new Error(reason);
}

/** Returns the node's `/health`, or null if the request fails or its status is not 200. */
export async function readHealth(node: QueriedNode, apiToken: string | null): Promise<NodeHealth | null> {
  return askHealth(node, apiToken)
    .then(({ status, body }) => (status === 200 ? (body as NodeHealth) : null))
    .catch(() => null);
}

/**
 * Waits without a deadline until the node is ready or removed and answers `/health`, and returns that answer.
 *
 * @throws an Error if the answer's status is not 200, or the abort signal's reason
 */
export async function awaitHealth(
  node: QueriedNode,
  apiToken: string | null,
  signal: AbortSignal,
): Promise<NodeHealth> {
  const askIfReady = () => requireReady(node).then(() => askHealth(node, apiToken));
  const { status, body } = await retry(askIfReady, { boundMs: Number.POSITIVE_INFINITY, everyMs: POLL_MS, signal });
  if (status !== 200) throw new Error(`/health answers with status ${status}`);
  return body as NodeHealth;
}

function askHealth(node: QueriedNode, apiToken: string | null): ReturnType<typeof ask> {
  return ask(node, '/health', apiToken === null ? {} : { authorization: `Bearer ${apiToken}` });
}

/**
 * Sends a GET request to one of the launcher's nodes. The node's certificate is not verified, because the
 * launcher has supplied that certificate itself. Under mutual TLS, `certificate` is the client certificate.
 */
async function ask(
  { url, certificate, isListening }: QueriedNode,
  path: string,
  headers = {},
): Promise<{ status: number; body: unknown }> {
  if (isListening === false) throw new Error('not listening');
  const options = { headers, agent: false, signal: AbortSignal.timeout(ANSWER_MS_MAX) };
  const request =
    certificate === null
      ? http.get(`${url}${path}`, options)
      : https.get(`${url}${path}`, { ...options, ...(await readPair(certificate)), rejectUnauthorized: false });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  return { status: response.statusCode ?? 0, body: await json(response) };
}

async function readPair({
  cert,
  key,
}: NonNullable<QueriedNode['certificate']>): Promise<{ cert: Buffer; key: Buffer }> {
  return { cert: await readFile(cert), key: await readFile(key) };
}
