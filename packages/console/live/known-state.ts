/**
 * Folds the events of `GET /state` into the reports of the nodes that can be read now.
 *
 * Nothing else is remembered, not even the last report of a node that is gone. The state therefore does not
 * depend on when the page was opened, and an open page shows what a reload would show.
 */
import type { LaunchedNode, NodeReport, StateEvent } from '#node/state/report';

export interface KnownNode {
  readonly report: NodeReport;
  /** The time at which the report was last updated, in milliseconds since 1970 by the browser's clock. */
  readonly receivedMs: number;
}

export interface KnownState {
  /** The node that serves the page. */
  readonly from: string;
  /**
   * The nodes by id. Null means that the serving node has failed to read the node. A node is absent if it has
   * not been asked yet, or if its address is unknown.
   */
  readonly nodes: Readonly<Record<string, KnownNode | null>>;
  /** The nodes that the serving node's launcher can stop and start. */
  readonly launched: readonly LaunchedNode[];
}

/** Returns the state after `event`. `known` is null for the first event of a connection. */
export function withEvent(known: KnownState | null, event: StateEvent, nowMs: number): KnownState {
  const base = event.whole === true ? null : known;
  const nodes: Record<string, KnownNode | null> = { ...base?.nodes };
  for (const [id, change] of Object.entries(event.nodes)) {
    const former = nodes[id] ?? null;
    if (change === null) nodes[id] = null;
    // A change that includes `role` is a whole report. Any other change holds only the fields that differ.
    else if ('role' in change) nodes[id] = { report: change as NodeReport, receivedMs: nowMs };
    else if (former !== null) nodes[id] = { report: { ...former.report, ...change } as NodeReport, receivedMs: nowMs };
  }
  return { from: event.from, nodes, launched: event.launched ?? base?.launched ?? [] };
}
