/**
 * Sends an HTTP request to another node of the log. The response has no timeout, because an append may wait
 * for an hour.
 *
 * If the nodes require client certificates (HTTP_TLS_CLIENT_CA_FILE), this node presents its peer certificate
 * and trusts its peer CAs. Otherwise it trusts the CAs of Node.js.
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

/** The timeout for establishing a connection. */
const CONNECT_MS_MAX = 2_000;

/**
 * The pool closes an idle connection long before the other node would. If the other node closed it just as a
 * request was sent, nobody would know whether an append has arrived.
 */
const POOL = { keepAlive: true, timeout: 2_000, maxFreeSockets: 64 };

interface Asked {
  readonly method?: string;
  readonly headers?: Readonly<OutgoingHttpHeaders>;
  /**
   * The body stays unread unless a connection is made. Any part that the other node does not read is
   * discarded.
   */
  readonly body?: Readable | undefined;
  readonly signal: AbortSignal;
}

/**
 * Sends a request. Resolves with the response once its headers have arrived, or rejects with `Unanswered`.
 */
export type AskNode = (url: string, asked: Asked) => Promise<IncomingMessage>;

/** The error for a request that got no response. */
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
 * Returns a function that sends requests to other nodes.
 * @param certificate this node's certificate, or null if it serves plain HTTP
 * @param options `reusesConnections` pools the connections, for callers with many requests. Otherwise each
 * request has a connection of its own.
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
  // An empty write sends the headers, so that the other node can refuse the request at once. With an empty
  // string instead of a buffer, Node would encode the headers as UTF-8 and corrupt their non-ASCII bytes.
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

/** Appends `path` to a node's URL, which may have a path of its own. */
export function urlAt(node: string, path: string): string {
  return `${node.replace(/\/$/, '')}${path}`;
}
