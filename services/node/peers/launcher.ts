/**
 * Asks the launcher of this node's cluster, where there is one (CONTROL_URL), which nodes it runs, and
 * has it stop, start, pause and resume them.
 */
import { invalidRequest, PROBLEM_KINDS, type Problem } from '#http/problem';
import type { LaunchedNode } from '#node/state/report';
import { askNodesWith, jsonOf } from './ask-node';

/** A start takes ten seconds at most. */
const ANSWER_MS_MAX = 20_000;

/** It listens on loopback. */
const askByHttp = askNodesWith(null);

export const NODE_ACTIONS = ['stop', 'start', 'pause', 'resume'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

type LauncherAnswer = { readonly node: LaunchedNode } | { readonly problem: Problem };

export class Launcher {
  private readonly origin: string;
  private readonly headers: Readonly<Record<string, string>>;

  /** @param controlUrl with the launcher's token as the password */
  constructor(controlUrl: string) {
    const { origin, password } = new URL(controlUrl);
    this.origin = origin;
    this.headers = { Authorization: `Bearer ${decodeURIComponent(password)}` };
  }

  /** The nodes that it runs; none while it does not answer. */
  async nodes(): Promise<readonly LaunchedNode[]> {
    try {
      const { status, body } = await this.ask('/nodes', 'GET');
      return status === 200 ? (body as readonly LaunchedNode[]).map(({ id, state }) => ({ id, state })) : [];
    } catch {
      return [];
    }
  }

  /** Resolves when it is done, or with why it is not. */
  async turn(node: string, to: NodeAction): Promise<LauncherAnswer> {
    try {
      const { status, body } = await this.ask(`/nodes/${encodeURIComponent(node)}/${to}`, 'POST');
      const { id, state, detail } = body as LaunchedNode & { readonly detail?: string };
      if (status === 200) return { node: { id, state } };
      if (status === 409) return { problem: invalidRequest([{ path: 'node', message: String(detail) }]) };
      const kind = status === 404 ? PROBLEM_KINDS.notFound : PROBLEM_KINDS.nodeUnreachable;
      return { problem: { kind, detail: `the launcher did not ${to} ${node}: ${detail ?? status}` } };
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      const detail = `the launcher of this cluster does not answer, so ${node} may be unchanged: ${why}`;
      return { problem: { kind: PROBLEM_KINDS.nodeUnreachable, detail } };
    }
  }

  /** By node:http, since those who watch ask every second: `fetch` costs several times as much. */
  private async ask(path: string, method: string): Promise<{ readonly status: number; readonly body: unknown }> {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const response = await askByHttp(`${this.origin}${path}`, { method, headers: this.headers, signal });
    return { status: response.statusCode ?? 0, body: await jsonOf(response) };
  }
}
