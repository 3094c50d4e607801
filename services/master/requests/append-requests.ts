/**
 * Connects the clients' appends to the core, which decides them (core/admission/). This class schedules each
 * request, and performs the effects that the core emits for it: `took`, `load` and `answer`.
 *
 * A request is a list of *runs* (`UnitRun`), each of which holds consecutive units with the same parameters.
 * A client that sends overlapping requests can name itself as their *producer*. The scheduler runs the tasks
 * of one producer in the order in which it gets them.
 */
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import type { LogRecord } from '#protocol/record';
import type { ConcernRequest, Outcome, UnitListener, UnitRun } from '../core/append';
import type { AppendAnswer, MasterEffect } from '../core/events';
import type { Situation } from '../core/refusals';
import { entryMessageBytes } from '../core/size-limit';
import type { AppendMeter } from '../metrics/append-meter';
import { AppendEvents, type AppendEventsOptions } from './append-events';
import { oneSlice, Scheduler, type Task, TURN_COST_MAX } from './scheduler';
import type { StoreLookups } from './store-lookups';
import { Submission, type SubmissionParts } from './submission';
import { WaitingRequests } from './waiting-requests';

interface AppendRequestsOptions
  extends AppendEventsOptions,
    Pick<SubmissionParts, 'tracing' | 'isConfirming' | 'inherited'> {
  readonly lookups: StoreLookups;
  readonly meter: Pick<AppendMeter, 'ended' | 'left'>;
  /**
   * The broker's limit on the size of a message. The master finds out whether an entry fits before the entry
   * gets a seq.
   */
  readonly limit: {
    /** Returns the size up to which the broker is known to accept every message. */
    knownBytes(): number;
    /** Returns true if it is already known whether the broker accepts a message of this size. */
    isKnown(bytes: number): boolean;
    /** Publishes a dummy message to find out whether the broker accepts a message of this size. */
    learn(bytes: number): Promise<void>;
  };
  readonly situation: () => Situation;
}

export class AppendRequests {
  readonly waiting: WaitingRequests;
  readonly scheduler = new Scheduler();
  private readonly parts: SubmissionParts;

  constructor(private readonly options: AppendRequestsOptions) {
    this.waiting = new WaitingRequests(options.dispatch, options.meter);
    this.parts = { ...options, waiting: this.waiting, events: new AppendEvents(options), scheduler: this.scheduler };
  }

  append(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): void {
    const task = this.submission(runs, client, listener);
    // Only deliveries from the AMQP append queue have a `turn`. That queue submits them one at a time, so
    // without priority each delivery would wait for the scheduler's whole backlog.
    if (client.turn === undefined) this.scheduler.run(task, runs[0]?.order?.producer);
    else this.scheduler.runUrgently(task);
  }

  /** Returns the task that submits a request's units to the core. Errors are reported to `listener`. */
  *submission(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): Task {
    if (runs.length === 0) return;
    try {
      const submission = new Submission(this.parts, runs, client, listener);
      const untestedBytes = runs.reduce(
        (most, { entries }) => Math.max(most, this.largestUntestedSize(entries, submission.cost)),
        0,
      );
      if (untestedBytes === 0) return yield* submission.task();
      // The broker may take seconds to answer, so the request gives up its position in the scheduler's queue.
      const start = (): void => this.scheduler.run(submission.task(), runs[0]?.order?.producer);
      this.options.limit.learn(untestedBytes).then(start, (error: unknown) => listener.failed(error));
    } catch (error) {
      listener.failed(error);
    }
  }

  /** Waits until an existing entry meets a write concern. Resolves with null if there is no such entry. */
  awaitConcern({ seq, writeConcern, timeoutMs }: ConcernRequest, client: WaitingClient): Promise<Outcome | null> {
    const { next, dispatch, lookups } = this.options;
    const request = next();
    return new Promise((resolve, reject) => {
      client.onLeave(() => this.waiting.leave(request));
      // This request appends nothing, so a `count` of 0 keeps it out of the append metrics.
      this.waiting.add(request, { writeConcern, timeoutMs, count: 0 }, (answer) => {
        client.onLeave(null);
        if (answer.outcome === 'unreadable') reject(lookups.failure as Error);
        else resolve(answer.outcome === 'no-such-entry' ? null : answer);
      });
      dispatch({ type: 'await', request, seq, writeConcern });
      if (client.hasLeft) this.waiting.leave(request);
    });
  }

  /** Records that the core has taken only the first `count` entries of a request. */
  took({ request, count }: Extract<MasterEffect, { do: 'took' }>): void {
    this.waiting.shorten(request, count);
  }

  /**
   * Passes the core's answer on to the waiting client. The answer `unreadable` means that a lookup in the
   * store has failed, with the error in `lookups.failure`. If corruption is the cause, the client gets a
   * refusal that says whether the data is lost or being repaired.
   */
  answer(request: number, answer: AppendAnswer): void {
    const { lookups, situation } = this.options;
    const refusal = answer.outcome === 'unreadable' ? lookups.refusalOfLoss(situation()) : null;
    this.waiting.answer(request, refusal ?? answer);
  }

  /**
   * Reads the records that the core asks for, and reports them with a `loaded` event. A `load` without
   * indexes only asks to continue a large append.
   */
  load({ request, indexes }: Extract<MasterEffect, { do: 'load' }>): void {
    if (indexes.length === 0) this.resume(request);
    else void this.options.lookups.read(indexes).then((records) => this.reportLoaded(request, records));
  }

  /**
   * Lets the core continue a large append in the next turn of the event loop. The task is exclusive, because
   * another append in between would invalidate the work that the core has done so far.
   */
  private resume(request: number): void {
    this.scheduler.runExclusively(oneSlice(() => this.reportLoaded(request, [])));
  }

  /**
   * Sends the `loaded` event. A leadership may have begun during the pause, and the request may now append
   * entries. So it waits for the last entry's timestamp, as a new request does.
   */
  private reportLoaded(request: number, records: readonly LogRecord[] | null): void {
    const reading = this.options.inherited.follow();
    if (reading === null) this.options.dispatch({ type: 'loaded', request, records });
    else void reading.then(() => this.reportLoaded(request, records));
  }

  /**
   * Returns the largest size that has to be tested at the broker before these entries are appended, or 0 if
   * no test is needed. An entry's size is that of an AMQP message that carries only this entry.
   * @param cost the scheduler's cost of the whole request
   */
  private largestUntestedSize(entries: readonly NewEntry[], cost: number): number {
    const { limit } = this.options;
    // An exact size requires encoding the entry, so a cheap upper bound is used if it is at most `enough`.
    // Normally, that is a size which needs no test. If encoding the request would take more than one turn,
    // any bound up to the protocol's maximum will do, although it may cause a needless test.
    const enough = cost > TURN_COST_MAX ? MESSAGE_BYTES_MAX : limit.knownBytes();
    return entries.reduce((most, entry) => {
      const bytes = entryMessageBytes(entry, enough, entries.length);
      return bytes <= most || limit.isKnown(bytes) ? most : bytes;
    }, 0);
  }
}
