/**
 * Calls the *launcher*, the process that runs the nodes of a local cluster, as `npm start` does. CONTROL_URL
 * names it if there is one. The launcher lists its nodes, and stops, starts, pauses and resumes them.
 */
import { invalidRequest, PROBLEM_KINDS, type Problem } from '#http/problem';
import type { LaunchedNode } from '#node/state/report';
import { askNodesWith, jsonOf } from './ask-node';

/** The timeout of a call. It leaves room for the start of a node, which takes at most ten seconds. */
const ANSWER_MS_MAX = 20_000;

/** The launcher listens on loopback, so no certificate is needed. */
const askByHttp = askNodesWith(null);

export const NODE_ACTIONS = ['stop', 'start', 'pause', 'resume'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

type LauncherAnswer = { readonly node: LaunchedNode } | { readonly problem: Problem };

export class Launcher {
  private readonly origin: string;
  private readonly headers: Readonly<Record<string, string>>;

  /** @param controlUrl the launcher's URL, with its token as the password */
  constructor(controlUrl: string) {
    const { origin, password } = new URL(controlUrl);
    this.origin = origin;
    this.headers = { Authorization: `Bearer ${decodeURIComponent(password)}` };
  }

  /** Resolves with the nodes that the launcher runs, or with an empty list if it does not answer. */
  async nodes(): Promise<readonly LaunchedNode[]> {
    try {
      const { status, body } = await this.ask('/nodes', 'GET');
      return status === 200 ? (body as readonly LaunchedNode[]).map(({ id, state }) => ({ id, state })) : [];
    } catch {
      return [];
    }
  }

  /**
   * Has the launcher perform an action on a node. Resolves with the node's new state, or with the problem.
   */
  async perform(node: string, action: NodeAction): Promise<LauncherAnswer> {
    try {
      const { status, body } = await this.ask(`/nodes/${encodeURIComponent(node)}/${action}`, 'POST');
      const { id, state, detail } = body as LaunchedNode & { readonly detail?: string };
      if (status === 200) return { node: { id, state } };
      if (status === 409) return { problem: invalidRequest([{ path: 'node', message: String(detail) }]) };
      const kind = status === 404 ? PROBLEM_KINDS.notFound : PROBLEM_KINDS.nodeUnreachable;
      return { problem: { kind, detail: `the launcher did not ${action} ${node}: ${detail ?? status}` } };
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      const detail = `the launcher of this cluster does not answer, so ${node} may be unchanged: ${why}`;
      return { problem: { kind: PROBLEM_KINDS.nodeUnreachable, detail } };
    }
  }

  /**
   * Sends a request with node:http. `fetch` costs several times as much, and each state feed asks every
   * second.
   */
  private async ask(path: string, method: string): Promise<{ readonly status: number; readonly body: unknown }> {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const response = await askByHttp(`${this.origin}${path}`, { method, headers: this.headers, signal });
    return { status: response.statusCode ?? 0, body: await jsonOf(response) };
  }
}
