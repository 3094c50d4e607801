/**
 * Plays a stage: lets simulated time pass beside real time, at any pace, by single events, or back.
 *
 * Back in time means: from the beginning again, up to that moment. What follows from the seed and the
 * acts is the same each time. Acts that lie ahead happen again, until the user acts: then the past is
 * another one, and they are forgotten.
 *
 * Nothing here knows of workers or clocks; the caller says how much real time has passed.
 */
import type { AppendOutcome } from '#console/model/source';
import type { Act, TimedAct } from '../cluster/acts';
import type { Stage } from '../cluster/stage';
import type { ScenePlay } from '../scenes/scene';
import { type Address, FIRST_ADDRESS, TIME_MS_MAX } from './address';
import { type Opened, openStage } from './opening';

/** Between two looks at the real clock, in simulated milliseconds. */
const SLICE_MS = 10;
/** Speed while a message travels in slow motion: a hop of 1 to 3 ms takes 0.4 to 1.2 s. */
const SLOW_MOTION_SPEED = 1 / 400;
/** How long to look for the next message, in simulated milliseconds: several heartbeats. */
const SILENCE_MS_MAX = 5_000;

/** What a client is told whose append is not in the past any more. */
const UNDONE = {
  status: 'unknown',
  seq: null,
  detail: 'The simulation was rewound to before this append.',
  stored: false,
  elapsedMs: 0,
} as const;

export class Session {
  isPlaying = false;
  /** Simulated milliseconds that pass in a real one, as the user wants it. */
  speed = 1;
  /** Time slows down while messages other than heartbeats travel. */
  isSlowMotion = true;
  /** Up to where it is known what happens, in simulated milliseconds. */
  furthestMs = 0;
  private address: Address = FIRST_ADDRESS;
  private opened: Opened;
  /** Time that is being gone to, as fast as can be; null: none. */
  private wantedMs: number | null = null;
  /** Simulated time that is due and has not passed, below a millisecond. */
  private owedMs = 0;

  /**
   * @param onOutcome receives the id and the outcome of each of the user's appends, possibly again after a
   * step back in time
   */
  constructor(private readonly onOutcome: (id: string, outcome: AppendOutcome) => void) {
    this.opened = openStage(this.address, onOutcome);
  }

  get stage(): Stage {
    return this.opened.stage;
  }

  /** Null: no scene is played. */
  get scene(): ScenePlay | null {
    return this.opened.scene;
  }

  get nowMs(): number {
    return this.stage.world.now;
  }

  get exactMs(): number {
    return this.nowMs + this.owedMs;
  }

  /** It is on its way to a time that the user has chosen. */
  get isSeeking(): boolean {
    return this.wantedMs !== null;
  }

  /** No link has chosen what is shown, and the user has not acted. */
  get isUntouched(): boolean {
    return this.address === FIRST_ADDRESS;
  }

  /** What leads to the present moment again. */
  get link(): Address {
    const { address, nowMs: atMs, scene } = this;
    return address.what === 'scene' ? { ...address, step: scene?.at ?? 0 } : { ...address, atMs };
  }

  /** Shows something else. Throws an `AddressError`, and changes nothing then. */
  open(address: Address): void {
    const opened = openStage(address, this.onOutcome);
    this.undo(this.actsAfter(0));
    this.address = address;
    this.opened = opened;
    this.pause();
    this.furthestMs = address.what === 'play' ? (address.acts.at(-1)?.atMs ?? 0) : 0;
    if (address.what === 'scene') this.skipTo(address.step);
    else this.seek(address.atMs);
  }

  /** Lets time pass; in a scene until the present step ends. */
  play(): void {
    this.isPlaying = !this.stage.isOver;
    // The next step begins a millisecond later, which slow motion would turn into a visible wait.
    if (this.scene?.isMet === true) this.stage.runUntil(this.nowMs + 1);
  }

  /** In a scene: finishes the present step at once, or begins the next one if it is finished. */
  next(): void {
    const { scene, stage } = this.opened;
    if (scene === null || scene.isOver) return;
    if (scene.isMet) return this.play();
    this.pause();
    while (!scene.isMet && !scene.isStuck && !stage.isOver) stage.runUntil(this.nowMs + 1);
    this.owedMs = 0;
    this.arrive();
  }

  pause(): void {
    this.isPlaying = false;
    this.wantedMs = null;
  }

  /** Goes to that time, back or ahead, by the next calls of `pass`. */
  seek(atMs: number): void {
    if (atMs < this.nowMs) this.opened = openStage(this.address, this.onOutcome);
    this.wantedMs = Math.min(atMs, TIME_MS_MAX);
  }

  /** Runs events until a machine has done something. */
  step(): void {
    this.pause();
    this.runToStep(this.stage.world.trace.busySteps + 1);
  }

