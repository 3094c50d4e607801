/**
 * Calls the control API of a *launcher*, the process that runs the nodes of a local cluster for `npm start`
 * or `rlog up`. packages/launcher/control.ts serves the API.
 */
import { type IncomingMessage, request as requestByHttp } from 'node:http';
import { request as requestByHttps } from 'node:https';
import { text } from 'node:stream/consumers';

/** The timeout of a call. It leaves room for the start of a node, which takes at most ten seconds. */
const ANSWER_MS_MAX = 20_000;

export const NODE_ACTIONS = ['stop', 'start', 'pause', 'resume'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

export interface LaunchedNode {
  readonly id: string;
  readonly url: string;
  readonly state: 'running' | 'stopped' | 'paused';
  /** The node's process id, or null if it is stopped. */
  readonly pid: number | null;
}

/** The launcher has answered with an error. The message is the detail of its problem. */
export class LauncherRefusal extends Error {
  constructor(
    readonly status: number,
    readonly title: string,
    detail: string,
  ) {
    super(detail);
  }
}

/** A call rejects with a `LauncherRefusal`, or with another error if no launcher has answered. */
export class LauncherApi {
  /** @param url the launcher's URL, with its token as the password */
  constructor(private readonly url: URL) {}

  nodes(answerMsMax: number = ANSWER_MS_MAX): Promise<readonly LaunchedNode[]> {
    return this.ask('GET', '/nodes', answerMsMax);
  }

  /** Applies the action to a node, and resolves with the node's state afterwards. */
  perform(node: string, action: NodeAction): Promise<LaunchedNode> {
    return this.ask('POST', `/nodes/${encodeURIComponent(node)}/${action}`, ANSWER_MS_MAX);
  }

  /** `fetch` would cost several times as much, and each state feed of a node asks every second. */
  private async ask<Answer>(method: string, path: string, answerMsMax: number): Promise<Answer> {
    const { protocol, origin, password } = this.url;
    const request = protocol === 'https:' ? requestByHttps : requestByHttp;
    const headers = { Authorization: `Bearer ${decodeURIComponent(password)}` };
    const options = { method, headers, agent: false, signal: AbortSignal.timeout(answerMsMax) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${origin}${path}`, options, resolve).on('error', reject).end();
    });
    const body: unknown = JSON.parse(await text(response));
    const { statusCode: status = 0 } = response;
    if (status === 200) return body as Answer;
    const { title = 'Refused', detail = String(status) } = body as {
      readonly title?: string;
      readonly detail?: string;
    };
    throw new LauncherRefusal(status, title, detail);
  }
}
