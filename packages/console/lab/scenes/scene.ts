/**
 * Defines and plays a *scene*, a story that the lab tells step by step. Each step performs acts on the
 * cluster, and has a caption and a check of that caption. A test plays every scene to its end, so that no
 * caption claims something that does not happen.
 *
 * A step begins with its acts, and then lets time pass. It is *met* once `forMs` has passed and its check
 * `holds`, and the next step follows. A step that is not met within `STEP_MS_MAX` is *stuck*, which ends the
 * scene.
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
  /** The text that explains the step to a user who sees the diagram beside it. */
  readonly caption: string;
  /** Whether the caption is true by now. */
  readonly holds: (seen: Seen) => boolean;
}

export interface SceneStep extends Claim {
  /** The acts that are performed when the step begins, in this order. */
  readonly acts: readonly Act[];
  /** The caption and check that apply when the scene's rule is removed, if they differ. */
  readonly without?: Claim;
  /** The step's minimum duration, in simulated milliseconds. The default is 0. */
  readonly forMs?: number;
  /** The factor by which the user's speed is multiplied during this step. The default is 1. */
  readonly pace?: number;
  /**
   * Turns slow motion off during this step. A step with many messages could otherwise take half a minute of
   * real time.
   */
  readonly skipsSlowMotion?: true;
}

export interface Scene {
  /** The scene's name in a link. */
  readonly id: string;
  readonly title: string;
  readonly setup: Setup;
  /** The rule that the scene teaches and that the user can remove, if there is one. */
  readonly rule?: RuleId;
  readonly steps: readonly SceneStep[];
}

/** The longest duration of a step, in simulated milliseconds. It leaves time for several elections. */
const STEP_MS_MAX = 60_000;
/** The interval between two calls of `holds`, in simulated milliseconds. */
const LOOK_MS = 2;
/** The limit on the entries that a check reads from a node. No scene appends that many. */
const ENTRIES_SEEN = 1_000;

/** Gives the checks of a scene access to the facts that the page shows. */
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

  /** Returns the outcome of the append with this id, or null if it still waits or was never sent. */
  outcomeOf(id: string): AppendOutcome | null {
    return this.cluster.appends.outcomes.get(id) ?? null;
  }

  isAcknowledged(id: string): boolean {
    return this.outcomeOf(id)?.status === 'acknowledged';
  }

  /** Returns the epoch of the last record on the node's disk, or 0 if the disk has no records. */
  lastEpochOf(id: string): number {
    return this.cluster.world.diskOf(id).durableRecords.at(-1)?.epoch ?? 0;
  }

  /** Returns the messages of the node's durable entries, whether they are committed or not. */
  messagesOf(id: string): readonly string[] {
    return entriesFrom(this.cluster.world.diskOf(id).durableRecords, 1, ENTRIES_SEEN).map(({ message }) => message);
  }
}

/** The progress of a scene that is being played on a cluster. */
export class ScenePlay {
  /** The index of the current step, from 0. */
  at = 0;
  /** Whether the current step is finished: its caption has become true. */
  isMet = false;
  /** Whether the caption failed to become true in time. */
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

  /**
   * Performs the steps in order. After the last step or a stuck one, the cluster keeps running without acts.
   * Each `yield` lets the cluster run until the yielded time.
   */
  *course(): Course {
    for (const at of this.scene.steps.keys()) {
      this.at = at;
      this.isMet = false;
      yield* this.play(this.step);
      if (!this.isMet) break;
      // The next step begins a millisecond later, so that the session can see that this step is met, and
      // pause.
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
