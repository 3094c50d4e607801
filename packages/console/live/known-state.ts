/**
 * Puts the events of `GET /state` together to what is known of each node. Of a node that cannot be
 * read the last report is kept, so that its positions do not vanish with it.
 */
import type { LaunchedNode, NodeReport, StateEvent } from '#node/state/report';

export interface KnownNode {
  readonly report: NodeReport;
  /** When its last event came, in milliseconds since 1970 by the browser's clock. */
  readonly receivedMs: number;
  /** The node cannot be read any more, and the report is out of date. */
  readonly isLost: boolean;
}

export interface KnownState {
  /** The node that serves the page. */
  readonly from: string;
  /** By node id. Null: it could never be read. */
  readonly nodes: Readonly<Record<string, KnownNode | null>>;
  /** Nodes that can be stopped and started. */
  readonly launched: readonly LaunchedNode[];
}

/** What is known after an event. `known` is null before the first one of a stream. */
export function withEvent(known: KnownState | null, event: StateEvent, nowMs: number): KnownState {
  const nodes: Record<string, KnownNode | null> = { ...known?.nodes };
  for (const [id, change] of Object.entries(event.nodes)) {
    const former = nodes[id] ?? null;
    if (change === null) nodes[id] = former === null ? null : { ...former, isLost: true };
    else if ('role' in change) nodes[id] = { report: change as NodeReport, receivedMs: nowMs, isLost: false };
    else if (former !== null)
      nodes[id] = { report: { ...former.report, ...change } as NodeReport, receivedMs: nowMs, isLost: false };
  }
  return { from: event.from, nodes, launched: event.launched ?? known?.launched ?? [] };
}
