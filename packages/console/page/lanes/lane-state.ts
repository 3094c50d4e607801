/**
 * Holds the state that the components of the panel "Entries" share: the `Stage`, which controls the canvas,
 * and a cache of entries. The canvas shows each node's log as a *lane*, a row with one cell for each seq.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import type { Entry } from '#console/model/source';
import type { ClusterView, NodeView } from '#console/model/view';
import { isLost } from '../messages/reads/replicas';
import { type ConsoleState, useConsole } from '../state/console-state';
import { throughput } from '../state/samples';
import { EntryCache } from './entry-cache';
import { Stage } from './stage';

/**
 * Above this many appended entries per second, nobody can read the cells, so their messages are not fetched.
 */
const READ_PER_SECOND_MAX = 10;

const lessMotion = matchMedia('(prefers-reduced-motion: reduce)');

export class LaneState {
  readonly stage: Stage;
  private readonly cache: EntryCache;
  private readonly fetchCount = signal(0);
  private atMs = 0;
  /** Identifies the log and the nodes that can be read, as they were when the cache was filled. */
  private sources = '';

  constructor(private readonly state: ConsoleState) {
    this.stage = new Stage({
      isSmooth: () => !lessMotion.matches,
      entryOf: (node, seq) => (this.isSlowEnoughToRead ? (this.known(node, seq) ?? null) : null),
    });
    this.cache = new EntryCache(state.source, () => {
      this.fetchCount.value += 1;
      this.stage.repaint();
    });
  }

  /** A signal that changes whenever a fetch of entries has completed. */
  get fetched(): ReadonlySignal<number> {
    return this.fetchCount;
  }

  /** Passes a new view to the stage. */
  show(nodes: readonly NodeView[], view: ClusterView, perSecond: number): void {
    // A node that was away may be back with other entries, and a read of it may have failed meanwhile.
    const sources = JSON.stringify([view.log, nodes.map((node) => [node.id, node.foreignLog, isLost(node)])]);
    // A clock that goes back means that a simulation was rewound or restarted, and may take another course.
    if (view.atMs < this.atMs || sources !== this.sources) this.cache.clear();
    this.sources = sources;
    this.atMs = view.atMs;
    this.stage.show(nodes, view, perSecond);
  }

  /**
   * Returns the entry if it is cached. Otherwise a fetch may start, and `fetched` changes when it completes.
   */
  known(node: NodeView, seq: number): Entry | undefined {
    // The lab can read the disk of any node, even a stopped one.
    const isReadable = this.state.source.kind === 'lab' || (node.hasReported !== false && !this.state.isOutdated);
    return isReadable ? this.cache.get(node, seq) : undefined;
  }

  private get isSlowEnoughToRead(): boolean {
    // The latest rate is averaged over two intervals, so three samples suffice.
    const latestSamples = this.state.samples.peek().slice(-3);
    const perSecond = throughput(latestSamples).at(-1) ?? 0;
    return perSecond <= READ_PER_SECOND_MAX;
  }
}

/** Returns a `LaneState` that lasts as long as the calling component and its console. */
export function useLanes(): LaneState {
  const state = useConsole();
  return useMemo(() => new LaneState(state), [state]);
}
