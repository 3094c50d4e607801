/**
 * Runs the HTTP server of a process: listens, limits the connections, and shuts down gracefully.
 *
 * A client may wait an hour for its write concern, so this server limits only the time that a request takes
 * to arrive. TCP keep-alive detects a client whose machine has died. (app.ts disconnects a client that stops
 * reading its response.)
 *
 * The number of connections is limited, so that clients cannot use up the file descriptors that the store
 * needs. A connection above the limit is closed at once.
 *
 * A shutdown has these steps:
 *
 * 1. The server accepts no new connections, and responses carry `Connection: close`.
 * 2. Idle connections are closed.
 * 3. The caller of `close` answers the requests that are still waiting.
 * 4. Each connection is closed after its last response.
 * 5. The connections that remain at the time limit are destroyed.
 *
 * The server tracks its connections itself, because Node's `closeIdleConnections` does not close a connection
 * that has never sent a request.
 */

import { randomUUID } from 'node:crypto';
import { once, setMaxListeners } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import type { ServerCertificateFiles } from '#process/certificate-files';
import { EXIT } from '#process/exit-codes';
import { logEvent } from '#process/logger';
import { systemErrorCode } from '#process/system-error';
import { closeWithConnection } from './pipelined';
import { PROBLEM_KINDS, PROBLEM_MEDIA_TYPE, type Problem, problemBody } from './problem';
import { createTlsServer } from './tls-server';

/**
 * The time limit for the arrival of one request, including its body. 16 MiB take minutes over a slow line.
 */
const REQUEST_RECEIVE_MS_MAX = 300_000;
const HEADERS_RECEIVE_MS_MAX = 60_000;
/**
 * The time for which an idle connection stays open. Clients and proxies commonly close theirs after 60 s, and
 * they should be first. If the server closed the connection, it could do so just as a request arrives.
 */
const KEEP_ALIVE_MS = 65_000;
const TCP_KEEP_ALIVE_DELAY_MS = 30_000;

const SERVER_OPTIONS = {
  requestTimeout: REQUEST_RECEIVE_MS_MAX,
  headersTimeout: HEADERS_RECEIVE_MS_MAX,
  keepAliveTimeout: KEEP_ALIVE_MS,
  keepAlive: true,
  keepAliveInitialDelay: TCP_KEEP_ALIVE_DELAY_MS,
};

/** The default time limit of `close`. It is part of the 10 s within which a process has to stop. */
const CLOSE_MS_MAX = 5_000;

/**
 * The number of file descriptors that clients cannot use. They are reserved for the runtime (about 25), the
 * connections to the broker, and the files of the log and its id index.
 */
const RESERVED_DESCRIPTORS = 128;
/** A connection needs one descriptor for its socket, and its request may open another to read the log. */
const DESCRIPTORS_PER_CONNECTION = 2;
/**
 * Even if the limit on open files is absurdly low, this many connections are allowed for probes and an
 * operator.
 */
const CONNECTIONS_MIN = 8;

/**
 * Returns the maximum number of connections for a limit on open files (`ulimit -n`). Returns infinity if
 * there is no such limit, or if it is unknown.
 */
export function connectionsMaxOf(descriptorsMax: number | 'unlimited' | undefined): number {
  if (typeof descriptorsMax !== 'number') return Number.POSITIVE_INFINITY;
  return Math.max(CONNECTIONS_MIN, Math.floor((descriptorsMax - RESERVED_DESCRIPTORS) / DESCRIPTORS_PER_CONNECTION));
}

/** The process's resource limits. They are cached, because creating a process report takes milliseconds. */
let userLimits: { open_files?: { soft?: number | 'unlimited' } } | undefined;

function descriptorsMax(): number | 'unlimited' | undefined {
  userLimits ??= (process.report.getReport() as { userLimits?: typeof userLimits }).userLimits ?? {};
  return userLimits.open_files?.soft;
}

interface ListeningAt {
  readonly host: string;
  readonly port: number;
  /** The URL for clients on this machine. A wildcard host is shown as the loopback address. */
  readonly url: string;
}

/** The server cannot listen at its address; `message` says what to do. */
export class ListenError extends Error {
  readonly exitCode = EXIT.unavailable;

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'ListenError';
  }
}

/** A Koa app, or an adapter that passes each request to the app of the node's current role. */
export interface ServedApp {
  callback(): (request: IncomingMessage, response: ServerResponse) => unknown;
}

/**
 * The HTTP server of a process, which speaks HTTPS if it has a certificate. Call `listen` and `close` only
 * once.
 */
export class HttpServer {
  private readonly server: Server;
  private readonly stop = new AbortController();
  /** The number of unanswered requests on each open connection. */
  private readonly pending = new Map<Duplex, number>();
  /**
   * True from the first refused connection until at most half of `connectionsMax` are open. The warning is
   * logged only once in that period.
   */
  private isFull = false;

  constructor(
    private readonly logger: Logger,
    private readonly connectionsMax = connectionsMaxOf(descriptorsMax()),
    private readonly certificate: ServerCertificateFiles | null = null,
  ) {
    setMaxListeners(0, this.stop.signal);
    const watch = { logger, until: this.stop.signal };
    this.server =
      certificate === null ? createServer(SERVER_OPTIONS) : createTlsServer(certificate, SERVER_OPTIONS, watch);
    this.server.timeout = 0;
    if (Number.isFinite(connectionsMax)) this.server.maxConnections = connectionsMax;
    this.server.on('drop', () => this.becomeFull());
    const connected = certificate === null ? 'connection' : 'secureConnection';
    this.server.on(connected, (socket: Socket) => this.watchConnection(socket));
    this.server.on('request', (_, response) => this.watchResponse(response));
    this.server.on('clientError', (error, socket) => this.answerClientError(error, socket));
  }

