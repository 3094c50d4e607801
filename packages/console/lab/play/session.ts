/**
 * Controls the lab's simulated time: plays it at any speed, steps through single events, and rewinds.
 *
 * The *stage* is the simulated cluster that is being played. It is built from an *address*, the parsed
 * parameters of a link. An address names a cluster with the user's recorded *acts* (appends and faults), a
 * scripted *scene*, or a run of `npm run sim` to replay. A scene consists of steps. A step is finished
 * (`isMet`) once its caption has become true.
 *
 * Rewinding rebuilds the stage, and replays it from time 0 to the chosen moment. The same seed and acts
 * always give the same events. Recorded acts after that moment happen again as time advances. If the user
 * acts first, a new timeline begins, and those acts are discarded.
 *
 * This file knows neither workers nor real clocks. The caller (host.ts) says how much real time has passed.
 */
import type { Act } from '../cluster/acts';
import type { OutcomeListener } from '../cluster/appends';
import type { LabCluster } from '../cluster/lab-cluster';
import type { Stage } from '../cluster/stage';
import type { ScenePlay } from '../scenes/scene';
import { type Address, FIRST_ADDRESS, TIME_MS_MAX } from './address';
import { type Opened, openStage } from './opening';

/** The most simulated time that passes between two checks of the real clock, in milliseconds. */
const SLICE_MS = 10;
/** The speed while a message travels in slow motion. A hop of 1 to 3 ms then takes 0.4 to 1.2 s. */
const SLOW_MOTION_SPEED = 1 / 400;
/**
 * How far beyond the recorded acts a single step looks for the next event, in simulated milliseconds. It
 * covers the longest pause of a working node, and a scene's longest step.
 */
const SILENCE_MS_MAX = 60_000;

export class Session {
  isPlaying = false;
  /** The speed that the user has chosen, in simulated milliseconds per real millisecond. */
  speed = 1;
  /** Whether time slows down while messages other than heartbeats travel. */
  isSlowMotion = true;
  /**
   * The latest simulated time that this timeline has reached, or the time of the opened link's last act,
   * whichever is later.
   */
  furthestMs = 0;
  /** The number of addresses that have been opened. */
  openings = 0;
  /** The address from which a rewind rebuilds the stage. It includes the user's acts. */
  private address: Address = FIRST_ADDRESS;
  private opened: Opened;
  /** The target time of the seek in progress, or null if there is none. */
  private seekTargetMs: number | null = null;
  /** The fraction of a simulated millisecond that is due, and is carried over to the next frame. */
  private owedMs = 0;

  /** @param onOutcome may receive the same outcome again after a rewind */
  constructor(private readonly onOutcome: OutcomeListener) {
    this.opened = openStage(this.address, onOutcome);
  }

  get stage(): Stage {
    return this.opened.stage;
  }

  /** The scene being played, or null if there is none. */
  get scene(): ScenePlay | null {
    return this.opened.scene;
  }

  get nowMs(): number {
    return this.stage.world.now;
  }

  /**
   * The simulated time including its fraction of a millisecond, so that messages move smoothly on the page.
   */
  get exactMs(): number {
    return this.nowMs + this.owedMs;
  }

  /** Whether a seek has yet to reach its target time. */
  get isSeeking(): boolean {
    return this.seekTargetMs !== null;
  }

  /** Whether time has reached the lab's limit. Only a rewind or another address lets it pass again. */
  get isAtLimit(): boolean {
    return this.nowMs >= TIME_MS_MAX;
  }

  /** Whether the default cluster is shown: the link had no parameters, and the user has not acted yet. */
  get isUntouched(): boolean {
    return this.address === FIRST_ADDRESS;
  }

  /** The address that reproduces the current moment or, in a scene, the current step. */
  get link(): Address {
    const { address, nowMs: atMs, scene } = this;
    return address.what === 'scene' ? { ...address, step: scene?.at ?? 0 } : { ...address, atMs };
  }

  /** Replaces the stage. If the address is invalid, throws an `AddressError` and changes nothing. */
  open(address: Address): void {
    const opened = openStage(address, this.onOutcome);
    this.address = address;
    this.opened = opened;
    this.openings += 1;
    this.pause();
    this.furthestMs = address.what === 'play' ? (address.acts.at(-1)?.atMs ?? 0) : 0;
    if (address.what === 'scene') this.skipTo(address.step);
    else this.seek(address.atMs);
  }

