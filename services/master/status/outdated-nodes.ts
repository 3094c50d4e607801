/**
 * Tracks the nodes whose release is too old to know log ids, so that `/health` can name them. Their messages
 * are dropped as malformed, because they do not say which log the sender holds. A node leaves the list with
 * its first valid message.
 */

import type { Logger } from 'pino';
import type { Malformed } from '#amqp/wire';
import { logEvent } from '#process/logger';

/** The limit on the length of the list. It is higher than the number of nodes in any real log. */
const NODES_MAX = 64;

export class OutdatedNodes {
  private readonly nodes = new Set<string>();

  constructor(private readonly logger: Logger) {}

  get names(): readonly string[] {
    return [...this.nodes];
  }

  /** Logs a malformed message. If it comes from an outdated node, the node is listed and logged only once. */
  noteMalformed(what: Malformed): void {
    const { outdatedNode } = what;
    if (outdatedNode === null) logEvent(this.logger, 'warn', 'wire.malformed', what);
    if (outdatedNode === null || this.nodes.has(outdatedNode) || this.nodes.size >= NODES_MAX) return;
    this.nodes.add(outdatedNode);
    const facts = { peer: outdatedNode, type: what.type };
    logEvent(this.logger, 'error', 'node.outdated', facts);
  }

  noteUpgraded(node: string): void {
    this.nodes.delete(node);
  }
}
