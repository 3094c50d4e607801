/**
 * Defines `RlogClient`, the entry point of the client library. Its methods check their options and delegate
 * to the folders append/, read/, streams/ and consume/, which all send their requests through transport/.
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
import { type EraseOptions, type Erasure, erase } from './erase';
import { abortedError, isRefusal, RefusedError } from './errors';
import { argumentError, checked, type Names } from './options';
import { type EntryRef, hasIdentity, type Position } from './position';
import { Iteration } from './read/abandon';
import { CONSISTENCY, consistencyOf, guardsOf, showsRequired } from './read/consistency';
import { withPositionsDefault } from './read/filter';
import { findId } from './read/find-id';
import { GatheredReads } from './read/gathered-reads';
import { type GetOptions, heldEntry } from './read/get';
import { holding } from './read/holding';
import {
  CONSUMERS,
  type ConsumersOptions,
  consumerOf,
  consumersOf,
  STREAMS,
  type StreamsOptions,
  streamsOf,
} from './read/lists';
import { fromOldest, type Resolved } from './read/oldest';
import { type RangeOptions, RangeRead, READ, type ReadOptions } from './read/read';
import { ReadRouter } from './read/read-router';
import { Session } from './read/session';
import { STREAM_INFO, type StreamInfoOptions, streamInfoOf } from './read/stream-info';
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
import { Nodes, type RequestOptions } from './transport/nodes';
import type { RequestSpec } from './transport/request-spec';
import type { TokenSource } from './transport/token';
import { CallOrder } from './values/call-order';
import { eventParserOf, type InputOf, parserOf, type Schema, type ValueOf } from './values/schema';
import { ValueCodec } from './values/value-codec';

declare global {
  /** This declaration lets programs compile whose `lib` lacks esnext.disposable. */
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/** The options of `new RlogClient()`. */
export interface ClientOptions {
  /**
   * The addresses of the nodes, in the order in which to try them. List all nodes, or a load balancer, to
   * survive the failure of a node. An address without a scheme gets `http://`.
   */
  readonly urls: readonly string[];
  /**
   * A bearer token, or a function that returns the current token. The function may be async. It runs for
   * each call and each retry in that call's async context, so it can return the token of the current user.
   */
  readonly token?: string | TokenSource | undefined;
  /**
   * How long a call retries consecutive failures, or waits at a node that answers nothing, in milliseconds.
   * A read that no master confirms fails after this time too. The default is 30,000. Time in which your
   * process is suspended, or its event loop is blocked, does not count, apart from the first moments of each
   * such pause.
   */
  readonly retryMs?: number | undefined;
  /**
   * The function that sends requests. The default is the global `fetch`. In Node, the client uses the faster
   * `node:http` instead, unless the program has installed its own `fetch` or undici dispatcher.
   */
  readonly fetch?: typeof fetch | undefined;
}

/** The options of `RlogClient.events`. */
export interface EventsOptions {
  /**
   * Whether a read, an update or a handler fails at an entry whose type has no schema. The default is true.
   * With false, the view yields such an entry, and accessing its `value` throws.
   */
  readonly strict?: boolean | undefined;
}

const CLIENT: Names<ClientOptions> = { urls: true, token: true, retryMs: true, fetch: true };
const CALL: Names<CallOptions> = { signal: true, timeoutMs: true };
const GET: Names<GetOptions> = { ...CALL, ...CONSISTENCY };
const WAIT: Names<WaitOptions> = { ...CALL, w: true };

const RETRY_MS = 30_000;
/**
 * Updates and consumers use `retryMs` as the timeout of their requests, but never less than this. A healthy
 * log commits within this time, so their requests succeed however short `retryMs` is.
 */
const REQUEST_TIMEOUT_MS_MIN = 5_000;
const JSON_TYPE = { 'Content-Type': 'application/json' };

