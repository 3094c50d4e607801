/**
 * Submits the units of one request to the core, in order: an event for each run, and another for the rest
 * of a run of which the core took a prefix. A large request is divided among turns of the event loop.
 * Nothing that waits keeps a message, because a client may wait for an hour.
 */
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import type { Outcome, Refused, RequestOrder, UnitListener, UnitRun } from '../core/append';
import type { AppendAnswer } from '../core/events';
import type { MasterTracing } from '../tracing';
import type { AppendEvents, AppendEventsOptions } from './append-events';
import { costOf, type Scheduler, type Task, TURN_COST_MAX } from './scheduler';
import type { StoreLookups } from './store-lookups';
import { GONE, type Wait, type WaitingRequests } from './waiting-requests';

export interface SubmissionParts extends Pick<AppendEventsOptions, 'next' | 'dispatch'> {
  readonly events: AppendEvents;
  readonly waiting: WaitingRequests;
  readonly scheduler: Scheduler;
  readonly lookups: Pick<StoreLookups, 'failure' | 'prefetch'>;
  /** The core has rejected the request, and waits for a read round before it says so. */
  readonly isConfirming: (request: number) => boolean;
  /** Null: nobody traces the appends. */
  readonly tracing: Pick<MasterTracing, 'begin'> | null;
}

/** An event for each unit at most doubles the cost of a request. Up to this cost it is never divided. */
const UNDIVIDED_COST_MAX = TURN_COST_MAX / 2;

export class Submission {
  /** Of all runs. */
  readonly cost: number;
  /** The runs that the core has not been given. The next one is last. */
  private readonly left: UnitRun[];
  /** The numbers of its events so far. */
  private readonly requests: number[] = [];
  /** The request has `Rlog-Order`: no other append comes between its units. */
  private readonly isOrdered: boolean;
  /**
   * A divided request has an order, its own or a private one. So the core appends no unit after one that
   * it has refused, or lost with a failed write, in an earlier turn. Null: the request takes one turn.
   */
  private order: RequestOrder | null = null;
  private firstRefusal: Refused | null = null;

  /** @param runs at least one */
  constructor(
    private readonly parts: SubmissionParts,
    runs: readonly UnitRun[],
    private readonly client: WaitingClient,
    private readonly listener: UnitListener,
  ) {
    const first = runs[0] as UnitRun;
    this.left = runs.toReversed();
    this.cost = runs.reduce((sum, { entries }) => sum + costOf(entries), 0);
    this.isOrdered = first.order !== undefined;
    if (this.cost > UNDIVIDED_COST_MAX && (runs.length > 1 || unitsIn(first) > 1))
      this.order = first.order ?? privateOrder(parts.next());
  }

  *task(): Task {
    for (;;) {
      const fetching = this.prefetch();
      if (fetching !== null) yield fetching;
      this.submitTurn();
      if (this.order === null || this.left.length === 0) return;
      this.order = { ...this.order, isContinued: true };
      yield this.isOrdered ? 'exclusive' : undefined;
    }
  }

  /** Fetches the index blocks that the next turn needs. */
  private prefetch(): Promise<void> | null {
    const { left, parts } = this;
    const next = left.at(-1) as UnitRun;
    if (left.length === 1) return parts.lookups.prefetch(next.entries, next.checks);
    let [start, cost] = [left.length, 0];
    while (start > 0 && cost < TURN_COST_MAX) cost += costOf((left[--start] as UnitRun).entries);
    const runs = left.slice(start).reverse();
    const checks = runs.flatMap((run) => run.checks ?? []);
    return parts.lookups.prefetch(([] as NewEntry[]).concat(...runs.map(({ entries }) => entries)), checks);
  }

  /** Submits the runs of one turn. */
  private submitTurn(): void {
    const { left, order, client } = this;
    const { events, scheduler } = this.parts;
    let spent = 0;
    while (left.length > 0 && (order === null || spent < TURN_COST_MAX)) spent += this.submit(left.pop() as UnitRun);
    scheduler.spend(spent);
    events.flushSoon();
    client.onLeave(() => this.leave());
    if (client.hasLeft) this.leave();
  }

  /** Returns the cost of the units that the core took. */
  private submit(run: UnitRun): number {
    const { client } = this;
    const { events, waiting, tracing, dispatch, isConfirming } = this.parts;
    const { at, entries } = run;
    if (client.turn?.isLost() === true) {
      this.listener.onOutcome(at, unitsIn(run), GONE);
      return 0;
    }
    const event = events.appendOf(run, this.order ?? run.order);
    const wait = this.wait(event.request, run, unitsIn(run));
    this.requests.push(event.request);
    tracing?.begin(event.request, client);
    dispatch(event);
    if (client.turn !== undefined && waiting.has(event.request) && !isConfirming(event.request)) client.turn.pass();
    const { count } = wait;
    if (count === unitsIn(run)) return costOf(entries);
    this.left.push({ ...run, at: at + count, entries: entries.slice(count) });
    return costOf(entries.slice(0, count)) + 1;
  }

  /** A method of its own, so that the closure cannot reach the entries. */
  private wait(request: number, { at, writeConcern, timeoutMs }: UnitRun, count: number): Pick<Wait, 'count'> {
    const params = { writeConcern, timeoutMs, count };
    return this.parts.waiting.add(request, params, (answer, taken) => this.tell(at, taken, answer));
  }

  private tell(at: number, count: number, answer: AppendAnswer): void {
    const { listener } = this;
    if (answer.outcome === 'unreadable') return listener.failed(this.parts.lookups.failure);
    if (answer.outcome !== 'refused' || this.isOrdered) return listener.onOutcome(at, count, answer as Outcome);
    // A unit that the private order refuses gets the refusal that caused it.
    this.firstRefusal ??= answer;
    const { problem, detail, retryAfterS } = answer.problem === 'out-of-order' ? this.firstRefusal : answer;
    listener.onOutcome(at, count, { ...answer, problem, detail, retryAfterS });
  }

  /** Not a task: that would wait until the core has finished a large append, which leaving cancels. */
  private leave(): void {
    const { waiting } = this.parts;
    for (const request of this.requests.splice(-TURN_COST_MAX)) if (waiting.has(request)) waiting.leave(request);
    if (this.requests.length > 0) setImmediate(() => this.leave());
  }
}

function unitsIn({ isBulk, entries }: UnitRun): number {
  return isBulk ? 1 : entries.length;
}

/** No client's producer has a name with "#". */
function privateOrder(request: number): RequestOrder {
  return { producer: `#${request}`, request: 1, after: 0, isFailStop: false, follows: null };
}
