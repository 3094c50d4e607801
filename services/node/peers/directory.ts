/**
 * Keeps the HTTP addresses of the log's other nodes. An address comes from the settings, or from what the
 * nodes have told each other over the broker. It never comes from a client, because the client's token is
 * sent to that address.
 *
 * A master hears every member. A secondary hears only its master, and learns the other addresses from the
 * master's report. When the master dies, the addresses are kept until a new master reports different ones.
 */
import { basePathIn, withoutBasePath } from '#http/base-path';
import type { NodeReport } from '#node/state/report';

export class NodeDirectory {
  private readonly urls = new Map<string, string>();
  /** This node's own address as a report has named it, or '' until one has. */
  private ownUrl = '';
  private readonly peerUrls: ReadonlyMap<string, string>;

  /**
   * @param self the id of this node, which is not listed in `nodes`
   * @param peerUrls the addresses of PEER_URLS by node id. This node uses them in place of the announced
   * ones.
   */
  constructor(
    readonly self: string,
    peerUrls: Readonly<Record<string, string>> = {},
  ) {
    this.peerUrls = new Map(Object.entries(peerUrls));
  }

  /**
   * Returns the URL at which this node reaches the HTTP adapter of `node`, or null if no report has named
   * that node's address.
   */
  urlOf(node: string): string | null {
    const announced = this.urls.get(node) ?? null;
    return announced === null ? null : (this.peerUrls.get(node) ?? announced);
  }

  /**
   * Returns the node that serves `url`, which may be this node, or null if none does. Nodes may share the
   * origin of a proxy, so the longest base path wins.
   */
  nodeAt(url: string): string | null {
    const serving = [[this.self, this.ownUrl] as const, ...this.urls].filter(([, base]) => isBelow(url, base));
    const longestFirst = serving.sort(([, a], [, b]) => basePathIn(b).length - basePathIn(a).length);
    const [node = null] = longestFirst[0] ?? [];
    return node;
  }

  /** Removes the base path of a node's PUBLIC_URL from a path in one of that node's responses. */
  routeAt(node: string, path: string): string {
    const url = node === this.self ? this.ownUrl : this.urls.get(node);
    return withoutBasePath(path, basePathIn(url || null));
  }

  get nodes(): readonly string[] {
    return [...this.urls.keys()];
  }

  /** Learns addresses from a report of this node or of the master. */
  learn(report: NodeReport): void {
    const { leader, nodes } = report;
    if (leader !== null) this.put(leader.node, leader.httpUrl);
    if (report.role !== 'master') return;
    for (const { id, httpUrl } of report.members) if (httpUrl !== null) this.put(id, httpUrl);
    // Only the master that leads knows which nodes have been removed.
    const isFromLeader = leader?.httpUrl === report.httpUrl;
    if (!isFromLeader) return;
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
