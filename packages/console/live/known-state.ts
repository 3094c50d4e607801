/**
 * Folds the events of `GET /state` into the latest known report of each node. When a node can no longer be
 * read, its last report is kept, so that the page can still show its positions.
 */
import type { LaunchedNode, NodeReport, StateEvent } from '#node/state/report';

export interface KnownNode {
  readonly report: NodeReport;
  /** The time at which the report was last updated, in milliseconds since 1970 by the browser's clock. */
  readonly receivedMs: number;
  /** The node cannot be read any more, and the report is out of date. */
  readonly isLost: boolean;
}

export interface KnownState {
  /** The node that serves the page. */
  readonly from: string;
  /** The nodes by id. Null means that the node has never been read. */
  readonly nodes: Readonly<Record<string, KnownNode | null>>;
  /** The nodes that the serving node's launcher can stop and start. */
  readonly launched: readonly LaunchedNode[];
}

/** Returns the state after `event`. `known` is null if there is no earlier state to build on. */
export function withEvent(known: KnownState | null, event: StateEvent, nowMs: number): KnownState {
  const nodes: Record<string, KnownNode | null> = { ...known?.nodes };
  for (const [id, change] of Object.entries(event.nodes)) {
    const former = nodes[id] ?? null;
    if (change === null) nodes[id] = former === null ? null : { ...former, isLost: true };
    // A change that includes `role` is a whole report. Any other change holds only the fields that differ.
    else if ('role' in change) nodes[id] = { report: change as NodeReport, receivedMs: nowMs, isLost: false };
    else if (former !== null)
      nodes[id] = { report: { ...former.report, ...change } as NodeReport, receivedMs: nowMs, isLost: false };
  }
  return { from: event.from, nodes, launched: event.launched ?? known?.launched ?? [] };
}
