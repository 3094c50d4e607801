/**
 * A client of a replicated log for Node 20 and browsers.
 *
 *     const log = new RlogClient({ urls: ['http://127.0.0.1:8000', 'http://127.0.0.1:8001'] });
 *     const { seq } = await log.append('hello', { w: 'majority' });
 *     for await (const { message } of log.read()) console.log(message);
 *
 * Any node will do: what only the master does finds its way there. Every method rejects with an
 * `RlogError` (errors.ts), which says whether an entry is stored; with a `TypeError` before anything is
 * sent if it does not know an option.
 */

import type {
  BulkReceipt,
  ConsumerInfo,
  Entry,
  Health,
  History,
  Member,
  Receipt,
  Replication,
  StreamInfo,
} from './answers';
import { Appender } from './append/appender';
import { APPEND, BULK, linesOf } from './append/arguments';
import type { BulkLine } from './append/check-lines';
import { OwnEntries } from './append/own-entries';
import type { AppendOptions, BulkOptions } from './append/pending-append';
import { type Writer, type WriterOptions, writerOf } from './append/writer';
import { type ConsumeArguments, type ConsumeOptions, Consumer } from './consume/consumer';
import type { Handler } from './consume/handling';
import { Lease } from './consume/lease';
import { type SubscribeArguments, type SubscribeOptions, type Subscriber, Subscription } from './consume/subscription';
import { abortedError, isRefusal, RefusedError } from './errors';
import { checked, type Names } from './options';
import { type EntryRef, hasIdentity, type Position } from './position';
import { Iteration } from './read/abandon';
import { findId } from './read/find-id';
import { GatheredReads } from './read/gathered-reads';
import { holding } from './read/holding';
import { CONSUMERS, type ConsumersOptions, consumersOf, STREAMS, type StreamsOptions, streamsOf } from './read/lists';
import { fromOldest } from './read/oldest';
import { type RangeOptions, RangeRead, READ, type ReadOptions } from './read/read';
import { ReadRouter } from './read/read-router';
import { Session } from './read/session';
import { explainMissingRoute, STREAM_INFO, type StreamInfoOptions, streamInfoOf } from './read/stream-info';
import {
  type FilteredTailOptions,
  type TailEvent,
  type TailProgress,
  tailOf,
  type UnfilteredTailOptions,
} from './read/tail';
import type { InStream, OfStreams } from './selected';
import { type EventLog, type JsonLog, ValueLog, type ViewParts } from './streams/json-log';
import type { StreamLog } from './streams/stream-log';
import { StreamTurns } from './streams/stream-turns';
import { Update, type UpdateOptions } from './streams/update';
import type { UpdateResult } from './streams/update-result';
import { baseUrlsOf } from './transport/address';
import type { CallOptions } from './transport/call';
import { transportOf } from './transport/choice';
import { type Exchange, Nodes, type RequestOptions } from './transport/nodes';
import type { RequestSpec } from './transport/request-spec';
import type { TokenSource } from './transport/token';
import { CallOrder } from './values/call-order';
import { eventParserOf, type InputOf, parserOf, type Schema, type ValueOf } from './values/schema';
import { ValueCodec } from './values/value-codec';

