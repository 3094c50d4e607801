/**
 * Sends a request to another node of the log. There is no limit of time for the response, since an append may
 * wait for an hour.
 *
 * Where nodes take only clients with a certificate (HTTP_TLS_CLIENT_CA_FILE), this one shows its peer
 * certificate and trusts its peer authorities. Without, the authorities are those that Node.js knows.
 */

import {
  request as askByHttp,
  type ClientRequest,
  Agent as HttpAgent,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import { request as askByHttps, Agent as HttpsAgent } from 'node:https';
import type { Readable } from 'node:stream';
import type { ServerCertificateFiles } from '#process/certificate-files';

/** A host that takes no connection is given up then. */
const CONNECT_MS_MAX = 2_000;

/**
 * An idle connection is closed long before the other side would. If that closed it just as a request left,
 * it would not be known whether an append has arrived.
 */
const POOL = { keepAlive: true, timeout: 2_000, maxFreeSockets: 64 };

interface Asked {
  readonly method?: string;
  readonly headers?: Readonly<OutgoingHttpHeaders>;
  /** Stays unread unless a connection is made. What the node does not take of it is discarded. */
  readonly body?: Readable | undefined;
  readonly signal: AbortSignal;
}

/** Sends a request. Resolves with the response once its headers are there; rejects with `Unanswered`. */
export type AskNode = (url: string, asked: Asked) => Promise<IncomingMessage>;

/** No response came. */
export class Unanswered extends Error {
  override readonly name = 'Unanswered';

  /** The node's host accepted the connection, and then closed it. */
  readonly isDropped: boolean;

  constructor(
    cause: NodeJS.ErrnoException,
    /** Whether the node may have got the request. */
    readonly wasSent: boolean,
  ) {
    super(cause.message === '' ? String(cause.code) : cause.message, { cause });
    this.isDropped = cause.code === 'ECONNRESET' || cause.code === 'EPIPE';
  }
}

/**
 * @param certificate that of this node; null: it speaks plain HTTP
 * @param options `reusesConnections`: for many requests; otherwise each has a connection of its own
 */
export function askNodesWith(certificate: ServerCertificateFiles | null, { reusesConnections = false } = {}): AskNode {
  const agents = reusesConnections ? { http: new HttpAgent(POOL), https: new HttpsAgent(POOL) } : null;
  return (url, { method = 'GET', headers, body, signal }) => {
    const isSecure = url.startsWith('https:');
    const options = { method, headers: { ...headers }, agent: agents?.[isSecure ? 'https' : 'http'] ?? false, signal };
    return new Promise((resolve, reject) => {
      const outgoing = isSecure
        ? askByHttps(url, { ...options, ...certificate?.peer?.current() })
        : askByHttp(url, options);
      let isConnected = false;
      const timer = setTimeout(() => outgoing.destroy(new Error('it does not accept connections')), CONNECT_MS_MAX);
      const send = (): void => {
        isConnected = true;
        clearTimeout(timer);
        if (body !== undefined) upload(body, outgoing);
      };
      outgoing.once('socket', (socket) => {
        if (outgoing.reusedSocket) send();
        else socket.once(isSecure ? 'secureConnect' : 'connect', send);
      });
      outgoing.once('response', resolve);
      outgoing.on('error', (error) => {
        clearTimeout(timer);
        reject(new Unanswered(error, isConnected));
      });
      if (body === undefined) outgoing.end();
    });
  };
}

/** Sends the body until it ends, the connection fails, or the node refuses it by answering early. */
function upload(body: Readable, outgoing: ClientRequest): void {
  // Sends the headers, which the node may refuse at once. As a buffer, so that they leave as Latin-1.
  if (body.readableLength === 0) outgoing.write(Buffer.alloc(0));
  body.pipe(outgoing);
  const discardRest = (): void => void body.unpipe(outgoing).resume();
  outgoing.once('close', discardRest).once('response', (response) => {
    if (outgoing.writableEnded) return;
    discardRest();
    response.once('close', () => outgoing.destroy());
  });
}

/** Reads a response to its end, as JSON. Rejects when the body is cut short or is not JSON. */
export async function jsonOf(response: IncomingMessage): Promise<unknown> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  return JSON.parse(text);
}

/** The URL of a path at a node, whose own URL may have a path too. */
export function urlAt(node: string, path: string): string {
  return `${node.replace(/\/$/, '')}${path}`;
}