/** The options of `RlogClient.waitFor`. Here `w` defaults to `'majority'`. */
export type WaitOptions = Pick<AppendOptions, 'w' | 'timeoutMs' | 'signal'>;

/**
 * A client of a replicated log, for Node and for browsers.
 *
 *     const log = new RlogClient({ urls: ['http://127.0.0.1:8000', 'http://127.0.0.1:8001'] });
 *     const { seq } = await log.append('hello', { w: 'majority' });
 *     for await (const { message } of log.read()) console.log(message);
 *
 * The client finds the master by itself, and retries safely across failovers. Share one client in your
 * process, so that it can combine concurrent calls.
 *
 * A call with an unknown option, or with a value that JSON would change, fails with a `TypeError` before
 * anything is sent. A value that only a node checks, such as an id that is too long, gets a `RefusedError`.
 * That error and the client's other errors are `RlogError`s, whose `stored` says whether the entry is in the
 * log.
 */
export class RlogClient {
  private readonly nodes: Nodes;
  private readonly appender: Appender;
  private readonly router: ReadRouter;
  private readonly gathered: GatheredReads;
  /**
   * The epochs and ids of this client's recent appends. A failover can give a seq to another entry, so a
   * caller's bare seq is completed from here to name the entry that this client appended.
   */
  private readonly own = new OwnEntries();
  private readonly turns = new StreamTurns();
  private readonly streamLog: StreamLog;
  private readonly viewParts: ViewParts = {
    order: new CallOrder((event, options) => this.nodes.wait(event, options)),
    update: (options, codec) => new Update(this.streamLog, options, codec).run(this.turns),
  };

  /** @throws TypeError for an invalid address or an unknown option */
  constructor(options: ClientOptions) {
    const { urls, token = '', retryMs = RETRY_MS, fetch: given } = checked('RlogClient', options, CLIENT);
    const fetch = transportOf(given);
    this.nodes = new Nodes({ urls: baseUrlsOf(urls), token: token === '' ? null : token, retryMs, fetch });
    this.appender = new Appender(this.nodes, this.own);
    this.router = new ReadRouter(this.nodes);
    this.gathered = new GatheredReads(this.router);
    this.streamLog = {
      appendMany: async (lines, call, holds) => this.appender.appendMany(linesOf(lines), call, holds),
      streamInfo: (name, call) => streamInfoOf(this.router, name, this.withMinSeqPosition(call)),
      consumer: (name, signal) => consumerOf(this.router, name, signal),
      wait: (event, call) => this.nodes.wait(event, call),
      pages: (starts, params, call) => this.gathered.read(starts, params, call),
      range: (read, holds) => this.rangeOf(read, [], [holds ?? []].flat()),
      tail: (tail, start) => tailOf(this.router, tail, start),
      requestTimeoutMs: Math.max(retryMs, REQUEST_TIMEOUT_MS_MIN),
      findId: (id, call) => findId(this.nodes, id, call),
    };
  }

  /**
   * Appends a message, and resolves once `w` nodes hold it. Without `timeoutMs`, that wait has no limit.
   *
   * The appends of one client are stored in call order, and concurrent appends share a request. Retries use
   * the same id, so they create no duplicates.
   * @throws ConflictError if the stream does not have the `expectedVersion`
   */
  async append(message: string, options: AppendOptions = {}): Promise<Receipt> {
    return this.appender.append(message, checked('append', options, APPEND));
  }

  /**
   * Appends the messages as consecutive entries, and resolves once `w` nodes hold them. The append is atomic:
   * the log keeps all entries or none. A `CheckLine` in the list writes nothing, and only tests the version
   * of a stream.
   * @throws ConflictError if a stream does not have its `expectedVersion`
   */
  async appendMany(messages: readonly (string | BulkLine)[], options: BulkOptions = {}): Promise<BulkReceipt> {
    return this.appender.appendMany(linesOf(messages), checked('appendMany', options, BULK));
  }

