/**
 * Hands the clients' requests to the core: each gets a number, goes in as an event, and waits for
 * the core's answer, its own timeout, or its client's leaving. Bulk and single appends are the same
 * event. Lines that are appends of their own share an event
 * until the core splits it. Large requests take several turns of the event loop (turn-queue.ts).
 *
 * The core decides what comes of a request (core/admission/). What it has to know of the store
 * for that is read here: seqs of ids at once, records as an effect.
 */

import type { LogReader } from '#http/reading/log-reader';
import { WAIT_MS_MAX, type WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import { type LogStore, StorageError, TrimmedError } from '#storage/log-store';
import { isLost } from '#storage/storage-fault';
import type { HeadOf } from '../core/admission/conditions';
import type { HadText, SeqOfId } from '../core/admission/idempotency';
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
import type { Answer, Append, Await, MasterEffect, MasterEvent } from '../core/events';
import { type Refused, refused, type Situation } from '../core/refusals';
import { entryMessageBytes } from '../core/size-limit';
import type { AppendMeter, MeasuredAppends } from '../metrics/append-meter';
import type { MasterTracing } from '../tracing';
import { RecordBatcher } from './record-batcher';
import { piecesOf, SectionFeed, withFirstRefusal } from './sections';
import { costOf, TURN_COST_MAX, TurnQueue } from './turn-queue';

/** What a request resolves to when its client has gone; nobody reads it. */
const GONE: Outcome = {
  outcome: 'unresolved',
  problem: 'shutting-down',
  repeated: false,
  first: 0,
  seq: 0,
  id: '',
  w: 0,
  acks: [],
  stored: 'unknown',
};

type NoSuchEntry = Extract<Answer, { outcome: 'no-such-entry' }>;

interface WaitingRequest {
  /** Monotonic time of its arrival in milliseconds. */
  readonly arrivedAt: number;
  readonly tell: (answer: Answer) => void;
  readonly timer: NodeJS.Timeout | undefined;
  /** Null: the client waits for an entry that is in the log. */
  readonly appends: MeasuredAppends | null;
}

interface LinesWait {
  /** Set in the step that takes the event. */
  split: Extract<Answer, { outcome: 'split' }> | null;
}

/** A request whose lines are appends of their own. */
interface LinesRequest {
  readonly feed: SectionFeed;
  readonly client: WaitingClient;
  readonly lines: LineListener;
  /** The numbers of its events so far. */
  readonly requests: number[];
}

interface AppendRequestsOptions {
  /** A number that no other request of this node has. */
  readonly next: () => number;
  readonly store: LogStore;
  readonly reader: LogReader;
  readonly dispatch: (event: MasterEvent) => void;
  /** The time for a new entry, in milliseconds since 1970. */
  readonly entryTime: () => number;
  readonly meter: Pick<AppendMeter, 'ended' | 'left'>;
  /** Left out or null: nobody traces the appends. */
  readonly tracing?: Pick<MasterTracing, 'begin'> | null;
  /** What the broker takes, which is found out before an entry gets its seq. */
  readonly limit: {
    /** Bytes up to which it takes every message. */
    knownBytes(): number;
    isKnown(bytes: number): boolean;
    learn(bytes: number): Promise<void>;
  };
  readonly situation: () => Situation;
  /** A record that a request depends on is damaged. */
  readonly onDamage: (error: StorageError) => void;
}

export class AppendRequests {
  private readonly waiting = new Map<number, WaitingRequest>();
  private isFlushDue = false;
  /** Why the store could not be read; whoever is told `unreadable` gets it. */
  private failure: unknown = null;
  /** That failure was met by the lookup of an id, so an earlier attempt may have been stored. */
  private isIdUnknown = false;
  /** The last timestamp, and the reading of this node's clock when it was made. */
  private stamp = { ms: 0, text: '' };
  private readonly records: RecordBatcher;
  private readonly queue = new TurnQueue();

  constructor(private readonly options: AppendRequestsOptions) {
    this.records = new RecordBatcher(options.store);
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
    const request = { feed, client, lines: feed.isOrdered ? lines : withFirstRefusal(lines), requests: [] };
    const submit = () => this.queue.run(() => this.submitSections(request));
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

  /** Monotonic time at which a request arrived, in milliseconds; null: it has its answer. */
  arrivedAt(request: number): number | null {
    return this.waiting.get(request)?.arrivedAt ?? null;
  }

  /** The core's answer to a request. */
  answer(request: number, given: Answer): void {
    const answer = given.outcome === 'unreadable' ? (this.refusalOfLoss() ?? given) : given;
    const waiting = this.waiting.get(request);
    if (waiting === undefined) return;
    this.waiting.delete(request);
    clearTimeout(waiting.timer);
    this.measure(waiting.appends, answer);
    waiting.tell(answer);
  }

  /** The store's look-up of ids, as the core wants it: a failure is an answer. */
  readonly seqOfId: SeqOfId = (id) => this.orUnreadable(() => this.options.store.seqOfId(id));

  /** As `seqOfId`, for the text of an entry that was trimmed. */
  readonly hadText: HadText = (id, content) => this.orUnreadable(() => this.options.store.hadText(id, content));

  /** As `seqOfId`, for the newest entry of a stream. */
  readonly headOf: HeadOf = (stream) =>
    this.orUnreadable(() => this.options.store.streamAt(stream, Number.MAX_SAFE_INTEGER), false);

  private orUnreadable<T>(look: () => T, isOfId = true): T | 'unreadable' {
    try {
      return look();
    } catch (error) {
      // Reopening the store rebuilds the index.
      if (error instanceof StorageError && error.code === 'damaged') this.options.onDamage(error);
      this.failure = error;
      this.isIdUnknown = isOfId;
      return 'unreadable';
    }
  }

  /** Null unless the lookup has failed for good. */
  private refusalOfLoss(): Refused | null {
    if (!isLost(this.failure)) return null;
    const refusal = refused('lost', `Nothing was appended: ${this.failure.message}.`, this.options.situation());
    return this.isIdUnknown ? { ...refusal, stored: 'unknown' } : refusal;
  }

  /** Reads what the core asks for, and tells it. */
  load({ request, indexes }: Extract<MasterEffect, { do: 'load' }>): void {
    if (indexes.length === 0) return this.resume(request);
    const { dispatch, onDamage } = this.options;
    Promise.all(indexes.map((index) => this.records.read(index))).then(
      (read) => dispatch({ type: 'loaded', request, records: read.flat() }),
      (error: unknown) => {
        // The core looks again, and finds that the entry was trimmed.
        if (error instanceof TrimmedError) return dispatch({ type: 'loaded', request, records: [] });
        if (error instanceof StorageError && error.code === 'damaged') onDamage(error);
        this.failure = error;
        return dispatch({ type: 'loaded', request, records: null });
      },
    );
  }

  /** The core continues a large append in the next turn. Another append before it would undo its work. */
  private resume(request: number): void {
    this.queue.pushFirst(() => {
      this.options.dispatch({ type: 'loaded', request, records: [] });
      return TURN_COST_MAX;
    });
  }

  private measure(appends: MeasuredAppends | null, answer: Answer): void {
    if (appends === null) return;
    if (answer === GONE) this.options.meter.left(appends);
    else this.options.meter.ended(appends, answer);
  }

  /** Returns before the wait begins: see `submit`. */
  private submitAppend(entries: readonly NewEntry[], request: AppendTerms, client: WaitingClient): Promise<Outcome> {
    const submit = () => this.submit(this.appendOf(entries, request), request.timeoutMs, client);
    const cost = costOf(entries);
    const largest = this.unknownSize(entries, cost);
    if (largest === 0) return this.inTurn(submit, cost);
    return this.options.limit.learn(largest).then(() => this.inTurn(submit, cost));
  }

  private inTurn(submit: () => Promise<Outcome>, cost: number): Promise<Outcome> {
    if (this.queue.hasRoom) {
      this.queue.spend(cost);
      return submit();
    }
    return new Promise((resolve) =>
      this.queue.push(() => {
        resolve(submit());
        return cost;
      }),
    );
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

  private appendOf(
    entries: readonly NewEntry[],
    { writeConcern, expectedSeq = null, requestId, order }: AppendTerms,
    separate = false,
  ): Append {
    return {
      type: 'append',
      request: this.options.next(),
      entries,
      ts: this.timestamp(),
      writeConcern,
      expectedSeq,
      requestId,
      order,
      separate,
      deferFlush: true,
    };
  }

  /** The present time. Appends that arrive together share the text, which takes longer than the time. */
  private timestamp(): string {
    const ms = Date.now();
    if (ms !== this.stamp.ms) this.stamp = { ms, text: new Date(this.options.entryTime()).toISOString() };
    return this.stamp.text;
  }

  /** Submits the sections of one turn, and queues the rest. */
  private submitSections(request: LinesRequest): number {
    const { feed, client, requests } = request;
    const spent = feed.takeTurn((section) => this.submitSection(section, request));
    this.flushSoon();
    this.leaveWith(client, requests);
    if (feed.isDone) return spent;
    if (feed.isOrdered) this.queue.pushFirst(() => this.submitSections(request));
    else this.queue.push(() => this.submitSections(request));
    return spent;
  }

  /** @returns its pieces when the core has split it; otherwise none */
  private submitSection(section: Section, { client, lines, requests }: LinesRequest): readonly Section[] {
    const { at, entries, timeoutMs, writeConcern } = section;
    const isShared = entries.length > 1;
    const event = this.appendOf(entries, section, isShared);
    const count = entries.length;
    const wait = this.waitForLines(event.request, { at, count, timeoutMs, writeConcern }, lines);
    this.options.tracing?.begin(event.request, client);
    this.options.dispatch(event);
    if (wait.split !== null) return piecesOf(section, wait.split.lines);
    requests.push(event.request);
    return [];
  }

  private waitForLines(
    request: number,
    { at, count, timeoutMs, writeConcern }: Omit<Section, 'entries'> & { readonly count: number },
    lines: LineListener,
  ): LinesWait {
    const wait: LinesWait = { split: null };
    const tell = (answer: Answer) => {
      if (answer.outcome === 'split') wait.split = answer;
      else if (answer.outcome === 'unreadable') lines.failed(this.failure);
      else lines.told(at, count, answer as Outcome);
    };
    const arrivedAt = performance.now();
    const appends = { writeConcern, count, startedAt: arrivedAt };
    this.waiting.set(request, { arrivedAt, tell, timer: this.timerOf(request, timeoutMs), appends });
    return wait;
  }

  private leaveWith(client: WaitingClient, requests: number[]): void {
    const gone = (): number => {
      const some = requests.splice(-TURN_COST_MAX);
      for (const request of some) if (this.waiting.has(request)) this.leave(request);
      if (requests.length > 0) this.queue.push(gone);
      return some.length;
    };
    client.onLeave(gone);
    if (client.hasLeft) gone();
  }

  /** Nothing that waits keeps the event, and with it the message: a client may wait for an hour. */
  private submit<Told extends Answer = Outcome>(
    event: Append | Await,
    timeoutMs: number | null,
    client: WaitingClient,
  ): Promise<Told | Outcome> {
    if (client.turn?.isLost() === true) return Promise.resolve(GONE);
    const { request, writeConcern } = event;
    const arrivedAt = performance.now();
    const appends = event.type === 'append' ? { writeConcern, count: 1, startedAt: arrivedAt } : null;
    const answer = this.wait({ request, arrivedAt, appends }, timeoutMs, client);
    if (appends !== null) this.options.tracing?.begin(request, client);
    this.options.dispatch(event);
    if (client.turn !== undefined && this.waiting.has(request)) client.turn.pass();
    if (event.type === 'append') this.flushSoon();
    if (client.hasLeft) this.leave(event.request);
    return answer as Promise<Told>;
  }

  private wait(
    { request, arrivedAt, appends }: Pick<WaitingRequest, 'arrivedAt' | 'appends'> & { readonly request: number },
    timeoutMs: number | null,
    client: WaitingClient,
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      client.onLeave(() => this.leave(request));
      const tell = (answer: Answer) => {
        client.onLeave(null);
        if (answer.outcome === 'unreadable') reject(this.failure as Error);
        else resolve(answer);
      };
      this.waiting.set(request, { arrivedAt, tell, timer: this.timerOf(request, timeoutMs), appends });
    });
  }

  /** Undefined: the client waits without a bound. */
  private timerOf(request: number, timeoutMs: number | null): NodeJS.Timeout | undefined {
    if (timeoutMs === null || timeoutMs > WAIT_MS_MAX) return undefined;
    return setTimeout(() => this.options.dispatch({ type: 'giveUp', request, why: 'timeout' }), timeoutMs);
  }

  /**
   * When the event loop has handed over everything that had arrived: appends that came together
   * make one group.
   */
  private flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    setImmediate(() => {
      this.isFlushDue = false;
      this.options.dispatch({ type: 'flush' });
    });
  }

  private leave(request: number): void {
    this.options.dispatch({ type: 'giveUp', request, why: 'gone' });
    this.answer(request, GONE);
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
