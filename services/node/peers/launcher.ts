/**
 * Calls the *launcher*, the process that runs the nodes of a local cluster, as `npm start` does. CONTROL_URL
 * names it if there is one. The launcher lists its nodes, and stops, starts, pauses and resumes them.
 */
import { invalidRequest, PROBLEM_KINDS, type Problem } from '#http/problem';
import type { LaunchedNode } from '#node/state/report';
import { LauncherApi, LauncherRefusal, type NodeAction } from '#process/launcher-api';

type LauncherAnswer = { readonly node: LaunchedNode } | { readonly problem: Problem };

export class Launcher {
  private readonly api: LauncherApi;

  /** @param controlUrl the launcher's URL, with its token as the password */
  constructor(controlUrl: string) {
    this.api = new LauncherApi(new URL(controlUrl));
  }

  /** Resolves with the nodes that the launcher runs, or with an empty list if it does not answer. */
  async nodes(): Promise<readonly LaunchedNode[]> {
    try {
      return (await this.api.nodes()).map(({ id, state }) => ({ id, state }));
    } catch {
      return [];
    }
  }

  /**
   * Has the launcher perform an action on a node. Resolves with the node's new state, or with the problem.
   */
  async perform(node: string, action: NodeAction): Promise<LauncherAnswer> {
    try {
      const { id, state } = await this.api.perform(node, action);
      return { node: { id, state } };
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      if (!(error instanceof LauncherRefusal)) {
        const detail = `the launcher of this cluster does not answer, so ${node} may be unchanged: ${why}`;
        return { problem: { kind: PROBLEM_KINDS.nodeUnreachable, detail } };
      }
      if (error.status === 409) return { problem: invalidRequest([{ path: 'node', message: why }]) };
      const kind = error.status === 404 ? PROBLEM_KINDS.notFound : PROBLEM_KINDS.nodeUnreachable;
      return { problem: { kind, detail: `the launcher did not ${action} ${node}: ${why}` } };
    }
  }
}