  /** Starts playing. In a scene, playing stops again when the current step is finished. */
  play(): void {
    this.isPlaying = !this.stage.isOver && !this.isAtLimit;
    // The next step begins a millisecond later, which slow motion would turn into a visible wait.
    if (this.scene?.isMet === true) this.stage.runUntil(this.nowMs + 1);
  }

  /** Finishes the scene's current step at once, or begins the next step if the current one is finished. */
  next(): void {
    const { scene, stage } = this.opened;
    if (scene === null || scene.isOver) return;
    if (scene.isMet) return this.play();
    this.pause();
    while (!scene.isMet && !scene.isStuck && !stage.isOver) stage.runUntil(this.nowMs + 1);
    this.owedMs = 0;
    this.updateProgress();
  }

  pause(): void {
    this.isPlaying = false;
    this.seekTargetMs = null;
  }

  /**
   * Starts a seek to an earlier or later time. The following calls of `pass` run there as fast as they can.
   */
  seek(atMs: number): void {
    if (atMs < this.nowMs) this.restart();
    this.seekTargetMs = Math.min(atMs, TIME_MS_MAX);
  }

  /**
   * Pauses, and runs until a state machine has taken a *busy step*, which is any step but an idle tick.
   * Returns false, at the same time as before, if nothing is going to happen.
   */
  step(): boolean {
    const { busySteps } = this.stage.world.trace;
    return this.runUntilOrStay(() => this.stage.world.trace.busySteps > busySteps);
  }

  /** Pauses, and rewinds to before the last event that caused a busy step. */
  stepBack(): void {
    this.pause();
    const { busySteps } = this.stage.world.trace;
    const stepsBeforeLastEvent = this.replayToBusyStep(busySteps - 1);
    // If the last event caused several busy steps, the replay has overshot. A second replay stops before that
    // event.
    if (this.stage.world.trace.busySteps >= busySteps) this.replayToBusyStep(stepsBeforeLastEvent);
  }

  /**
   * Pauses, and runs until a message with an id above `afterId` is in flight. Returns that message's id.
   * Returns null, at the same time as before, if none is going to be sent.
   */
  runToMessage(afterId: number): number | null {
    const next = () =>
      this.stage.traffic.inFlight.find(({ id, arrivesAtMs }) => id > afterId && arrivesAtMs > this.nowMs);
    this.runUntilOrStay(() => next() !== undefined);
    return next()?.id ?? null;
  }

  /**
   * Advances simulated time by the equivalent of `realMs`, or towards the target of a seek.
   * @param hasTime returns false once the caller's budget of real time is used up
   */
  pass(realMs: number, hasTime: () => boolean): void {
    const target = Math.min(this.seekTargetMs ?? this.nowMs + this.takeDueMs(realMs), TIME_MS_MAX);
    let hasFinishedSceneStep = false;
    while (this.nowMs < target && !this.stage.isOver && !hasFinishedSceneStep && hasTime()) {
      const wasMet = this.scene?.isMet ?? true;
      // The end of a scene's step and the start of slow motion must be noticed within a millisecond.
      const sliceMs = this.scene === null && !this.maySlowDown ? SLICE_MS : 1;
      this.stage.runUntil(Math.min(target, this.nowMs + sliceMs));
      hasFinishedSceneStep = !wasMet && this.scene?.isMet === true && this.seekTargetMs === null;
      // If slow motion has just begun, `target` was computed at the normal speed, so the rest of this frame
      // is dropped.
      if (this.isSlowed) {
        this.owedMs = 0;
        break;
      }
    }
    if (hasFinishedSceneStep || this.stage.isOver || this.isAtLimit) this.isPlaying = false;
    // At the same speed, the next cluster would reach the limit before the user could do anything.
    if (this.isAtLimit) this.speed = Math.min(this.speed, 1);
    this.updateProgress();
  }

