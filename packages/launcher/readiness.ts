/** What the nodes say of themselves over HTTP: whether they are ready, and their health. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import * as http from 'node:http';
import * as https from 'node:https';
import { json } from 'node:stream/consumers';
import { messageOf } from './broker/launch-error';
import { retry } from './broker/retry';
import type { NodePlan } from './node-plan';

/** Between two questions to one node. */
const ASK_EVERY_MS = 100;
/** For one answer. */
const ANSWER_MS_MAX = 2_000;

/**
 * The part of /health that is shown. Entries: `head` of a master, `applied` of a secondary. `log`:
 * an id; null: it belongs to none. `waitingFor`: what would end a master's recovery.
 */
export interface NodeHealth {
  /** `master` or `secondary`: where any node may lead, what it is now. */
  readonly role?: string;
  /** The first entry that is kept. */
  readonly first?: number;
  readonly head?: number;
  readonly applied?: number;
  readonly log?: string | null;
  readonly waitingFor?: string;
  /** All members that a master knows, this start's or an earlier one's. */
  readonly secondaries?: readonly { readonly id: string }[];
}

/** Where a node is asked, and the files of its certificate when it speaks HTTPS. */
interface Asked extends Pick<NodePlan, 'url' | 'certificate'> {
  /** False: only another process could answer at its address. */
  readonly isListening?: boolean;
}

/**
 * Returns null as soon as the node is ready, or, when the time is over or it was removed, why it is not.
 * @throws the signal's reason when aborted.
 */
export async function awaitReady(node: Asked, boundMs: number, signal: AbortSignal): Promise<string | null> {
  try {
    return await retry(() => requireReady(node), { boundMs, everyMs: ASK_EVERY_MS, signal });
  } catch (error) {
    signal.throwIfAborted();
    return messageOf(error);
  }
}

/** Returns as soon as the node answers at all, when the time is over, or when the signal aborts. */
export async function awaitAnswer(node: Asked, boundMs: number, signal: AbortSignal): Promise<void> {
  await retry(() => ask(node, '/livez'), { boundMs, everyMs: ASK_EVERY_MS, signal }).catch(() => undefined);
}

export function isRemoved(notReady: string | null): boolean {
  return notReady?.startsWith('removed:') === true;
}

/** Resolves with null, or with a reason that waiting does not change. */
async function requireReady(node: Asked): Promise<string | null> {
  const { status, body } = await ask(node, '/readyz').catch((error) => {
    throw new Error(`does not answer (${error.code ?? error.message})`);
  });
  // It is shown within a sentence.
  const reason = String((body as { readonly detail?: unknown }).detail ?? status).replace(/\.$/, '');
  if (status === 200) return null;
  if (isRemoved(reason)) return reason;
  throw new Error(reason);
}

/** null when it cannot be had. */
export async function readHealth(node: Asked, apiToken: string | null): Promise<NodeHealth | null> {
  return ask(node, '/health', apiToken === null ? {} : { authorization: `Bearer ${apiToken}` })
    .then(({ status, body }) => (status === 200 ? (body as NodeHealth) : null))
    .catch(() => null);
}

/**
 * Asks a node of our own. Its certificate is the one that we gave it, so it proves nothing; a node
 * that wants to see a client's is shown the same one.
 */
async function ask(
  { url, certificate, isListening }: Asked,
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

async function readPair({ cert, key }: NonNullable<Asked['certificate']>): Promise<{ cert: Buffer; key: Buffer }> {
  return { cert: await readFile(cert), key: await readFile(key) };
}
