/**
 * Defines a scene: a story that the lab plays step by step. Every step does something to the cluster
 * and says what is to be seen; a check says whether it is so. The unit test plays all scenes to their
 * ends, so no caption claims what does not happen.
 *
 *     step ──its acts are done──▶ playing ──`holds`, after `forMs` at the earliest──▶ met ──▶ next step
 *                                    └──not within STEP_MS_MAX──▶ stuck, and the scene with it
 */
import type { AppendOutcome } from '#console/model/source';
import type { ClusterView, NodeView } from '#console/model/view';
import type { Course } from '#simulator/playback';
import type { Act } from '../cluster/acts';
import { clusterView } from '../cluster/cluster-view';
import { entriesFrom } from '../cluster/entries';
import type { LabCluster } from '../cluster/lab-cluster';
import type { RuleId } from '../cluster/rules';
import type { Setup } from '../cluster/setup';
import type { MessageInFlight } from '../traffic/traffic';

interface Claim {
  /** What happens, for people who see the nodes beside it. */
  readonly caption: string;
  /** Whether the caption is true by now. */
  readonly holds: (seen: Seen) => boolean;
}

export interface SceneStep extends Claim {
  /** Done when the step begins, in this order. */
  readonly acts: readonly Act[];
  /** What the same acts lead to without the scene's rule; left out: the same. */
  readonly without?: Claim;
  /** The step lasts so long at least, in simulated milliseconds; left out: until it holds. */
  readonly forMs?: number;
  /** Simulated milliseconds that pass in a real one; left out: 1. */
  readonly pace?: number;
  /** Only its result matters, and its many messages would take half a minute in slow motion. */
  readonly skipsSlowMotion?: true;
}

export interface Scene {
  /** Its name in a link. */
  readonly id: string;
  readonly title: string;
  readonly setup: Setup;
  /** The rule that it teaches, and can be played without; left out: none. */
  readonly rule?: RuleId;
  readonly steps: readonly SceneStep[];
}

/** Longest time of a step, in simulated milliseconds: some elections. */
const STEP_MS_MAX = 60_000;
/** How often `holds` is asked, in simulated milliseconds. */
const LOOK_MS = 2;
/** More than a scene appends. */
const ENTRIES_SEEN = 1_000;

/** What the checks of a scene see: what the page shows. */
export class Seen {
  constructor(private readonly cluster: LabCluster) {}

  get view(): ClusterView {
    return clusterView(this.cluster);
  }

  node(id: string): NodeView {
    const node = this.view.nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`the scene has no node ${id}`);
    return node;
  }

  get inFlight(): readonly MessageInFlight[] {
    return this.cluster.traffic.inFlight;
  }

  /** Null: the append with this id waits for its answer. */
  outcomeOf(id: string): AppendOutcome | null {
    return this.cluster.appends.outcomes.get(id) ?? null;
  }

  isAcknowledged(id: string): boolean {
    return this.outcomeOf(id)?.status === 'acknowledged';
  }

  /** Epoch of the last record on the node's disk; 0: it has none. */
  lastEpochOf(id: string): number {
    return this.cluster.world.diskOf(id).durableRecords.at(-1)?.epoch ?? 0;
  }

  /** What a reader of this node sees. */
  messagesOf(id: string): readonly string[] {
    return entriesFrom(this.cluster.world.diskOf(id).durableRecords, 1, ENTRIES_SEEN).map(({ message }) => message);
  }
}

/** A scene that is played on a cluster. */
export class ScenePlay {
  /** Number of the present step, from 0. */
  at = 0;
  /** What its caption says is so. */
  isMet = false;
  /** It did not become so in time. */
  isStuck = false;

  constructor(
    readonly scene: Scene,
    private readonly cluster: LabCluster,
  ) {}

  get step(): SceneStep {
    const step = this.scene.steps[this.at];
    if (step === undefined) throw new Error(`${this.scene.id} has no step ${this.at}`);
    return this.cluster.setup.without === undefined ? step : { ...step, ...step.without };
  }

  get isOver(): boolean {
    return this.isStuck || (this.isMet && this.at === this.scene.steps.length - 1);
  }

  /** Does what the scene says; after its end nothing. */
  *course(): Course {
    for (const at of this.scene.steps.keys()) {
      this.at = at;
      this.isMet = false;
      yield* this.play(this.step);
      if (!this.isMet) break;
      // A moment in which the caller can see that the step is met.
      yield this.cluster.world.now + 1;
    }
    yield Number.POSITIVE_INFINITY;
  }

  private *play({ acts, holds, forMs = 0 }: SceneStep): Course {
    const { world } = this.cluster;
    const beganAt = world.now;
    const seen = new Seen(this.cluster);
    for (const act of acts) {
      // As in the replay of a link, events that are due run before each act.
      yield world.now;
      this.cluster.perform(act);
    }
    do {
      yield world.now + LOOK_MS;
      this.isMet = world.now - beganAt >= forMs && holds(seen);
      this.isStuck = !this.isMet && world.now - beganAt >= STEP_MS_MAX;
    } while (!this.isMet && !this.isStuck);
  }
}
