/**
 * Defines the messages between the page (../lab-source.ts) and the lab's worker (host.ts): calls, their
 * answers, and the state of the simulation. All messages are plain data, because they pass through
 * `postMessage`.
 *
 * A *run* here is a replay of `npm run sim`, as opposed to a cluster on which the user can act.
 */

import type { AppendOutcome, Biography, Entry, WhatIf } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import type { Act, ActOf } from '../cluster/acts';
import type { Forcing } from '../cluster/forcing';
import type { RuleId } from '../cluster/rules';
import type { Setup } from '../cluster/setup';
import type { JournalLine } from '../traffic/journal';
import type { MessageInFlight } from '../traffic/traffic';

/**
 * The methods that the page can call. The worker answers with the return value, or refuses with the message
 * of the error that was thrown. Times are simulated milliseconds.
 */
export interface LabCalls {
  /** Opens the part of a link that follows `#lab`, and starts playing. */
  open(address: string): void;
  play(): void;
  pause(): void;
  /** Finishes the scene's current step at once, or begins the next step if the current one is finished. */
  next(): void;
  /**
   * Pauses, and runs until a state machine has handled an event other than an idle tick. Refuses, and leaves
   * the time as it is, if no such event is coming.
   */
  step(): void;
  /** Pauses, and rewinds to before the last event that was not an idle tick. */
  stepBack(): void;
  seek(atMs: number): void;
  /** Sets the speed, in simulated milliseconds per real millisecond. */
  setSpeed(speed: number): void;
  setSlowMotion(isOn: boolean): void;
  /** Runs until a message with an id above `afterId` is in flight, pauses, and returns that message's id. */
  nextMessage(afterId: number): number;
  /**
   * Performs the act now. The messages `outcome` and `discarded` refer to an append by the number of its
   * call.
   */
  perform(act: Act): void;
  /** Appends the next of the messages Msg1, Msg2 and so on, with `w=all` and this id, and starts playing. */
  sendEntry(id: string): void;
  /**
   * Returns a link, from `#lab` on, to the cluster or run at that time. A scene's link names its current
   * step.
   */
  link(atMs: number): string;
  scenes(): readonly SceneTitle[];
  entries(node: string, from: number, limit: number): readonly Entry[];
  history(seq: number): Biography | null;
  whatIf(lost: readonly string[]): WhatIf;
}

export interface SceneTitle {
  readonly id: string;
  readonly title: string;
}

/** A call from the page. The worker repeats the number `call` in its answer or refusal. */
export interface Call<Name extends keyof LabCalls = keyof LabCalls> {
  readonly call: number;
  readonly name: Name;
  readonly args: Parameters<LabCalls[Name]>;
}

export type FromWorker =
  | { readonly type: 'answer'; readonly call: number; readonly value: unknown }
  | { readonly type: 'refusal'; readonly call: number; readonly message: string }
  | { readonly type: 'state'; readonly view: ClusterView; readonly status: LabStatus }
  /**
   * The append that this call has performed has an outcome, which a replay may report again. Null means that
   * time has gone back to before the outcome.
   */
  | { readonly type: 'outcome'; readonly call: number; readonly outcome: AppendOutcome | null }
  /** Time has gone back to before the append of this call, or another address was opened. */
  | { readonly type: 'discarded'; readonly call: number };

/** The state that the lab's controls show, in addition to the `ClusterView` that live clusters also have. */
export interface LabStatus {
  /** The number of addresses opened so far. When it changes, the page forgets the former cluster. */
  readonly openings: number;
  readonly nowMs: number;
  /** `nowMs` plus the fraction of a millisecond that has passed since, so that messages move smoothly. */
  readonly exactMs: number;
  readonly isSlowMotion: boolean;
  /**
   * The end of the time slider. It is the latest time that was played, or the time of the opened link's last
   * act, whichever is later.
   */
  readonly furthestMs: number;
  readonly isPlaying: boolean;
  /** Whether the worker is still running at full speed towards a time that the user or a link has chosen. */
  readonly isSeeking: boolean;
  readonly speed: number;
  /** The measured rate of state machine steps per real second, or 0 while time stands still. */
  readonly stepsPerSecond: number;
  /** The cluster's setup, or null for a run. */
  readonly setup: Setup | null;
  /** The profile that a run has drawn from its seed, as several lines of text, or null if no run is shown. */
  readonly run: string | null;
  /** The hash of the run's trace so far, as `npm run sim` prints it, or null if no run is shown. */
  readonly hash: string | null;
  /** Whether time cannot advance, because of a violation, the end of a run, or the lab's limit. */
  readonly isOver: boolean;
  /** A sentence about the limit of the lab that has been reached, or null if none has. */
  readonly limit: string | null;
  /** The description of the violated invariant, or null if none was violated. */
  readonly failure: string | null;
  /**
   * The act after which the checkers cannot be sure that the log survives, as a clause, or null if there was
   * none. Only the invariants that hold after any loss are checked from then on, even if no entry was lost.
   */
  readonly whyPartlyChecked: string | null;
  /** The state of the force that the log needs, or null if it needs none. */
  readonly force: ForceStatus | null;
  readonly scene: SceneStatus | null;
  /** Whether the default cluster is shown: the link had no parameters, and the user has not acted yet. */
  readonly isUntouched: boolean;
  readonly broker: { readonly isUp: boolean; readonly isBlocked: boolean };
  readonly nodes: readonly NodeStatus[];
  /** The background load, in appends per second. */
  readonly load: number;
  readonly clients: readonly ClientStatus[];
  readonly inFlight: readonly MessageInFlight[];
  readonly journal: readonly JournalLine[];
  /** The last lines of the raw trace while a run is paused. Otherwise the list is empty. */
  readonly recent: readonly string[];
}

export type ForceStatus = Readonly<Pick<Forcing, 'isAsking' | 'refusal'>>;

export interface SceneStatus extends SceneTitle {
  /** The part after `#lab` of the link to the current step. */
  readonly address: string;
  /** The index of the current step, from 0. */
  readonly at: number;
  /** The number of steps. */
  readonly count: number;
  readonly caption: string;
  /** Whether the step is finished: its caption has become true. */
  readonly isMet: boolean;
  /** Whether the caption failed to become true in time, which ends the scene. */
  readonly isStuck: boolean;
  /** The rule that the user can remove in this scene, or null if there is none. */
  readonly rule: RuleStatus | null;
}

export interface RuleStatus {
  readonly id: RuleId;
  readonly name: string;
  /** The rule in one sentence. */
  readonly statement: string;
  /** The text that tells the student what the switch removes. */
  readonly removal: string;
  readonly isRemoved: boolean;
}

/** The client of one append. */
export interface ClientStatus extends Pick<ActOf<'append'>, 'message' | 'w'> {
  /** `lost` means that the append was acknowledged, but its entry is now on no disk and in no queue. */
  readonly state: 'waits' | 'lost' | AppendOutcome['status'];
  /** The node that the client asked, or null if no master was up. */
  readonly node: string | null;
}

/** The faults of a node that the lab's controls can switch on and off. */
export interface NodeStatus {
  readonly id: string;
  readonly isUp: boolean;
  /** Whether the node is cut off from the broker. */
  readonly isCut: boolean;
  readonly isFrozen: boolean;
  readonly isDiskFull: boolean;
  /** The extra time that each disk write takes, in milliseconds. */
  readonly diskDelayMs: number;
}