  /**
   * Performs an act of the user now, which ends the scene and discards any later recorded acts. Returns false
   * if the stage is a run of `npm run sim`, on which the user cannot act.
   */
  perform(act: Act): boolean {
    const cluster = this.takeOver();
    if (cluster === null) return false;
    // A node that is shutting down cannot be started yet, and would stop right after the act.
    if (act.do === 'start' || act.do === 'heal')
      cluster.runUntil(Math.min(Math.max(this.nowMs, ...cluster.shutdowns.values()), TIME_MS_MAX));
    this.furthestMs = this.nowMs;
    cluster.perform(act);
    this.address = { what: 'play', setup: cluster.setup, acts: cluster.acts, atMs: 0 };
    return true;
  }

  /**
   * Ends the scene or the recording, and returns the cluster as the user's next act will find it. Returns
   * null if the stage is a run of `npm run sim`.
   */
  takeOver(): LabCluster | null {
    const { cluster } = this.opened;
    if (cluster === null) return null;
    // A seek in progress is completed first.
    if (this.seekTargetMs !== null) this.pass(0, () => true);
    // All other events of this millisecond run before the act, as they will in a replay.
    this.stage.runUntil(this.nowMs);
    // Without an argument, `follow` cancels the remaining acts of the scene or the recording.
    cluster.follow();
    this.opened.scene = null;
    return cluster;
  }

  /**
   * Whether slow motion may apply. It is off while the cluster bootstraps (before the first act), during a
   * seek or a fast-forward, in a run of `npm run sim`, and in a scene's step that skips it. It is also off
   * under load, where the traffic never stops.
   */
  private get maySlowDown(): boolean {
    const { cluster } = this.opened;
    if (!this.isSlowMotion || this.isSeeking || this.speed > 1 || cluster === null) return false;
    return this.scene?.step.skipsSlowMotion !== true && cluster.acts.length > 0 && cluster.appends.perSecond === 0;
  }

  private get isSlowed(): boolean {
    return this.maySlowDown && this.stage.traffic.isBusy;
  }

  /** Rebuilds the stage at time 0. */
  private restart(): void {
    this.opened = openStage(this.address, this.onOutcome);
  }

  /**
   * Replays from time 0 until the trace has counted `busySteps` busy steps, which it must have counted
   * before. Returns the count before the last event.
   */
  private replayToBusyStep(busySteps: number): number {
    this.restart();
    const { stage } = this;
    let before = 0;
    while (stage.world.trace.busySteps < busySteps && !stage.isOver && !this.isAtLimit) {
      before = stage.world.trace.busySteps;
      stage.step(this.nowMs + SLICE_MS);
    }
    return before;
  }

  /**
   * Pauses, and runs single events until `isReached` holds or the stage is over. If neither happens, as when
   * all nodes are down, this returns to the present time, and returns false.
   */
  private runUntilOrStay(isReached: () => boolean): boolean {
    this.pause();
    const { stage, nowMs: startMs } = this;
    const endMs = Math.min(Math.max(startMs, this.furthestMs) + SILENCE_MS_MAX, TIME_MS_MAX);
    const isDone = (): boolean => isReached() || stage.isOver;
    while (!isDone() && this.nowMs < endMs) stage.step(Math.min(this.nowMs + SLICE_MS, endMs));
    const hasFound = isDone();
    if (!hasFound) {
      this.restart();
      this.stage.runUntil(startMs);
    }
    this.updateProgress();
    return hasFound;
  }

  /**
   * Converts `realMs` to whole simulated milliseconds at the current speed, and keeps the fraction in
   * `owedMs`.
   */
  private takeDueMs(realMs: number): number {
    if (!this.isPlaying) return 0;
    const speed = this.isSlowed ? SLOW_MOTION_SPEED : this.speed * (this.scene?.step.pace ?? 1);
    const dueMs = this.owedMs + realMs * speed;
    this.owedMs = dueMs % 1;
    return Math.floor(dueMs);
  }

  /** Updates `furthestMs` after time has advanced, and ends a seek that can go no further. */
  private updateProgress(): void {
    this.furthestMs = Math.max(this.furthestMs, this.nowMs);
    if (this.seekTargetMs !== null && (this.nowMs >= this.seekTargetMs || this.stage.isOver)) this.seekTargetMs = null;
  }

  /** Plays the scene at full speed until the given step begins. */
  private skipTo(step: number): void {
    const { scene, stage } = this.opened;
    while (scene !== null && scene.at < step && !scene.isStuck && !stage.isOver) stage.runUntil(this.nowMs + 1);
    this.updateProgress();
  }
}
