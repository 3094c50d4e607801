/**
 * Serves the launcher's control API, with which other programs stop, start, pause and resume the nodes.
 * `rlog stop NODE` calls it directly, and the console calls it through a node. The server listens on loopback
 * and requires a bearer token.
 *
 *   GET  /nodes                                   [{"id", "url", "state", "pid"}]
 *   POST /nodes/<id>/stop|start|pause|resume      the node's state after the action
 *
 * Each node gets the address in CONTROL_URL, with the token as its password. Programs of the same user find
 * the address in the data folder (control-file.ts). The actions on one node run one at a time, so a start
 * that arrives during a stop waits for that stop.
 */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { JSON_CONTENT_TYPE } from '#http/text-response';
import type { LaunchedNode } from '#process/launcher-api';
import { nodeLabel } from '#protocol/node-label';
import { freePorts } from './broker/ports';
import { removeControlFile, writeControlFile } from './control-file';
import { canPause, type Node } from './node';

/** The part of `Node` that the control API uses. */
export type ControlledNode = Pick<Node, 'name' | 'url' | 'state' | 'pid' | 'start' | 'awaitAnswer' | 'halt' | 'pause'>;

/** An error response, which is sent as problem details (RFC 9457). */
class Refusal extends Error {
  constructor(
    readonly status: number,
    readonly title: string,
    detail: string,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    super(detail);
  }
}

/**
 * The actions, by their name in the URL. Each resolves when it is complete, which can take several seconds.
 */
const ACTIONS: Readonly<Record<string, (node: ControlledNode) => Promise<void> | void>> = {
  stop: (node) => node.halt(),
  start: async (node) => {
    if (node.state === 'paused') node.pause(false);
    node.start();
    await node.awaitAnswer();
    if (node.state === 'stopped')
      throw new Refusal(
        500,
        'The node has ended',
        `${nodeLabel(node.name)} exited during startup; its log file says why`,
      );
  },
  pause: (node) => setPaused(node, true),
  resume: (node) => setPaused(node, false),
};

export class Control {
  /** The server's address with the token as its password. The nodes get it as CONTROL_URL. */
  readonly url: string;
  private readonly server: Server;
  /** The promise of the last action queued for each node, by node name. These promises never reject. */
  private readonly turns = new Map<string, Promise<unknown>>();
  private isClosed = false;

  private constructor(
    private readonly dataDir: string,
    private readonly nodes: () => readonly ControlledNode[],
    private readonly token: string,
    port: number,
  ) {
    this.url = `http://control:${token}@127.0.0.1:${port}`;
    this.server = createServer((request, response) => void this.answer(request, response));
  }

  /** Starts the server on a free port. Resolves once the server listens and the control file is written. */
  static async open(dataDir: string, nodes: () => readonly ControlledNode[]): Promise<Control> {
    const [port = 0] = await freePorts([undefined]);
    const control = new Control(dataDir, nodes, randomBytes(24).toString('hex'), port);
    control.server.listen({ host: '127.0.0.1', port });
    await once(control.server, 'listening');
    control.writeFile();
    return control;
  }

  close(): void {
    this.isClosed = true;
    removeControlFile(this.dataDir);
    this.server.close();
    this.server.closeAllConnections();
  }

  private writeFile(): void {
    if (this.isClosed) return;
    const paused = this.nodes().flatMap(({ state, pid }) => (state === 'paused' && pid !== null ? [pid] : []));
    writeControlFile(this.dataDir, { url: this.url, pid: process.pid, paused });
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // No route takes a body, so any body is discarded.
    request.resume();
    try {
      this.requireToken(request);
      send(response, 200, JSON_CONTENT_TYPE, await this.handle(request));
    } catch (error) {
      const { status, title, message, headers } =
        error instanceof Refusal ? error : new Refusal(500, 'It failed', String(error));
      send(response, status, 'application/problem+json', { title, status, detail: message }, headers);
    }
  }

  private requireToken({ headers }: IncomingMessage): void {
    const given = Buffer.from(headers.authorization ?? '');
    const expected = Buffer.from(`Bearer ${this.token}`);
    if (given.length === expected.length && timingSafeEqual(given, expected)) return;
    const challenge = { 'WWW-Authenticate': 'Bearer' };
    throw new Refusal(401, 'A token is needed', 'send the password of CONTROL_URL as a bearer token', challenge);
  }

  private async handle({ method, url = '' }: IncomingMessage): Promise<unknown> {
    const [, resource, id, name = '', ...more] = url.split('/');
    const action = Object.hasOwn(ACTIONS, name) ? ACTIONS[name] : undefined;
    const isList = url === '/nodes';
    if (!isList && (resource !== 'nodes' || action === undefined || more.length > 0))
      throw new Refusal(404, 'There is nothing here', 'ask GET /nodes or POST /nodes/<id>/stop|start|pause|resume');
    const allowed = isList ? 'GET' : 'POST';
    if (method !== allowed) throw new Refusal(405, 'Not this method', `use ${allowed}`, { Allow: allowed });
    // Only `GET /nodes` gets here without an action.
    if (action === undefined) return this.nodes().map(describeNode);
    const node = this.nodes().find((each) => each.name === id);
    if (node === undefined) {
      const names = this.nodes().map((each) => each.name);
      throw new Refusal(404, 'There is no such node', `the nodes are ${names.join(', ')}`);
    }
    await this.inTurn(node, action);
    return describeNode(node);
  }

  /**
   * Runs `action` after the node's earlier actions, and then records the paused nodes in the control file. If
   * this launcher is killed, the next launcher resumes those nodes so that they can exit.
   */
  private async inTurn(node: ControlledNode, action: (node: ControlledNode) => Promise<void> | void): Promise<void> {
    const before = this.turns.get(node.name) ?? Promise.resolve();
    const turn = before.then(() => action(node)).finally(() => this.writeFile());
    this.turns.set(
      node.name,
      turn.catch(() => undefined),
    );
    await turn;
  }
}

function setPaused(node: ControlledNode, isPaused: boolean): void {
  if (isPaused && !canPause())
    throw new Refusal(409, 'Pausing is not supported', `Windows cannot pause a process: stop ${node.name} instead`);
  if (!node.pause(isPaused))
    throw new Refusal(409, 'The node is stopped', `${nodeLabel(node.name)} is stopped: start it first`);
}

function describeNode({ name, url, state, pid }: ControlledNode): LaunchedNode {
  return { id: name, url, state, pid };
}

function send(
  response: ServerResponse,
  status: number,
  type: string,
  body: unknown,
  headers: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, { 'Content-Type': type, 'Cache-Control': 'no-store', ...headers });
  response.end(`${JSON.stringify(body)}\n`);
}