  /** Aborts at the start of `close`. */
  get stopping(): AbortSignal {
    return this.stop.signal;
  }

  /**
   * Listens and passes requests to `app`. Port 0 takes a free port. Rejects with a `ListenError`.
   */
  async listen(app: ServedApp, at: { readonly host: string; readonly port: number }): Promise<ListeningAt> {
    const handle = app.callback();
    this.server.on('request', (request, response) => void handle(request, response));
    this.server.listen({ host: at.host, port: at.port });
    try {
      await once(this.server, 'listening');
    } catch (cause) {
      throw new ListenError(whyNotListening(cause, at), { cause });
    }
    const { address, port } = this.server.address() as AddressInfo;
    return { host: address, port, url: urlOf(this.certificate === null ? 'http' : 'https', at.host, port) };
  }

  /**
   * Shuts the server down in the steps that the head of this file lists. `answerBlocked` must answer every
   * waiting request, and `withinMs` is the time limit. Rejects if `answerBlocked` does, but never because of
   * a client.
   */
  async close(options: { readonly answerBlocked?: () => Promise<void> | void; readonly withinMs?: number } = {}) {
    this.stop.abort();
    const closed = this.server.listening ? once(this.server, 'close') : Promise.resolve();
    this.server.close();
    for (const [socket, count] of this.pending) if (count === 0) socket.destroy();
    const cut = setTimeout(() => this.cutConnections(), options.withinMs ?? CLOSE_MS_MAX);
    try {
      await options.answerBlocked?.();
      await closed;
    } finally {
      clearTimeout(cut);
    }
  }

  private cutConnections(): void {
    logEvent(this.logger, 'warn', 'http.connections-cut', { connections: this.pending.size });
    for (const socket of this.pending.keys()) socket.destroy();
  }

  private watchConnection(socket: Socket): void {
    this.pending.set(socket, 0);
    socket.once('close', () => {
      this.pending.delete(socket);
      this.isFull &&= this.pending.size > this.connectionsMax / 2;
    });
  }

  private becomeFull(): void {
    if (this.isFull) return;
    this.isFull = true;
    const facts = { connections: this.pending.size, connectionsMax: this.connectionsMax };
    logEvent(this.logger, 'warn', 'http.connections-refused', facts);
  }

  private watchResponse(response: ServerResponse): void {
    const { socket } = response.req;
    this.pending.set(socket, (this.pending.get(socket) ?? 0) + 1);
    response.on('close', () => this.recordAnswered(socket));
    // A response has no socket while it is queued behind the response to an earlier pipelined request. If the
    // connection is lost, Node emits no `close` for such a response, so `closeWithConnection` does that.
    if (response.socket === null) closeWithConnection(response);
  }

  private recordAnswered(socket: Socket): void {
    const count = this.pending.get(socket);
    if (count === undefined) return;
    this.pending.set(socket, count - 1);
    if (count === 1 && this.stop.signal.aborted) socket.destroySoon();
  }

  /**
   * Answers a request that Node could not parse or that did not arrive in time, and closes the connection. If
   * a response is in progress on that connection, nothing is sent, because the bytes of the two responses
   * would mix.
   */
  private answerClientError(error: NodeJS.ErrnoException, socket: Duplex): void {
    const isBusy = (this.pending.get(socket) ?? 0) > 0;
    if (!socket.writable || isBusy || error.code === 'ECONNRESET') {
      socket.destroy();
      return;
    }
    socket.end(rawResponse(clientErrorProblem(error.code)));
  }
}

function clientErrorProblem(code: string | undefined): Problem {
  if (code === 'HPE_HEADER_OVERFLOW') {
    return { kind: PROBLEM_KINDS.headersTooLarge, detail: 'the headers exceed the size limit' };
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return { kind: PROBLEM_KINDS.requestTimeout, detail: 'the request did not arrive in time' };
  }
  return { kind: PROBLEM_KINDS.invalidRequest, detail: 'not an HTTP request', members: { errors: [] } };
}

function rawResponse(problem: Problem): string {
  const body = problemBody(problem);
  return [
    `HTTP/1.1 ${problem.kind.status} ${problem.kind.title}`,
    `Content-Type: ${PROBLEM_MEDIA_TYPE}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    `X-Request-Id: ${randomUUID()}`,
    'Connection: close',
    '',
    body,
  ].join('\r\n');
}

function whyNotListening(cause: unknown, { host, port }: { readonly host: string; readonly port: number }): string {
  const code = systemErrorCode(cause);
  if (code === 'EADDRINUSE') {
    return `port ${port} on ${host} is in use: stop the process that uses it, or set HTTP_PORT to another port (0 picks a free one)`;
  }
  if (code === 'EACCES') {
    return `port ${port} on ${host} needs more privileges than this process has: set HTTP_PORT to one above 1023`;
  }
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND') {
    return `${host} is not an address of this machine: set HTTP_HOST to one (127.0.0.1, or 0.0.0.0 for all)`;
  }
  return `cannot listen on ${host}, port ${port}: ${cause instanceof Error ? cause.message : String(cause)}`;
}

function urlOf(scheme: 'http' | 'https', host: string, port: number): string {
  const reachable = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host;
  return `${scheme}://${reachable.includes(':') ? `[${reachable}]` : reachable}:${port}`;
}
