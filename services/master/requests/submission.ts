/**
 * Submits the units of one request to the core, in order.
 *
 * A *run* (`UnitRun`) is a series of units with the same parameters, and becomes one `append` event. Its `at`
 * is the number of its first unit in the request. With `isBulk`, all its entries form one unit, and otherwise
 * each entry is a unit. The core may take only a prefix of a run, for example if a later entry has a known id
 * and needs an answer of its own. The rest then becomes another event.
 *
 * A large request is divided among several turns of the event loop, so that heartbeats, syncs and acks can
 * run in between. The scheduler measures the work as a *cost*, which is 1 for a small entry, and gives each
 * turn a budget of `TURN_COST_MAX`.
 *
 * A client may wait for an hour, so nothing that waits for an answer may keep a reference to a message.
 */
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import type { Outcome, Refused, RequestOrder, UnitListener, UnitRun } from '../core/append';
import type { AppendAnswer } from '../core/events';
import type { MasterTracing } from '../tracing';
import type { AppendEvents, AppendEventsOptions } from './append-events';
import type { InheritedTimestamp } from './inherited-timestamp';
import { costOf, type Scheduler, type Task, TURN_COST_MAX } from './scheduler';
import type { StoreLookups } from './store-lookups';
import { GONE, type Wait, type WaitingRequests } from './waiting-requests';

export interface SubmissionParts extends Pick<AppendEventsOptions, 'next' | 'dispatch'> {
  readonly events: AppendEvents;
  readonly waiting: WaitingRequests;
  readonly scheduler: Scheduler;
  readonly lookups: Pick<StoreLookups, 'failure' | 'prefetch'>;
  readonly inherited: Pick<InheritedTimestamp, 'follow'>;
  /**
   * Returns whether the core has rejected the request, but holds the answer back until a read round
   * completes.
   */
  readonly isConfirming: (request: number) => boolean;
  /** The tracing of appends, or null if it is off. */
  readonly tracing: Pick<MasterTracing, 'begin'> | null;
}

/**
 * A request up to this cost is never divided. It fits into one turn's budget even if each unit needs an event
 * of its own, because that at most doubles the cost.
 */
const UNDIVIDED_COST_MAX = TURN_COST_MAX / 2;

export class Submission {
  /** The scheduler's cost of the whole request. */
  readonly cost: number;
  /** The runs that have not been submitted yet, in reverse order. */
  private readonly left: UnitRun[];
  /** The request numbers of the events that were submitted so far. */
  private readonly requests: number[] = [];
  /** True if the request has `Rlog-Order`. No other append may then come between its units. */
  private readonly isOrdered: boolean;
  /**
   * The producer and request number that all parts of a divided request carry, or null if the request takes
   * one turn. They let the core refuse a unit if a unit of an earlier turn was refused, or was lost in a
   * failed write. If the client sent no `Rlog-Order`, a *private order* is made up.
   */
  private order: RequestOrder | null = null;
  private firstRefusal: Refused | null = null;

  /** @param runs the request's runs, of which there is at least one */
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

  /**
   * Submits the request, as a task of the scheduler. A yielded promise makes the task wait, and the other
   * yields continue it in a later turn. `exclusive` also holds back all other tasks until this one has ended.
   */
  *task(): Task {
    for (;;) {
      const fetching = this.prefetch();
      if (fetching !== null) yield fetching;
      const { inherited } = this.parts;
      for (let reading = inherited.follow(); reading !== null; reading = inherited.follow()) yield reading;
      this.submitTurn();
      if (this.order === null || this.left.length === 0) return;
      // `isContinued` marks a later part. The core refuses such a part if it has no record of the first one.
      this.order = { ...this.order, isContinued: true };
      yield this.isOrdered ? 'exclusive' : undefined;
    }
  }