  /** Goes back to before the last event with which a machine did something. */
  stepBack(): void {
    this.pause();
    const { busySteps } = this.stage.world.trace;
    this.opened = openStage(this.address, this.onOutcome);
    const beforeLastEvent = this.runToStep(busySteps - 1);
    if (this.stage.world.trace.busySteps < busySteps) return;
    // That event made several machines step.
    this.opened = openStage(this.address, this.onOutcome);
    this.runToStep(beforeLastEvent);
  }

  /** Pauses at the first message in flight after this one. @returns its id; null: none is sent */
  runToMessage(afterId: number): number | null {
    this.pause();
    const { stage } = this;
    const endMs = Math.min(this.nowMs + SILENCE_MS_MAX, TIME_MS_MAX);
    const next = () => stage.traffic.inFlight.find(({ id, arrivesAtMs }) => id > afterId && arrivesAtMs > this.nowMs);
    while (next() === undefined && this.nowMs < endMs && !stage.isOver) stage.runUntil(this.nowMs + 1);
    this.arrive();
    return next()?.id ?? null;
  }

  /**
   * Real time has passed.
   * @param hasTime whether the caller can spare more of it
   */
  pass(realMs: number, hasTime: () => boolean): void {
    const target = Math.min(this.wantedMs ?? this.nowMs + this.due(realMs), TIME_MS_MAX);
    let isStepMet = false;
    while (this.nowMs < target && !this.stage.isOver && !isStepMet && hasTime()) {
      const wasMet = this.scene?.isMet ?? true;
      this.stage.runUntil(Math.min(target, this.nowMs + (this.scene === null && !this.maySlowDown ? SLICE_MS : 1)));
      isStepMet = !wasMet && this.scene?.isMet === true && this.wantedMs === null;
      if (this.isSlowed) {
        this.owedMs = 0;
        break;
      }
    }
    if (isStepMet || this.stage.isOver || this.nowMs >= TIME_MS_MAX) this.isPlaying = false;
    this.arrive();
  }

  /** Does it now. @returns false: nobody can act on what is shown */
  perform(act: Act): boolean {
    const { cluster } = this.opened;
    if (cluster === null) return false;
    if (this.wantedMs !== null) this.pass(0, () => true);
    // Whatever else happens in this millisecond comes first, so that a replay does the same.
    this.stage.runUntil(this.nowMs);
    this.undo(this.actsAfter(cluster.acts.length));
    cluster.follow();
    this.opened.scene = null;
    this.furthestMs = this.nowMs;
    cluster.perform(act);
    this.address = { what: 'play', setup: cluster.setup, acts: cluster.acts, atMs: 0 };
    return true;
  }

  /** Not during the bootstrap, a seek or a fast-forward, and not under load, which never lets up. */
  private get maySlowDown(): boolean {
    const { cluster } = this.opened;
    if (!this.isSlowMotion || this.isSeeking || this.speed > 1 || cluster === null) return false;
    return this.scene?.step.skipsSlowMotion !== true && cluster.acts.length > 0 && cluster.appends.perSecond === 0;
  }

  private get isSlowed(): boolean {
    return this.maySlowDown && this.stage.traffic.isBusy;
  }

  /** @returns the number of busy steps before the last event that it ran */
  private runToStep(busySteps: number): number {
    const { stage } = this.opened;
    let before = 0;
    while (stage.world.trace.busySteps < busySteps && !stage.isOver && this.nowMs < TIME_MS_MAX) {
      before = stage.world.trace.busySteps;
      stage.step(this.nowMs + SLICE_MS);
    }
    this.arrive();
    return before;
  }

  /** Acts of the user but the first `count`. */
  private actsAfter(count: number): readonly TimedAct[] {
    return this.address.what === 'play' ? this.address.acts.slice(count) : [];
  }

  private undo(acts: readonly TimedAct[]): void {
    for (const { act } of acts) if (act.do === 'append') this.onOutcome(act.id, UNDONE);
  }

  private due(realMs: number): number {
    if (!this.isPlaying) return 0;
    const speed = this.isSlowed ? SLOW_MOTION_SPEED : this.speed * (this.scene?.step.pace ?? 1);
    const dueMs = this.owedMs + realMs * speed;
    this.owedMs = dueMs % 1;
    return Math.floor(dueMs);
  }

  private arrive(): void {
    this.furthestMs = Math.max(this.furthestMs, this.nowMs);
    if (this.wantedMs !== null && (this.nowMs >= this.wantedMs || this.stage.isOver)) this.wantedMs = null;
  }

  /** Plays the steps before this one at once. */
  private skipTo(step: number): void {
    const { scene, stage } = this.opened;
    while (scene !== null && scene.at < step && !scene.isStuck && !stage.isOver) stage.runUntil(this.nowMs + 1);
    this.arrive();
  }
}
