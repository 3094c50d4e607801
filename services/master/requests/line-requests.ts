/**
 * Submits a request whose lines are appends of their own. The lines of a section share an event until
 * the core splits it. Nothing that waits keeps their messages.
 */
import type { WaitingClient } from '#http/wait-signal';
import type { LineListener, Outcome, Section } from '../core/append';
import type { Answer, MasterEvent } from '../core/events';
import type { MasterTracing } from '../tracing';
import type { AppendEvents } from './append-events';
import { piecesOf, type SectionFeed } from './sections';
import type { StoreLookups } from './store-lookups';
import { TURN_COST_MAX, type TurnQueue } from './turn-queue';
import type { WaitingRequests } from './waiting-requests';

export interface LineRequestParts {
  readonly dispatch: (event: MasterEvent) => void;
  readonly events: AppendEvents;
  readonly waiting: WaitingRequests;
  readonly queue: TurnQueue;
  readonly lookups: Pick<StoreLookups, 'failure' | 'prefetch'>;
  /** Null: nobody traces the appends. */
  readonly tracing: Pick<MasterTracing, 'begin'> | null;
}

interface LinesWait {
  /** Set in the step that takes the event. */
  split: Extract<Answer, { outcome: 'split' }> | null;
}

export class LineRequest {
  /** The numbers of its events so far. */
  private readonly requests: number[] = [];

  constructor(
    private readonly parts: LineRequestParts,
    private readonly feed: SectionFeed,
    private readonly client: WaitingClient,
    private readonly lines: LineListener,
  ) {}

  /** Submits the sections of one turn, and queues the rest. Returns their cost. */
  takeTurn(): number {
    const { queue, lookups } = this.parts;
    return queue.after(lookups.prefetch(...this.feed.upcoming), () => this.submitTurn());
  }

  private submitTurn(): number {
    const { feed, client } = this;
    const { events, queue } = this.parts;
    const spent = feed.takeTurn((section) => this.submit(section));
    events.flushSoon();
    client.onLeave(() => this.leave());
    if (client.hasLeft) this.leave();
    if (feed.isDone) return spent;
    if (feed.isOrdered) queue.pushFirst(() => this.takeTurn());
    else queue.push(() => this.takeTurn());
    return spent;
  }

  /** @returns its pieces when the core has split it; otherwise none */
  private submit(section: Section): readonly Section[] {
    const { events, tracing, dispatch } = this.parts;
    const { entries } = section;
    const count = section.isUnit ? 1 : entries.length;
    const event = events.appendOf(entries, section, count > 1);
    const wait = this.wait(event.request, section, count);
    tracing?.begin(event.request, this.client);
    dispatch(event);
    if (wait.split !== null) return piecesOf(section, wait.split.lines);
    this.requests.push(event.request);
    return [];
  }

  private wait(request: number, { at, timeoutMs, writeConcern }: Section, count: number): LinesWait {
    const wait: LinesWait = { split: null };
    this.parts.waiting.add(request, { writeConcern, timeoutMs, count }, (answer) => {
      if (answer.outcome === 'split') wait.split = answer;
      else if (answer.outcome === 'unreadable') this.lines.failed(this.parts.lookups.failure);
      else this.lines.told(at, count, answer as Outcome);
    });
    return wait;
  }

  private leave(): number {
    const { waiting, queue } = this.parts;
    const some = this.requests.splice(-TURN_COST_MAX);
    for (const request of some) if (waiting.has(request)) waiting.leave(request);
    if (this.requests.length > 0) queue.push(() => this.leave());
    return some.length;
  }
}
