/**
 * Implements the worker's end of the protocol in calls.ts. The host answers the page's calls, advances the
 * simulation once per frame, and sends the new state to the page. ../worker.ts supplies the real clock and
 * the channel.
 */
import { z } from 'zod';
import { actSchema, nextMessageAfter } from '../cluster/acts';
import { withoutCommands } from '../cluster/advice';
import { clusterView } from '../cluster/cluster-view';
import { entriesFrom } from '../cluster/entries';
import { foremostMaster } from '../cluster/leader';
import { SCENES } from '../scenes/all';
import { append } from '../scenes/parts';
import { readAddress, writeAddress } from './address';
import type { Call, FromWorker, LabCalls } from './calls';
import { PageAppends } from './page-appends';
import { Session } from './session';
import { labStatus } from './status';

/**
 * The real time between two frames, in milliseconds. People would not see the difference of a higher rate.
 */
export const FRAME_MS = 33;
/**
 * The real milliseconds of a frame that the simulation may use. The rest is for calls and for sending the
 * state.
 */
const BUSY_MS = 26;
/** The weight of the newest frame in the moving average `stepsPerSecond`. */
const RATE_WEIGHT = 0.1;

const READ_ONLY = 'This is a replay of a simulation run and cannot be changed. Open a new cluster to act on the nodes.';

const NOTHING_HAPPENS = 'Nothing more happens until you act. Start a node, or choose “Heal all” under “Break things”.';

export class LabHost {
  private readonly session: Session;
  private readonly appends: PageAppends;
  /** The number of the call that is being answered. */
  private call = 0;
  private lastFrameAt: number;
  private stepsPerSecond = 0;

  constructor(
    private readonly post: (message: FromWorker) => void,
    /** Returns the real time in milliseconds. */
    private readonly clock: () => number,
  ) {
    this.lastFrameAt = clock();
    this.appends = new PageAppends(post);
    this.session = new Session((_, outcome, act) => this.appends.ended(act, outcome, this.session.stage));
  }

  /** Answers a call, and then sends the new state unless the call is a query. */
  take({ call, name, args }: Call): void {
    this.call = call;
    try {
      const run = this.calls[name] as (...args: unknown[]) => unknown;
      this.post({ type: 'answer', call, value: run(...args) });
    } catch (error) {
      this.post({ type: 'refusal', call, message: error instanceof Error ? error.message : String(error) });
    }
    if (!QUERIES.has(name)) this.postState();
  }

  /**
   * Advances the simulation by the real time since the last frame. The worker calls this every `FRAME_MS`.
   */
  frame(): void {
    const { session } = this;
    const beganAt = this.clock();
    const passedMs = beganAt - this.lastFrameAt;
    this.lastFrameAt = beganAt;
    if (!session.isPlaying && !session.isSeeking) return;
    const { trace } = session.stage.world;
    const stepsBefore = trace.steps;
    // The elapsed time is capped, so that simulated time does not jump after the whole page was suspended.
    const cappedMs = Math.min(passedMs, 3 * FRAME_MS);
    const hasTimeLeft = (): boolean => this.clock() - beganAt < BUSY_MS;
    session.pass(cappedMs, hasTimeLeft);
    const rate = ((trace.steps - stepsBefore) / Math.max(passedMs, 1)) * 1_000;
    this.stepsPerSecond += (rate - this.stepsPerSecond) * RATE_WEIGHT;
    this.postState();
  }

  private readonly calls: LabCalls = {
    open: (address) => {
      this.session.open(readAddress(address));
      this.session.play();
    },
    play: () => this.session.play(),
    pause: () => this.session.pause(),
    next: () => this.session.next(),
    step: () => {
      if (!this.session.step()) throw new Error(NOTHING_HAPPENS);
    },
    stepBack: () => this.session.stepBack(),
    seek: (atMs) => this.session.seek(atMs),
    setSpeed: (speed) => {
      this.session.speed = speed;
    },
    setSlowMotion: (isOn) => {
      this.session.isSlowMotion = isOn;
    },
    nextMessage: (afterId) => {
      const id = this.session.runToMessage(afterId);
      if (id === null) throw new Error('No node is sending messages.');
      return id;
    },
    perform: (act) => {
      const parsed = actSchema.safeParse(act);
      if (!parsed.success) throw new Error(`The lab cannot do this: ${z.prettifyError(parsed.error)}`);
      if (parsed.data.do === 'append') this.appends.add(parsed.data, this.call);
      if (!this.session.perform(parsed.data)) throw new Error(READ_ONLY);
    },
    sendEntry: (id) => {
      const cluster = this.session.takeOver();
      if (cluster === null) throw new Error(READ_ONLY);
      this.session.perform({ ...append(nextMessageAfter(cluster.acts), 'all'), id });
      this.session.play();
    },
    link: (atMs) => {
      const { link } = this.session;
      return `#lab${writeAddress(link.what === 'scene' ? link : { ...link, atMs })}`;
    },
    scenes: () => SCENES.map(({ id, title }) => ({ id, title })),
    entries: (node, from, limit) => {
      return entriesFrom(this.session.stage.world.disks.get(node)?.durableRecords ?? [], from, limit);
    },
    history: (seq) => {
      const master = foremostMaster(this.session.stage.world);
      return master === null ? null : this.session.stage.historyOf(master.node, seq);
    },
    whatIf: (lost) => {
      const { stage, nowMs } = this.session;
      const { world } = stage;
      const standbys = world.options.masters.filter(
        (node) => world.masterOf(node)?.machine.view.phaseName === 'standby',
      );
      const answer = foremostMaster(world)?.machine.view.whatIf(nowMs, lost, standbys) ?? null;
      if (answer === null) throw new Error('No master is up, and only a master knows the positions of all nodes.');
      if ('outcome' in answer) throw new Error(answer.detail);
      return { ...answer, why: withoutCommands(answer.why) };
    },
  };

  private postState(): void {
    const { session, stepsPerSecond } = this;
    if (!session.isSeeking) this.appends.reconcile(session.stage);
    this.post({ type: 'state', view: clusterView(session.stage), status: labStatus(session, stepsPerSecond) });
  }
}

/** The calls that change nothing, so that no new state has to follow their answer. */
const QUERIES: ReadonlySet<keyof LabCalls> = new Set(['link', 'scenes', 'entries', 'history', 'whatIf']);