declare global {
  /** For programs whose `lib` lacks esnext.disposable. */
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

export interface ClientOptions {
  /** Addresses of nodes, in the order in which to try them. One without a scheme is `http://`. */
  readonly urls: readonly string[];
  /** A bearer token, or a function that returns the current one before every request. */
  readonly token?: string | TokenSource | undefined;
  /**
   * How long a call retries failures in a row, or waits at a node that answers nothing, in ms. The default is
   * 30,000. If this process is stopped or blocked, only the start of that pause counts.
   */
  readonly retryMs?: number | undefined;
  /** Left out: the global `fetch`, or node:http where that would do the same. */
  readonly fetch?: typeof fetch | undefined;
}

export interface EventsOptions {
  /** Rejects an entry whose type has no schema, instead of handing it over under a wrong type. */
  readonly strict?: boolean | undefined;
}

const CLIENT: Names<ClientOptions> = { urls: true, token: true, retryMs: true, fetch: true };
const CALL: Names<CallOptions> = { signal: true, timeoutMs: true };
const WAIT: Names<WaitOptions> = { ...CALL, w: true };

const RETRY_MS = 30_000;
/** A healthy log commits within this time, however short `retryMs` is. */
const REQUEST_TIMEOUT_MS_MIN = 5_000;
const JSON_TYPE = { 'Content-Type': 'application/json' };

export type WaitOptions = Pick<AppendOptions, 'w' | 'timeoutMs' | 'signal'>;

export class RlogClient {
  private readonly nodes: Nodes;
  private readonly appender: Appender;
  private readonly router: ReadRouter;
  private readonly gathered: GatheredReads;
  private readonly own = new OwnEntries();
  private readonly turns = new StreamTurns();
  private readonly streamLog: StreamLog;
  private readonly viewParts: ViewParts = {
    order: new CallOrder((event, options) => this.nodes.wait(event, options)),
    update: (options, codec) => new Update(this.streamLog, options, codec).run(this.turns),
  };

  /** @throws TypeError for an address that is none, and for an option that it does not know */
  constructor(options: ClientOptions) {
    const { urls, token = '', retryMs = RETRY_MS, fetch: given } = checked('RlogClient', options, CLIENT);
    const fetch = transportOf(given);
    this.nodes = new Nodes({ urls: baseUrlsOf(urls), token: token === '' ? null : token, retryMs, fetch });
    this.appender = new Appender(this.nodes, this.own);
    this.router = new ReadRouter(this.nodes);
    this.gathered = new GatheredReads(this.router);
    this.streamLog = {
      appendMany: async (lines, call, holds) => this.appender.appendMany(linesOf(lines), call, holds),
      streamInfo: (name, call) => this.streamInfo(name, call),
      wait: (event, call) => this.nodes.wait(event, call),
      pages: (starts, params, call) => this.gathered.read(starts, params, call),
      range: (read, holds) => this.rangeOf(read, [], [holds ?? []].flat()),
      tail: (tail, start) => tailOf(this.router, tail, start),
      requestTimeoutMs: Math.max(retryMs, REQUEST_TIMEOUT_MS_MIN),
      findId: (id, call) => findId(this.nodes, id, call),
    };
  }

  /**
   * Appends a message; resolves once `w` nodes hold it. The appends of a client are stored in call order,
   * and concurrent ones share a request. Retries use the same id, so it is one entry.
   */
  async append(message: string, options: AppendOptions = {}): Promise<Receipt> {
    return this.appender.append(message, checked('append', options, APPEND));
  }

  /**
   * Appends the messages as consecutive entries. In a log of format 3, all are kept or none.
   * A `CheckLine` among them is a condition on a stream, and no entry.
   */
  async appendMany(messages: readonly (string | BulkLine)[], options: BulkOptions = {}): Promise<BulkReceipt> {
    return this.appender.appendMany(linesOf(messages), checked('appendMany', options, BULK));
  }

  /**
   * A sequence of appends without holes, as for the lines of a file. After one is refused, given up or
   * lost in a failover, no later one is appended.
   */
  writer(options: WriterOptions = {}): Writer {
    return writerOf(this.nodes, this.own, options);
  }

  /**
   * Yields the entries that are there, in order: all of them and from one history, or it throws. After
   * a lost connection it resumes at any node. Concurrent reads of streams share requests.
   */
  read(options: ReadOptions & OfStreams): AsyncGenerator<Entry & InStream, void>;
  read(options?: ReadOptions): AsyncGenerator<Entry, void>;
  read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    return this.readHolding(options, []);
  }

  /** Yields the entries that are there, then each new one, until the signal aborts. */
  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent, void>;
  /** With a filter it also yields its progress, so that it can resume without scanning again. */
  tail(options: FilteredTailOptions): AsyncGenerator<TailEvent | TailProgress, void>;
  // `ReturnType` takes the last signature.
  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent, void>;
  tail(options: FilteredTailOptions = {}): AsyncGenerator<TailEvent | TailProgress, void> {
    return tailOf(this.router, options);
  }

  /** The version of a stream, and the position of a consumer. Committed, unless `committed` is false. */
  async streamInfo(name: string, options: StreamInfoOptions = {}): Promise<StreamInfo> {
    return streamInfoOf(this.router, name, this.located(checked('streamInfo', options, STREAM_INFO)));
  }

  /**
   * Yields the streams that have a retained entry, most recently written first: each once, as of one commit.
   * @throws RefusedError `trimmed` when a trim overtakes the listing
   */
  streams(options: StreamsOptions = {}): AsyncGenerator<StreamInfo, void> {
    return Iteration.of((iteration) =>
      streamsOf(this.router, this.located(checked('streams', options, STREAMS)), iteration),
    );
  }

  /** The consumers that have a retained entry, by name. With `linearizable` the master says which are active. */
  async consumers(options: ConsumersOptions = {}): Promise<ConsumerInfo[]> {
    return consumersOf(this.router, this.located(checked('consumers', options, CONSUMERS)));
  }

  /**
   * Folds each stream into a state, and atomically appends what `decide` returns, with `w=majority`,
   * if no stream has changed meanwhile. Otherwise it decides again.
   * This client's updates of one stream take turns.
   * @throws ConflictError after `attempts` conflicts; whatever a callback throws
   */
  async update<State, const Streams extends readonly string[]>(
    options: UpdateOptions<State, Streams, Entry & InStream>,
  ): Promise<UpdateResult<State, Streams[number]>> {
    return new Update(this.streamLog, options as unknown as UpdateOptions<State, readonly string[]>).run(this.turns);
  }

  /**
   * Hands committed entries to `handler` in batches, from the position stored under `name`. The entries
   * that it returns are appended exactly once. An earlier instance with this name is stopped,
   * unless this one is a `standby`.
   */
  consume(name: string, options: ConsumeOptions & OfStreams, handler: Handler<Entry & InStream>): Consumer;
  consume(name: string, ...rest: ConsumeArguments<Handler>): Consumer;
  consume(name: string, ...rest: ConsumeArguments<Handler<never>>): Consumer {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    return new Consumer(this.streamLog, new Lease(this.nodes, name), name, options, handler as Handler);
  }

  /**
   * Hands committed entries to `handler` in batches, each with the token that resumes behind it. It is
   * for a projection that keeps its position in its own database, and writes nothing to the log.
   */
  subscribe(options: SubscribeOptions & OfStreams, handler: Subscriber<Entry & InStream>): Subscription;
  subscribe(...rest: SubscribeArguments<Subscriber>): Subscription;
  subscribe(...rest: SubscribeArguments<Subscriber<never>>): Subscription {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    return new Subscription(this.streamLog, options, handler as Subscriber);
  }

  /**
   * A view that appends and reads JSON values.
   * @param schema validates each value that is written or read; without it, `Value` is not checked
   */
  json<Value = unknown, Input = Value>(schema?: Schema<Value, Input>): JsonLog<Value, Input> {
    return new ValueLog(this, this.viewParts, new ValueCodec(schema === undefined ? null : parserOf(schema)));
  }

  /**
   * A JSON view of events, whose `type` narrows their `value`: `events<{ paid: Paid }>()`, or
   * `events({ paid: schema })` to validate them too.
   */
  events<Events extends object = Record<string, unknown>>(): EventLog<Events>;
  events<Schemas extends Readonly<Record<string, Schema>>>(
    schemas: Schemas,
    options?: EventsOptions,
  ): EventLog<{ [Type in keyof Schemas]: ValueOf<Schemas[Type]> }, { [Type in keyof Schemas]: InputOf<Schemas[Type]> }>;
  events(schemas?: Readonly<Record<string, Schema>>, options: EventsOptions = {}): unknown {
    const { strict = false } = checked('events', options, { strict: true });
    if (typeof strict !== 'boolean') throw new TypeError(`strict must be true or false, not ${String(strict)}`);
    const parse = schemas === undefined && !strict ? null : eventParserOf(schemas ?? {});
    return new ValueLog(this, this.viewParts, new ValueCodec(parse, true, strict ? Object.keys(schemas ?? {}) : null));
  }

  /**
   * The entry with this seq; null when the node shows none. The entry of a receipt is waited for.
   * @throws RefusedError `other-history` when the entry of the receipt was lost
   */
  async get(entry: EntryRef, options: CallOptions = {}): Promise<Entry | null> {
    const { timeoutMs } = checked('get', options, CALL);
    if (typeof entry === 'object') return this.session().get(entry, options);
    // The 404 of a stale node is a reason to ask another one, so it is routed as an answer.
    const routed = this.router.routeRead((spec, attempt) => this.nodes.exchange(spec, attempt), timeoutMs);
    const exchange: Exchange = async (spec, attempt) => {
      const reply = await routed({ ...spec, expectedStatus: 404 }, attempt);
      if (reply.status === 404) throw await reply.refusal();
      return reply;
    };
    return this.orNull({ path: `/messages/${entry}` }, { ...options, exchange });
  }

  /**
   * Resolves once `w` nodes hold the entry. Without `timeoutMs` it waits as long as it takes.
   * @throws RefusedError `other-history` when the entry was lost: append it again with the same id
   */
  async waitFor(entry: EntryRef, options: WaitOptions = {}): Promise<Replication> {
    const { w = 'majority', ...call } = checked('waitFor', options, WAIT);
    this.own.checkUnambiguous(entry);
    const position = this.own.positionOf(entry);
    const spec = { path: `/messages/${position.seq}/replication`, query: { w }, isForMaster: true };
    const exchange = holding(this.nodes, [position].filter(hasIdentity));
    try {
      const replication = await this.nodes.json<Replication>(spec, { ...call, wait: 'unbounded', exchange });
      if (replication.committed) this.own.markReported(position);
      return replication;
    } catch (error) {
      // A master of an earlier release answers 404 for a lost entry whose seq is still free.
      if (isRefusal(error, 'other-history') || isRefusal(error, 'not-found')) this.own.markReported(position);
      throw error;
    }
  }

  /** What happened to an entry, and when; null when there is no entry or its history is gone. */
  async history(entry: EntryRef, options: CallOptions = {}): Promise<History | null> {
    checked('history', options, CALL);
    const position = this.own.positionOf(entry);
    const exchange = holding(this.nodes, [position].filter(hasIdentity));
    return this.orNull({ path: `/messages/${position.seq}/history`, isForMaster: true }, { ...options, exchange });
  }

  /** The state of one node: the first that answers. */
  async health(options: CallOptions = {}): Promise<Health> {
    return this.nodes.json({ path: '/health' }, checked('health', options, CALL));
  }

  /** The members as the master sees them, which is none of them. */
  async members(options: CallOptions = {}): Promise<readonly Member[]> {
    return this.nodes.json({ path: '/members', isForMaster: true }, checked('members', options, CALL));
  }

  /** Hands the leadership to a node; left out: to the most up-to-date one. */
  async transfer(
    to?: string,
    options: CallOptions = {},
  ): Promise<{ readonly master: string; readonly url: string | null }> {
    checked('transfer', options, CALL);
    return this.call('POST', '/members/transfer', to === undefined ? {} : { to }, options);
  }

  /** Upgrades the log to format 3, which has streams. Irreversible: older nodes can no longer join. */
  async upgrade(options: CallOptions = {}): Promise<{ readonly format: number }> {
    checked('upgrade', options, CALL);
    const content = { headers: JSON_TYPE, body: JSON.stringify({ format: 3 }) };
    const spec: RequestSpec = {
      method: 'POST',
      path: '/log/upgrade',
      ...content,
      isForMaster: true,
      isIdempotent: true,
    };
    return this.nodes.json<{ readonly format: number }>(spec, options).catch(explainMissingRoute);
  }

  /** Any other request that only the master serves: `call('POST', '/members', { id: 'secondary-3' })`. */
  async call<Answer>(
    method: 'GET' | 'POST' | 'PUT' | 'DELETE',
    path: string,
    body?: unknown,
    options: CallOptions = {},
  ): Promise<Answer> {
    checked('call', options, CALL);
    if (!path.startsWith('/')) throw new TypeError(`a path begins with "/", and "${path}" does not`);
    const content = body === undefined ? {} : { headers: JSON_TYPE, body: JSON.stringify(body) };
    return this.nodes.json({ method, path, ...content, isForMaster: true }, options);
  }

  /** Reads that show at least what was appended and read through the session, at any node. */
  session(): Session {
    return new Session({
      append: (message, options) => this.append(message, options),
      read: (options, required) => this.readHolding(options, required),
      positionOf: (ref) => this.own.positionOf(ref),
    });
  }

  private located<Options extends Pick<ReadOptions, 'minSeq'>>(
    options: Options,
  ): Omit<Options, 'minSeq'> & { readonly minSeq: Position | undefined } {
    const { minSeq } = options;
    return { ...options, minSeq: minSeq === undefined ? undefined : this.own.positionOf(minSeq) };
  }

  private readHolding(options: ReadOptions, required: readonly Position[]): AsyncGenerator<Entry, void> {
    return Iteration.of((iteration) => fromOldest(options, (range) => this.entriesOf(range, required, iteration)));
  }

  private async *entriesOf(
    options: RangeOptions,
    required: readonly Position[],
    iteration: Iteration,
  ): AsyncGenerator<Entry, void> {
    try {
      const read = this.rangeOf(options, required);
      for await (const batch of read.canGather
        ? await read.gather(this.gathered, iteration)
        : read.batches(iteration)) {
        for (const entry of batch) {
          if (options.signal?.aborted) throw abortedError(options.signal, false);
          yield entry;
        }
      }
    } catch (error) {
      if (!iteration.isAbandoned) throw error;
    }
  }

  private rangeOf(options: RangeOptions, required: readonly Position[], holds?: readonly string[]): RangeRead {
    const { minSeq } = checked('read', options, READ);
    const asked = minSeq === undefined ? [] : [this.own.positionOf(minSeq)];
    return new RangeRead(this.router, options, [...asked, ...required], holds);
  }

  private async orNull<Answer>(spec: RequestSpec, options: RequestOptions): Promise<Answer | null> {
    try {
      return await this.nodes.json<Answer>(spec, options);
    } catch (error) {
      // The 404 of a proxy says nothing about the log.
      if (error instanceof RefusedError && error.status === 404 && error.kind !== '') return null;
      throw error;
    }
  }
}
