/**
 * Defines what the page and the lab's worker say to each other: calls, their answers, and the state of
 * what is played. All of it is plain data.
 */

import type { AppendOutcome, Biography, Entry, WhatIf } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import type { Act, ActOf } from '../cluster/acts';
import type { RuleId } from '../cluster/rules';
import type { Setup } from '../cluster/setup';
import type { JournalLine } from '../traffic/journal';
import type { MessageInFlight } from '../traffic/traffic';

/** Each call is answered with what it returns, or refused with a sentence. Times are simulated milliseconds. */
export interface LabCalls {
  /** @param address what follows `#lab` in a link */
  open(address: string): void;
  play(): void;
  pause(): void;
  /** In a scene: finishes the present step at once, or begins the next one if it is finished. */
  next(): void;
  /** Until the next event that does something. */
  step(): void;
  /** To before the last event that did something. */
  stepBack(): void;
  seek(atMs: number): void;
  /** @param speed simulated milliseconds that pass in a real one */
  setSpeed(speed: number): void;
  setSlowMotion(isOn: boolean): void;
  /** Pauses at the first message in flight with a higher id, running until one is sent. @returns its id */
  nextMessage(afterId: number): number;
  perform(act: Act): void;
  /** @returns a link to the present cluster, scene or run at that time, from `#lab` on */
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

/** A call by its number, name and arguments. */
export interface Call<Name extends keyof LabCalls = keyof LabCalls> {
  readonly call: number;
  readonly name: Name;
  readonly args: Parameters<LabCalls[Name]>;
}

export type FromWorker =
  | { readonly type: 'answer'; readonly call: number; readonly value: unknown }
  | { readonly type: 'refusal'; readonly call: number; readonly message: string }
  | { readonly type: 'state'; readonly view: ClusterView; readonly status: LabStatus }
  /** An append of the user has ended. */
  | { readonly type: 'ended'; readonly id: string; readonly outcome: AppendOutcome };

/** What the lab knows beyond the view that live clusters have as well. */
export interface LabStatus {
  readonly nowMs: number;
  /** `nowMs` with the fraction of a millisecond that has passed since. */
  readonly exactMs: number;
  readonly isSlowMotion: boolean;
  /** Up to where time can be moved and something is known to happen. */
  readonly furthestMs: number;
  readonly isPlaying: boolean;
  /** It replays, and will be at the wanted time in a moment. */
  readonly isSeeking: boolean;
  readonly speed: number;
  /** Steps of the nodes' machines in a real second, as measured; 0 while nothing moves. */
  readonly stepsPerSecond: number;
  /** Null: a run of `npm run sim`, on which nobody can act. */
  readonly setup: Setup | null;
  /** What a run has drawn from its seed, in lines; null: no run. */
  readonly run: string | null;
  /** Names what happened in the run so far, as `npm run sim` prints it; null: no run. */
  readonly hash: string | null;
  readonly isOver: boolean;
  /** The rule of the log that was broken; null: none. */
  readonly failure: string | null;
  /** Every rule is checked; false: those that hold after any loss. */
  readonly isFullyChecked: boolean;
  readonly scene: SceneStatus | null;
  /** No link has chosen what is shown, and the user has not acted. */
  readonly isUntouched: boolean;
  readonly broker: { readonly isUp: boolean; readonly isBlocked: boolean };
  readonly nodes: readonly NodeStatus[];
  /** Appends a second. */
  readonly load: number;
  readonly clients: readonly ClientStatus[];
  readonly inFlight: readonly MessageInFlight[];
  readonly journal: readonly JournalLine[];
  /** The end of the raw trace of a paused run. */
  readonly recent: readonly string[];
}

export interface SceneStatus extends SceneTitle {
  /** Of the present step, from 0. */
  readonly at: number;
  /** Number of steps. */
  readonly count: number;
  readonly caption: string;
  /** What the caption says is so. */
  readonly isMet: boolean;
  /** It did not become so. */
  readonly isStuck: boolean;
  /** Null: the scene cannot be played without a rule. */
  readonly rule: RuleStatus | null;
}

export interface RuleStatus {
  readonly id: RuleId;
  readonly name: string;
  /** The rule in one sentence. */
  readonly statement: string;
  /** Says what the switch removes. */
  readonly removal: string;
  readonly isRemoved: boolean;
}

/** The client of one append. */
export interface ClientStatus extends Pick<ActOf<'append'>, 'message' | 'w'> {
  /** `lost`: it was acknowledged, and no disk has its entry now. */
  readonly state: 'waits' | 'lost' | AppendOutcome['status'];
  /** The node that it asked; null: no master was up. */
  readonly node: string | null;
}

/** What the lab can do to a node, and has done. */
export interface NodeStatus {
  readonly id: string;
  readonly isUp: boolean;
  /** It does not reach the broker. */
  readonly isCut: boolean;
  readonly isFrozen: boolean;
  readonly isDiskFull: boolean;
  /** Milliseconds that a write takes longer. */
  readonly diskDelayMs: number;
}