  /** Prefetches the index blocks that the next turn needs. Returns null if no block has to be read. */
  private prefetch(): Promise<void> | null {
    const { left, parts } = this;
    const next = left.at(-1) as UnitRun;
    if (left.length === 1) return parts.lookups.prefetch(next.entries, next.checks);
    // The next turn takes runs from the end of `left`, until its budget is spent.
    let start = left.length;
    let cost = 0;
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
    const isUndivided = order === null;
    while (left.length > 0 && (isUndivided || spent < TURN_COST_MAX)) spent += this.submit(left.pop() as UnitRun);
    scheduler.spend(spent);
    events.flushSoon();
    client.onLeave(() => this.leave());
    if (client.hasLeft) this.leave();
  }

  /**
   * Submits one run, and puts back the units that the core did not take. Returns the cost of those that it
   * took.
   */
  private submit(run: UnitRun): number {
    const { client } = this;
    const { events, waiting, tracing, dispatch, isConfirming } = this.parts;
    const { at, entries } = run;
    // `client.turn` is not a turn of the event loop. It belongs to a client that submits one append at a
    // time, as the AMQP intake does. Such a client must stop if an earlier append may have been lost. Its
    // units then end with `GONE`, the placeholder outcome for a client that has disconnected.
    if (client.turn?.isLost() === true) {
      this.listener.onOutcome(at, unitsIn(run), GONE);
      return 0;
    }
    const event = events.appendOf(run, this.order ?? run.order);
    const wait = this.wait(event.request, run, unitsIn(run));
    this.requests.push(event.request);
    tracing?.begin(event.request, client);
    dispatch(event);
    // The client may submit its next append once this one has its place in the log. An append that is still
    // unanswered has its place, unless the core has rejected it and is holding the answer back.
    if (client.turn !== undefined && waiting.has(event.request) && !isConfirming(event.request)) client.turn.pass();
    // The dispatch has lowered `wait.count` if the core took only a prefix of the run.
    const { count } = wait;
    if (count === unitsIn(run)) return costOf(entries);
    this.left.push({ ...run, at: at + count, entries: entries.slice(count) });
    // The additional 1 is the cost of the extra event that the rest needs.
    return costOf(entries.slice(0, count)) + 1;
  }

  /**
   * Registers the wait for an answer. This is a separate method, so that the closure cannot keep the entries
   * alive.
   */
  private wait(request: number, { at, writeConcern, timeoutMs }: UnitRun, count: number): Pick<Wait, 'count'> {
    const params = { writeConcern, timeoutMs, count };
    return this.parts.waiting.add(request, params, (answer, taken) => this.tell(at, taken, answer));
  }

  private tell(at: number, count: number, answer: AppendAnswer): void {
    const { listener } = this;
    if (answer.outcome === 'unreadable') return listener.failed(this.parts.lookups.failure);
    if (answer.outcome !== 'refused' || this.isOrdered) return listener.onOutcome(at, count, answer as Outcome);
    // The client knows nothing of the private order. So a unit that is refused as `out-of-order` reports the
    // first refusal instead, which is the cause.
    this.firstRefusal ??= answer;
    const { problem, detail, retryAfterS } = answer.problem === 'out-of-order' ? this.firstRefusal : answer;
    listener.onOutcome(at, count, { ...answer, problem, detail, retryAfterS });
  }

  /**
   * Ends the waits of a client that has disconnected, over several turns if there are many. This bypasses the
   * scheduler, where it would wait for the end of the large append that it is meant to cancel.
   */
  private leave(): void {
    const { waiting } = this.parts;
    for (const request of this.requests.splice(-TURN_COST_MAX)) if (waiting.has(request)) waiting.leave(request);
    if (this.requests.length > 0) setImmediate(() => this.leave());
  }
}

function unitsIn({ isBulk, entries }: UnitRun): number {
  return isBulk ? 1 : entries.length;
}

/**
 * Makes up an order for a divided request: the first request of a new producer, with no predecessor. Clients
 * cannot use "#" in a producer's name, so the name is unique.
 */
function privateOrder(request: number): RequestOrder {
  return { producer: `#${request}`, request: 1, after: 0, isFailStop: false, follows: null };
}