  /**
   * Returns a writer, which appends a sequence without gaps, such as the lines of a file. If one of its
   * appends is rejected, or is lost in a failover, no later append of that writer is stored.
   */
  writer(options: WriterOptions = {}): Writer {
    return writerOf(this.nodes, this.own, options);
  }

  /**
   * Yields the entries that exist when the read begins, in log order unless `order` is `'desc'`. After a lost
   * connection, the read resumes at any node. It never skips a selected entry or mixes entries from two
   * histories of the log, but throws instead.
   *
   * By default the read is linearizable: it shows every append that was acknowledged before the call, and
   * only committed entries. If no master confirms that within `retryMs`, it fails.
   *
   * Concurrent reads share requests if each reads one `stream` to its end, without a filter.
   */
  read(options: ReadOptions & OfStreams): AsyncGenerator<Entry & InStream, void>;
  read(options?: ReadOptions): AsyncGenerator<Entry, void>;
  read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    return this.readHolding(options, []);
  }

  /**
   * Yields an event for each committed entry, first the existing and then the new ones, until you leave the
   * loop or abort the `signal`. A `reset` event says that entries were discarded or trimmed. To resume later,
   * save an event's `token` and pass it as `after`.
   */
  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent, void>;
  /**
   * Follows the entries that match a filter. This tail also yields `progress` events, whose `token` lets you
   * resume without scanning the same entries again.
   */
  tail(options: FilteredTailOptions): AsyncGenerator<TailEvent | TailProgress, void>;
  // The first signature is repeated here, because `ReturnType` takes the last one.
  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent, void>;
  tail(options: FilteredTailOptions = {}): AsyncGenerator<TailEvent | TailProgress, void> {
    return tailOf(this.router, withPositionsDefault(options));
  }

  /**
   * Returns the state of a stream: its version, and its position if the stream is a consumer's. It is
   * linearizable by default, as `read` is. A stream that was never written has version 0.
   */
  async streamInfo(name: string, options: StreamInfoOptions = {}): Promise<StreamInfo> {
    const consistency = consistencyOf(checked('streamInfo', options, STREAM_INFO));
    const guards = guardsOf(this.nodes, { ...consistency, hasPosition: options.minSeq !== undefined });
    return streamInfoOf(this.router, name, this.withMinSeqPosition({ ...options, ...consistency, ...guards }));
  }

  /**
   * Yields the streams that have a retained entry, most recently written first. The list shows the log at one
   * point in time, so each stream appears once even while others append.
   * @throws RefusedError `trimmed` if a trim during the listing deletes entries that the listing still needs
   */
  streams(options: StreamsOptions = {}): AsyncGenerator<StreamInfo, void> {
    return Iteration.of((iteration) =>
      streamsOf(this.router, this.withMinSeqPosition(checked('streams', options, STREAMS)), iteration),
    );
  }

  /**
   * Returns the consumers, sorted by name. Only the master knows which of them are `active`, and it answers
   * by default.
   */
  async consumers(options: ConsumersOptions = {}): Promise<ConsumerInfo[]> {
    return consumersOf(this.router, this.withMinSeqPosition(checked('consumers', options, CONSUMERS)));
  }

  /**
   * Runs a command against the current state of one or more streams. The update folds each stream into a
   * state, calls `decide`, and atomically appends the returned entries with `w=majority`. If a stream has
   * changed meanwhile, the update reads the new entries and decides again.
   *
   * Concurrent updates of one stream through this client take turns, so they rarely conflict. If a callback
   * throws, the update rejects with that error.
   * @throws ConflictError after `attempts` conflicts
   */
  async update<State, const Streams extends readonly string[]>(
    options: UpdateOptions<State, Streams, Entry & InStream>,
  ): Promise<UpdateResult<State, Streams[number]>> {
    return new Update(this.streamLog, options as unknown as UpdateOptions<State, readonly string[]>).run(this.turns);
  }

  /**
   * Starts a consumer, which passes committed entries to `handler` in batches. The consumer stores its
   * position in the log under `name`, and continues from there. The entries that `handler` returns are
   * appended exactly once. After a crash, `handler` may get a batch again, so its other effects can repeat.
   *
   * The new consumer stops an earlier instance with the same name. With `standby`, it waits to take over
   * instead.
   */
  consume(name: string, options: ConsumeOptions & OfStreams, handler: Handler<Entry & InStream>): Consumer;
  consume(name: string, ...rest: ConsumeArguments<Handler>): Consumer;
  consume(name: string, ...rest: ConsumeArguments<Handler<never>>): Consumer {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    return new Consumer(this.streamLog, new Lease(this.nodes, name), name, options, handler as Handler);
  }

  /**
   * Starts a subscription, which passes committed entries to `handler` in batches. Each batch comes with the
   * token that resumes after it. A subscription writes nothing to the log, so use it for a projection that
   * keeps its position in its own database.
   */
  subscribe(options: SubscribeOptions & OfStreams, handler: Subscriber<Entry & InStream>): Subscription;
  subscribe(...rest: SubscribeArguments<Subscriber>): Subscription;
  subscribe(...rest: SubscribeArguments<Subscriber<never>>): Subscription {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    return new Subscription(this.streamLog, options, handler as Subscriber);
  }

  /**
   * Returns a view of the log that appends and reads JSON values instead of strings.
   * @param schema a Standard Schema or a function that validates each value that is written or read. Without
   * a schema, `Value` is not checked at run time.
   */
  json<Value = unknown, Input = Value>(schema?: Schema<Value, Input>): JsonLog<Value, Input> {
    return new ValueLog(this, this.viewParts, new ValueCodec(schema === undefined ? null : parserOf(schema)));
  }

  /**
   * Returns a JSON view of typed events, in which an entry's `type` narrows its `value`. With
   * `events<{ paid: Paid }>()`, the values are not checked at run time. Call `events({ paid: schema })` to
   * validate them too.
   */
  events<Events extends object = Record<string, unknown>>(): EventLog<Events>;
  /**
   * Returns a JSON view of typed events, which validates each value with the schema of its `type`. By default
   * it fails at an entry of any other type.
   */
  events<Schemas extends Readonly<Record<string, Schema>>>(
    schemas: Schemas,
    options?: EventsOptions,
  ): EventLog<{ [Type in keyof Schemas]: ValueOf<Schemas[Type]> }, { [Type in keyof Schemas]: InputOf<Schemas[Type]> }>;
  events(schemas?: Readonly<Record<string, Schema>>, options: EventsOptions = {}): unknown {
    const { strict = schemas !== undefined } = checked('events', options, { strict: true });
    if (typeof strict !== 'boolean') throw new TypeError(`strict must be true or false, not ${String(strict)}`);
    const parse = schemas === undefined && !strict ? null : eventParserOf(schemas ?? {});
    const requiresType = true;
    const allowedTypes = strict ? Object.keys(schemas ?? {}) : null;
    return new ValueLog(this, this.viewParts, new ValueCodec(parse, requiresType, allowedTypes));
  }

  /**
   * Returns the entry with this seq, or null if there is none. It is linearizable by default. Given a
   * receipt, the call needs no master, and waits until a node holds that very entry, by default for 10 s.
   * @throws RefusedError `other-history` if the receipt's entry was lost, or `trimmed` if the entry was
   * trimmed
   */
  async get(entry: EntryRef, options: GetOptions = {}): Promise<Entry | null> {
    const { signal, timeoutMs } = checked('get', options, GET);
    if (typeof entry === 'object') return this.session().get(entry, options);
    const consistency = consistencyOf(options);
    // No log has an entry 0, and `GET /messages` would refuse such a seq instead of finding nothing.
    const mayExist = Number.isSafeInteger(entry) && entry >= 1;
    if (!consistency.committed || !mayExist) return heldEntry(this.router, entry, { signal, timeoutMs });
    // A restricted grant may read one entry by its seq in this form too.
    for await (const found of this.read({ ...consistency, from: entry, limit: 1, signal, timeoutMs })) return found;
    return null;
  }

  /**
   * Resolves once `w` nodes hold the entry, by default a majority. Without `timeoutMs`, the wait has no
   * limit. Prefer the receipt to its seq, because a failover can give the seq to another entry.
   * @throws RefusedError `other-history` if the entry was lost. Append it again with the same id.
   */
  async waitFor(entry: EntryRef, options: WaitOptions = {}): Promise<Replication> {
    const { w = 'majority', ...call } = checked('waitFor', options, WAIT);
    this.own.checkUnambiguous(entry);
    const position = this.own.positionOf(entry);
    const spec = { path: `/messages/${position.seq}/replication`, query: { w }, isForMaster: true };
    // If the position has an epoch or an id, the request succeeds only at a node whose log holds that very
    // entry.
    const exchange = holding(this.nodes, [position].filter(hasIdentity));
    try {
      const replication = await this.nodes.json<Replication>(spec, { ...call, wait: 'unbounded', exchange });
      // Once the caller knows that the entry is committed or lost, a later append that gets the same seq does
      // not make that seq ambiguous.
      if (replication.committed) this.own.markReported(position);
      return replication;
    } catch (error) {
      if (isRefusal(error, 'other-history')) this.own.markReported(position);
      throw error;
    }
  }

  /**
   * Returns the timeline of an entry, or null if the entry does not exist or its timeline is gone. The master
   * keeps timelines only for the newest entries of its own epoch.
   */
  async history(entry: EntryRef, options: CallOptions = {}): Promise<History | null> {
    checked('history', options, CALL);
    const position = this.own.positionOf(entry);
    const exchange = holding(this.nodes, [position].filter(hasIdentity));
    return this.orNull({ path: `/messages/${position.seq}/history`, isForMaster: true }, { ...options, exchange });
  }

  /** Returns the state of one node, namely the first that answers. */
  async health(options: CallOptions = {}): Promise<Health> {
    return this.nodes.json({ path: '/health' }, checked('health', options, CALL));
  }

  /** Returns the members as the master sees them. The master itself is not in the list. */
  async members(options: CallOptions = {}): Promise<readonly Member[]> {
    return this.nodes.json({ path: '/members', isForMaster: true }, checked('members', options, CALL));
  }

  /**
   * Transfers the leadership, and resolves with the name and address of the new master.
   * @param to the name of the new master. The default is the most up-to-date node.
   */
  async transfer(
    to?: string,
    options: CallOptions = {},
  ): Promise<{ readonly master: string; readonly url: string | null }> {
    checked('transfer', options, CALL);
    return this.call('POST', '/members/transfer', to === undefined ? {} : { to }, options);
  }

  /**
   * Erases the messages and headers of the selected entries, and resolves once no member has them. There is
   * no undo, so look at a `dryRun` first, and pass its `upTo`. The call needs the right to trim, and is safe
   * to repeat. It does not reach backups, the broker, read models, or the snapshots that `update` has
   * returned.
   * @throws RefusedError `nothing-selected` if a stream, a prefix or the headers have never matched an entry
   * @throws TimeoutError if members have not finished in time. `problem.unfinished` names them.
   */
  async erase(options: EraseOptions): Promise<Erasure> {
    return erase(this.nodes, options);
  }

  /**
   * Sends any other request of the HTTP API to the master, with `body` as JSON, and returns the parsed
   * response. For example: `call('POST', '/members', { id: 'secondary-3' })`.
   */
  async call<Answer>(
    method: 'GET' | 'POST' | 'PUT' | 'DELETE',
    path: string,
    body?: unknown,
    options: CallOptions = {},
  ): Promise<Answer> {
    checked('call', options, CALL);
    if (!path.startsWith('/')) throw argumentError(`a path begins with "/", and "${path}" does not`);
    const content = body === undefined ? {} : { headers: JSON_TYPE, body: JSON.stringify(body) };
    return this.nodes.json({ method, path, ...content, isForMaster: true }, options);
  }

  /**
   * Returns a session, which reads its own writes. Whichever node answers, each read of the session shows at
   * least the entries that the session has appended or read before.
   */
  session(): Session {
    return new Session({
      append: (message, options) => this.append(message, options),
      read: (options, required) => this.readHolding(options, required),
      positionOf: (ref) => this.own.positionOf(ref),
    });
  }

  /**
   * Returns the options with `minSeq` as a `Position`. If `minSeq` is the seq of one of this client's recent
   * appends, the position also has that entry's epoch and id.
   */
  private withMinSeqPosition<Options extends Pick<ReadOptions, 'minSeq'>>(
    options: Options,
  ): Omit<Options, 'minSeq'> & { readonly minSeq: Position | undefined } {
    const { minSeq } = options;
    return { ...options, minSeq: minSeq === undefined ? undefined : this.own.positionOf(minSeq) };
  }

  /** Reads from a node whose log holds all the `required` positions. Only a session's read has any. */
  private readHolding(options: ReadOptions, required: readonly Position[]): AsyncGenerator<Entry, void> {
    return Iteration.of((iteration) => fromOldest(options, (range) => this.entriesOf(range, required, iteration)));
  }

  private async *entriesOf(
    options: Resolved<ReadOptions>,
    required: readonly Position[],
    iteration: Iteration,
  ): AsyncGenerator<Entry, void> {
    const asked = consistencyOf(checked('read', options, READ), required.length > 0);
    const { minSeq = 0 } = options;
    const requiredSeq = Math.max(this.own.positionOf(minSeq).seq, ...required.map(({ seq }) => seq));
    // No request selects the committed entries plus the required ones. So such a read asks for all that the node
    // holds, and drops the others below.
    const isBounded = requiredSeq > 0 && showsRequired(options, asked);
    const consistency = isBounded ? { ...asked, committed: false } : asked;
    const guards = guardsOf(this.nodes, { ...consistency, hasPosition: requiredSeq > 0 });
    try {
      const read = this.rangeOf({ ...withPositionsDefault(options), ...consistency, ...guards }, required);
      const batches = read.canGather ? await read.gather(this.gathered, iteration) : read.batches(iteration);
      for await (const batch of batches) {
        for (const entry of batch) {
          if (options.signal?.aborted) throw abortedError(options.signal, false);
          const end = isBounded ? Math.max(read.commit, requiredSeq) : entry.seq;
          if (entry.seq <= end) yield entry;
          else if (options.order !== 'desc') return;
          else return yield* this.entriesOf({ ...options, from: end }, required, iteration);
        }
      }
    } catch (error) {
      if (!iteration.isAbandoned) throw error;
    }
  }

  /** Returns a read from a node whose log holds the `required` positions and the resume tokens `holds`. */
  private rangeOf(options: RangeOptions, required: readonly Position[], holds?: readonly string[]): RangeRead {
    const { minSeq } = options;
    const asked = minSeq === undefined ? [] : [this.own.positionOf(minSeq)];
    return new RangeRead(this.router, options, [...asked, ...required], holds);
  }

  /** Returns the JSON response to a request, or null if a node answers 404. */
  private async orNull<Answer>(spec: RequestSpec, options: RequestOptions): Promise<Answer | null> {
    try {
      return await this.nodes.json<Answer>(spec, options);
    } catch (error) {
      // An empty `kind` means that the 404 is not a node's. The 404 of a proxy says nothing about the log.
      if (error instanceof RefusedError && error.status === 404 && error.kind !== '') return null;
      throw error;
    }
  }
}
