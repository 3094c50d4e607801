/**
 * Knows where the other nodes of the log are reached. The addresses are those that the nodes have
 * told each other over the broker or that the settings name, never one that a client names: its token
 * goes there.
 *
 * A master hears every member. A secondary hears its master alone, and learns the rest from the
 * master's report. What was known is kept when the master dies, until another one says otherwise.
 */
import { basePathIn, withoutBasePath } from '#http/base-path';
import type { NodeReport } from '#node/state/report';

export class NodeDirectory {
  private readonly urls = new Map<string, string>();
  /** Address of this node, as others tell it; '' until it was heard. */
  private ownUrl = '';
  private readonly reachedAt: ReadonlyMap<string, string>;

  /**
   * @param self id of this node, which is not in the directory
   * @param reachedAt addresses by node that hold for this node, in place of those that the nodes tell
   */
  constructor(
    readonly self: string,
    reachedAt: Readonly<Record<string, string>> = {},
  ) {
    this.reachedAt = new Map(Object.entries(reachedAt));
  }

  /** URL at which this node reaches the other's HTTP adapter; null: not known. */
  urlOf(node: string): string | null {
    const told = this.urls.get(node) ?? null;
    return told === null ? null : (this.reachedAt.get(node) ?? told);
  }

  /** The node that serves this URL, this one included; null: none. Nodes may share a proxy's origin. */
  nodeAt(url: string): string | null {
    const serving = [[this.self, this.ownUrl] as const, ...this.urls].filter(([, base]) => isBelow(url, base));
    return serving.sort(([, a], [, b]) => basePathIn(b).length - basePathIn(a).length)[0]?.[0] ?? null;
  }

  /** A path that a node has published, without the path of its PUBLIC_URL. */
  routeAt(node: string, path: string): string {
    const url = node === this.self ? this.ownUrl : this.urls.get(node);
    return withoutBasePath(path, basePathIn(url || null));
  }

  get nodes(): readonly string[] {
    return [...this.urls.keys()];
  }

  /** Learns from a report of this node, or of the node that leads. */
  learn(report: NodeReport): void {
    const { leader, nodes } = report;
    if (leader !== null) this.put(leader.node, leader.httpUrl);
    if (report.role !== 'master') return;
    for (const { id, httpUrl } of report.members) if (httpUrl !== null) this.put(id, httpUrl);
    // Only who leads knows who is no node any more.
    if (leader?.httpUrl !== report.httpUrl) return;
    for (const node of this.nodes) if (!nodes.includes(node) && node !== leader.node) this.urls.delete(node);
  }

  private put(node: string, httpUrl: string): void {
    if (originOf(httpUrl) === null) return;
    if (node === this.self) this.ownUrl = httpUrl;
    else this.urls.set(node, httpUrl);
  }
}

function isBelow(url: string, base: string): boolean {
  const origin = originOf(base);
  return origin !== null && origin === originOf(url) && `${basePathIn(url)}/`.startsWith(`${basePathIn(base)}/`);
}

function originOf(url: string): string | null {
  return URL.canParse(url) ? new URL(url).origin : null;
}
