/**
 * Hands the clients' requests to the core, which decides them (core/admission/). Each goes in as an
 * event and waits for its answer; bulk and single appends are the same event. Large requests take
 * several turns of the event loop (turn-queue.ts).
 */

import type { LogReader } from '#http/reading/log-reader';
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import type {
  AppendOutcome,
  AppendRequest,
  AppendTerms,
  BulkRequest,
  ConcernRequest,
  LineListener,
  Outcome,
  Section,
} from '../core/append';
import type { Answer, Append, Await, MasterEffect } from '../core/events';
import type { Situation } from '../core/refusals';
import { entryMessageBytes } from '../core/size-limit';
import type { AppendMeter } from '../metrics/append-meter';
import { AppendEvents, type AppendEventsOptions } from './append-events';
import { LineRequest, type LineRequestParts } from './line-requests';
import { SectionFeed, withFirstRefusal } from './sections';
import type { StoreLookups } from './store-lookups';
import { costOf, TURN_COST_MAX, TurnQueue } from './turn-queue';
import { GONE, type Wait, WaitingRequests } from './waiting-requests';

type NoSuchEntry = Extract<Answer, { outcome: 'no-such-entry' }>;

interface AppendRequestsOptions extends AppendEventsOptions, Pick<LineRequestParts, 'tracing'> {
  readonly lookups: StoreLookups;
  readonly reader: LogReader;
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
  private readonly events: AppendEvents;
  private readonly queue = new TurnQueue();
  private readonly lineParts: LineRequestParts;

  constructor(private readonly options: AppendRequestsOptions) {
    this.waiting = new WaitingRequests(options.dispatch, options.meter);
    this.events = new AppendEvents(options);
    this.lineParts = { ...options, waiting: this.waiting, events: this.events, queue: this.queue };
  }

  async append(request: AppendRequest, client: WaitingClient): Promise<AppendOutcome> {
    return this.outcomeOf(await this.submitAppend([request], request, client));
  }

  appendAll(request: BulkRequest, client: WaitingClient): Promise<Outcome> {
    return this.submitAppend(request.entries, request, client);
  }

  /**
   * Appends the entries of the sections, each on its own and in order. No listener here
   * keeps their messages: see `submit`.
   */
  appendEach(sections: readonly Section[], client: WaitingClient, lines: LineListener): void {
    const feed = new SectionFeed(sections, this.options.next());
    const request = new LineRequest(this.lineParts, feed, client, feed.isOrdered ? lines : withFirstRefusal(lines));
    const submit = () => this.queue.run(() => request.takeTurn());
    const largest = sections.reduce((most, { entries }) => Math.max(most, this.unknownSize(entries, feed.cost)), 0);
    if (largest === 0) submit();
    else this.options.limit.learn(largest).then(submit, (error: unknown) => lines.failed(error));
  }

  /** Resolves when every append that was given so far has had a turn with the core. */
  submitted(): Promise<void> {
    return new Promise((resolve) =>
      this.queue.run(() => {
        resolve();
        return 0;
      }),
    );
  }

  /** Null: there is no such entry. */
  async awaitConcern({ seq, writeConcern, timeoutMs }: ConcernRequest, client: WaitingClient): Promise<Outcome | null> {
    const event: Await = { type: 'await', request: this.options.next(), seq, writeConcern };
    const answer = await this.submit<Outcome | NoSuchEntry>(event, timeoutMs, client);
    return answer.outcome === 'no-such-entry' ? null : answer;
  }

  /** The core's answer to a request. */
  answer(request: number, answer: Answer): void {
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
    this.queue.pushFirst(() => {
      this.options.dispatch({ type: 'loaded', request, records: [] });
      return TURN_COST_MAX;
    });
  }

  /** Returns before the wait begins: see `submit`. */
  private submitAppend(entries: readonly NewEntry[], request: AppendTerms, client: WaitingClient): Promise<Outcome> {
    const submit = () => this.submit(this.events.appendOf(entries, request), request.timeoutMs, client);
    const cost = costOf(entries);
    const largest = this.unknownSize(entries, cost);
    const prefetch = () => this.options.lookups.prefetch(entries, request.checks);
    if (largest === 0) return this.inTurn(submit, prefetch, cost);
    return this.options.limit.learn(largest).then(() => this.inTurn(submit, prefetch, cost));
  }

  private inTurn(submit: () => Promise<Outcome>, prefetch: () => Promise<void> | null, cost: number): Promise<Outcome> {
    const { queue } = this;
    const { hasRoom } = queue;
    // Behind a wait for the disk, the blocks of all requests are read side by side.
    const fetching = hasRoom || queue.isWaiting ? prefetch() : null;
    if (hasRoom && fetching === null) {
      queue.spend(cost);
      return submit();
    }
    return new Promise((resolve) => {
      const task = (): number => {
        resolve(submit());
        return cost;
      };
      queue.run(() => queue.after(fetching ?? prefetch(), task));
    });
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

  /** Nothing that waits keeps the event, and with it the message: a client may wait for an hour. */
  private submit<Told extends Answer = Outcome>(
    event: Append | Await,
    timeoutMs: number | null,
    client: WaitingClient,
  ): Promise<Told | Outcome> {
    if (client.turn?.isLost() === true) return Promise.resolve(GONE);
    const { request, writeConcern } = event;
    const isAppend = event.type === 'append';
    const answer = this.wait(request, { writeConcern, timeoutMs, count: isAppend ? 1 : 0 }, client);
    if (isAppend) this.options.tracing?.begin(request, client);
    this.options.dispatch(event);
    if (client.turn !== undefined && this.waiting.has(request)) client.turn.pass();
    if (isAppend) this.events.flushSoon();
    if (client.hasLeft) this.waiting.leave(request);
    return answer as Promise<Told>;
  }

  private wait(request: number, wait: Wait, client: WaitingClient): Promise<Answer> {
    return new Promise((resolve, reject) => {
      client.onLeave(() => this.waiting.leave(request));
      this.waiting.add(request, wait, (answer) => {
        client.onLeave(null);
        if (answer.outcome === 'unreadable') reject(this.options.lookups.failure as Error);
        else resolve(answer);
      });
    });
  }

  /** The answer to a single append, with the entry that its client gets. */
  private async outcomeOf(outcome: Outcome): Promise<AppendOutcome> {
    if (outcome.outcome !== 'acknowledged') return outcome;
    const { repeated, first, seq, w, acks } = outcome;
    const [entry] = await this.options.reader.read({ from: seq, to: seq, maxBytes: 1 });
    if (entry === undefined) throw new Error(`entry ${seq} was acknowledged and cannot be read`);
    return { outcome: 'acknowledged', repeated, first, seq, entry, w, acks };
  }
}
