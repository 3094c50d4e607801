/** Hands requests to the core, which decides them (core/admission/), and performs its effects for them. */
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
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

interface AppendRequestsOptions extends AppendEventsOptions, Pick<SubmissionParts, 'tracing' | 'isConfirming'> {
  readonly lookups: StoreLookups;
  readonly meter: Pick<AppendMeter, 'ended' | 'left'>;
  /** What the broker takes, which is found out before an entry gets its seq. */
  readonly limit: {
    /** Bytes up to which it takes every message. */
    knownBytes(): number;
    isKnown(bytes: number): boolean;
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
    // Only the append queue takes turns: it submits a delivery once the previous one has passed.
    if (client.turn === undefined) this.scheduler.run(task, runs[0]?.order?.producer);
    else this.scheduler.runUrgently(task);
  }

  /** As `MasterPort.submission`. */
  *submission(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): Task {
    if (runs.length === 0) return;
    try {
      const submission = new Submission(this.parts, runs, client, listener);
      const largest = runs.reduce((most, { entries }) => Math.max(most, this.unknownSize(entries, submission.cost)), 0);
      if (largest === 0) return yield* submission.task();
      // The broker may take seconds to answer, so the request gives up its position in the scheduler's queue.
      const start = (): void => this.scheduler.run(submission.task(), runs[0]?.order?.producer);
      this.options.limit.learn(largest).then(start, (error: unknown) => listener.failed(error));
    } catch (error) {
      listener.failed(error);
    }
  }

  /** Null: there is no such entry. */
  awaitConcern({ seq, writeConcern, timeoutMs }: ConcernRequest, client: WaitingClient): Promise<Outcome | null> {
    const { next, dispatch, lookups } = this.options;
    const request = next();
    return new Promise((resolve, reject) => {
      client.onLeave(() => this.waiting.leave(request));
      this.waiting.add(request, { writeConcern, timeoutMs, count: 0 }, (answer) => {
        client.onLeave(null);
        if (answer.outcome === 'unreadable') reject(lookups.failure as Error);
        else resolve(answer.outcome === 'no-such-entry' ? null : answer);
      });
      dispatch({ type: 'await', request, seq, writeConcern });
      if (client.hasLeft) this.waiting.leave(request);
    });
  }

  took({ request, count }: Extract<MasterEffect, { do: 'took' }>): void {
    this.waiting.shorten(request, count);
  }

  /** The core's answer to a request. */
  answer(request: number, answer: AppendAnswer): void {
    const { lookups, situation } = this.options;
    const refusal = answer.outcome === 'unreadable' ? lookups.refusalOfLoss(situation()) : null;
    this.waiting.answer(request, refusal ?? answer);
  }

  /** Reads what the core asks for, and tells it. */
  load({ request, indexes }: Extract<MasterEffect, { do: 'load' }>): void {
    const { dispatch, lookups } = this.options;
    if (indexes.length === 0) this.resume(request);
    else void lookups.read(indexes).then((records) => dispatch({ type: 'loaded', request, records }));
  }

  /** The core continues a large append in the next turn. Another append before it would undo its work. */
  private resume(request: number): void {
    this.scheduler.runExclusively(oneSlice(() => this.options.dispatch({ type: 'loaded', request, records: [] })));
  }

  /**
   * Bytes of the largest message of which it is not known whether the broker takes it; 0: none.
   * @param cost of the whole request: one that is too large to encode in a turn gets an upper bound
   */
  private unknownSize(entries: readonly NewEntry[], cost: number): number {
    const { limit } = this.options;
    const enough = cost > TURN_COST_MAX ? MESSAGE_BYTES_MAX : limit.knownBytes();
    return entries.reduce((most, entry) => {
      const bytes = entryMessageBytes(entry, enough, entries.length);
      return bytes <= most || limit.isKnown(bytes) ? most : bytes;
    }, 0);
  }
}
