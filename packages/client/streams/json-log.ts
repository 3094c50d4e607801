/**
 * Implements the *views* that `RlogClient.json` and `RlogClient.events` return. A view wraps the client, and
 * appends and reads JSON values. In the log, `message` stays a string.
 */
import type { BulkReceipt, Entry, Receipt } from '../answers';
import { copyOfOptions, withInherited } from '../append/arguments';
import type { CheckLine } from '../append/check-lines';
import type { AppendOptions, BulkOptions, NewEntry } from '../append/pending-append';
import { CONSUME, type ConsumeOptions, type Consumer } from '../consume/consumer';
import { checkRetry, type Handler, type HandlerOutput, outputOf, type RetryOptions } from '../consume/handling';
import { warn } from '../consume/run-options';
import { SUBSCRIBE, type SubscribeOptions, type Subscriber, type Subscription } from '../consume/subscription';
import { checked, checkFunctions, type Names } from '../options';
import { onAbandon } from '../read/abandon';
import type { ReadOptions } from '../read/read';
import type { FilteredTailOptions, TailEvent, TailProgress, UnfilteredTailOptions } from '../read/tail';
import type { InStream, OfStreams, OfTypes, Selected } from '../selected';
import { type Awaitable, isThenable, mapInOrder } from '../values/awaitable';
import { batchCheckOf, CHECK, type CheckOptions, type Skipped } from '../values/batch-check';
import type { CallOrder } from '../values/call-order';
import type { JsonEntry, NewJsonEntry, ValueCodec } from '../values/value-codec';
import type { Codec, UpdateOptions } from './update';
import type { UpdateResult } from './update-result';

/**
 * The view that `RlogClient.json` returns. You append an `Input` and read a `Value`. The two differ if the
 * schema transforms its input.
 */
export type JsonLog<Value, Input = Value> = ValueLog<
  JsonEntry<Value>,
  NewJsonEntry<Input>,
  [value: Input, options?: AppendOptions]
>;

/**
 * The view that `RlogClient.events` returns. `Events` maps each event type to the value that you read, and
 * `Inputs` maps it to the value that you append.
 */
export type EventLog<Events, Inputs = Events> = ValueLog<EventEntry<Events>, NewEvent<Inputs>, EventArguments<Inputs>>;

/** The names of the event types in `Events`. */
export type Types<Events> = keyof Events & string;

/** An entry whose `type` narrows its `value`, such as `EventEntry<{ paid: Paid; closed: Closed }>`. */
export type EventEntry<Events> = {
  [Type in Types<Events>]: JsonEntry<Events[Type]> & { readonly type: Type };
}[Types<Events>];

/** An event to append, whose `value` must fit its `type`. */
export type NewEvent<Events> = {
  [Type in Types<Events>]: NewJsonEntry<Events[Type]> & { readonly type: Type };
}[Types<Events>];

/** The arguments of an event view's `append`: a value, and options with the `type` that fits the value. */
export type EventArguments<Events> = {
  [Type in Types<Events>]: [value: Events[Type], options: AppendOptions & { readonly type: Type }];
}[Types<Events>];

/** The arguments of a view's `subscribe`, and those of its `consume` after the name. */
type WorkerArguments<Options, Handle> = [handler: Handle] | [options: Options & CheckOptions, handler: Handle];

type Decode = (entries: readonly Entry[]) => Awaitable<readonly Entry[]>;

/** The methods of the client that a view uses. */
export interface TextLog {
  append(message: string, options: AppendOptions): Promise<Receipt>;
  appendMany(entries: readonly (NewEntry | CheckLine)[], options?: BulkOptions): Promise<BulkReceipt>;
  read(options?: ReadOptions): AsyncGenerator<Entry, void>;
  tail(options?: FilteredTailOptions): AsyncGenerator<TailEvent | TailProgress, void>;
  subscribe(options: SubscribeOptions, handler: Subscriber): Subscription;
  consume(name: string, options: ConsumeOptions, handler: Handler): Consumer;
}

/** The parts that all views of a client share. */
export interface ViewParts {
  /**
   * Sends the appends in the order of their calls, even if an async schema delays one of them. It passes on
   * each call's options with that delay deducted from `timeoutMs`.
   */
  readonly order: CallOrder;
  update<State>(options: UpdateOptions<State, readonly string[]>, codec: Codec): Promise<UpdateResult<State>>;
}

/**
 * A view of the log that appends and reads JSON values. Its methods are those of `RlogClient`, with `value`
 * in place of `message`. It omits the positions and fences of consumers, unless a call has `positions: true`.
 *
 * Appending a value that JSON cannot represent, or that the schema refuses, fails with a `TypeError`. An
 * invalid value in the log throws only when you access the entry's `value`.
 */
export class ValueLog<Read extends Entry, Line extends object, Appended extends [unknown, AppendOptions?]> {
  constructor(
    private readonly client: TextLog,
    private readonly parts: ViewParts,
    private readonly codec: ValueCodec,
  ) {}

  /** Appends a value as JSON, and resolves once `w` nodes hold it. See `RlogClient.append`. */
  async append(...[value, options = {}]: Appended): Promise<Receipt> {
    if (typeof options !== 'object' || options === null)
      throw new TypeError(`append takes its options as an object, not ${options}`);
    const lines = this.codec.encode([{ value, type: options.type, headers: options.headers }]);
    return this.parts.order.run(lines, options, ([line], timed) => {
      const { message, headers } = line as NewEntry;
      return this.client.append(message, { ...copyOfOptions(timed), headers });
    });
  }

  /** Appends the entries atomically, and resolves once `w` nodes hold them. See `RlogClient.appendMany`. */
  async appendMany(entries: readonly (Line | CheckLine)[], options: BulkOptions = {}): Promise<BulkReceipt> {
    if (!Array.isArray(entries)) throw new TypeError('appendMany takes a list of entries, each with a value');
    if (typeof options !== 'object' || options === null)
      throw new TypeError(`appendMany takes its options as an object, not ${options}`);
    const send = (lines: readonly (NewEntry | CheckLine)[], timed: BulkOptions) => this.client.appendMany(lines, timed);
    return this.parts.order.run(this.codec.encode(entries), options, send);
  }

  /**
   * Validates the values as `append` does, and returns them as entries with a `message`, without appending
   * them. Any consumer's handler may return these entries, so a consumer of one view can write the events of
   * another.
   */
  async encode(entries: readonly (Line | CheckLine)[]): Promise<(NewEntry | CheckLine)[]> {
    return this.codec.encode(entries);
  }

  /** Yields the existing entries, each with its parsed `value`. See `RlogClient.read`. */
  read<const Type extends string = string>(
    options: ReadOptions & OfStreams & OfTypes<Read, Type>,
  ): AsyncGenerator<Selected<Read, Type> & InStream, void>;
  read<const Type extends string = string>(
    options?: ReadOptions & OfTypes<Read, Type>,
  ): AsyncGenerator<Selected<Read, Type>, void>;
  read(options?: ReadOptions): AsyncGenerator<Read, void> {
    let entries: AsyncGenerator<Entry, void> | undefined;
    const values = this.valuesOf(options, (asked) => {
      entries = this.client.read(asked);
      return entries;
    });
    // A generator queues `return()` behind a pending `next()`. So `onAbandon` ends the inner read directly,
    // which interrupts its request.
    return onAbandon(values, () => entries?.return());
  }

  /** Follows the log, and gives each entry its parsed `value`. See `RlogClient.tail`. */
  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent<Read>, void>;
  tail<const Type extends string = string>(
    options: FilteredTailOptions & OfTypes<Read, Type>,
  ): AsyncGenerator<TailEvent<Selected<Read, Type>> | TailProgress, void>;
  tail(options?: FilteredTailOptions): AsyncGenerator<TailEvent<Read> | TailProgress, void> {
    const events = this.client.tail(options);
    return onAbandon(this.eventsOf(events, options?.positions === true), () => events.return());
  }

  /** Runs a command against streams of JSON values. See `RlogClient.update`. */
  async update<State, const Streams extends readonly string[]>(
    options: UpdateOptions<State, Streams, Read & InStream, Line>,
  ): Promise<UpdateResult<State, Streams[number]>> {
    return this.parts.update(options as unknown as UpdateOptions<State, readonly string[]>, this.codec);
  }

  /**
   * Starts a consumer whose handler gets and returns entries with a `value`. See `RlogClient.consume`.
   */
  consume<const Type extends string = string>(
    name: string,
    options: ConsumeOptions<RetryOptions<Read & InStream, Line>> & CheckOptions & OfStreams & OfTypes<Read, Type>,
    handler: Handler<Selected<Read, Type> & InStream, Line | NewEntry>,
  ): Consumer;
  consume<const Type extends string = string>(
    name: string,
    options: ConsumeOptions<RetryOptions<Read, Line>> & CheckOptions & OfTypes<Read, Type>,
    handler: Handler<Selected<Read, Type>, Line | NewEntry>,
  ): Consumer;
  consume(name: string, ...rest: [handler: Handler<Read, Line | NewEntry>]): Consumer;
  consume(
    name: string,
    ...rest: WorkerArguments<ConsumeOptions<RetryOptions<never, Line>>, Handler<never, Line | NewEntry>>
  ): Consumer {
    const [all, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    checkFunctions({ handler });
    const { checkValues, skipSeqs, ...options } = checkedCopy<typeof all>('consume', all, { ...CONSUME, ...CHECK });
    const given = options as ConsumeOptions;
    const decode = batchCheckOf(this.codec, { checkValues, skipSeqs }, (text) => warn(name, given, text));
    const park = options.retry?.park;
    // The client gets only the wrapper around `park`, so the caller's own `park` has to be validated here.
    if (park !== undefined) checkRetry(given.retry as RetryOptions);
    // `park` gets every entry, also one that is invalid or has a type that a strict view does not know.
    const takesUnknown = true;
    const decodeAll: Decode = (entries) => mapInOrder(entries, (entry) => this.codec.decode(entry, takesUnknown));
    const withWrappedPark = park && {
      ...given,
      retry: { ...given.retry, park: this.onValues(park, 'park', decodeAll) },
    };
    return this.client.consume(name, withWrappedPark ?? given, this.onValues(handler, 'a handler', decode));
  }

  /** Starts a subscription whose handler gets entries with a `value`. See `RlogClient.subscribe`. */
  subscribe<const Type extends string = string>(
    options: SubscribeOptions & CheckOptions & OfStreams & OfTypes<Read, Type>,
    handler: Subscriber<Selected<Read, Type> & InStream, Skipped<Entry & InStream>>,
  ): Subscription;
  subscribe<const Type extends string = string>(
    options: SubscribeOptions & CheckOptions & OfTypes<Read, Type>,
    handler: Subscriber<Selected<Read, Type>, Skipped>,
  ): Subscription;
  subscribe(handler: Subscriber<Read, Skipped>): Subscription;
  subscribe(...rest: WorkerArguments<SubscribeOptions, Subscriber<never, Skipped<never>>>): Subscription {
    const [all, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    checkFunctions({ handler });
    const { checkValues, skipSeqs, ...options } = checkedCopy<typeof all>('subscribe', all, { ...SUBSCRIBE, ...CHECK });
    const decode = batchCheckOf(this.codec, { checkValues, skipSeqs }, (text) => warn('', options, text));
    return this.client.subscribe(options, async (entries, context) => {
      const decoded = await decode(entries);
      const kept = decoded.length === entries.length ? null : new Set(decoded.map(({ seq }) => seq));
      const skipped = kept === null ? [] : entries.filter(({ seq }) => !kept.has(seq));
      return handler(decoded as never[], { ...context, skipped: skipped as never[] });
    });
  }

  /**
   * Wraps a callback that works with values, so that the client can call it with messages. A line that the
   * callback returns may have a `message` instead of a `value`.
   * @param name the callback's name in error messages
   * @param decode returns the entries that the callback gets. If there are none, the callback is not called.
   */
  private onValues<Context>(
    callback: (entries: readonly never[], context: Context) => HandlerOutput<Line | NewEntry>,
    name: string,
    decode: Decode,
  ): (entries: readonly Entry[], context: Context) => HandlerOutput<NewEntry> {
    return async (entries, context) => {
      const decoded = await decode(entries);
      const output = decoded.length === 0 ? [] : await callback(decoded as never[], context);
      const takesText = true;
      return this.codec.encode(outputOf<Line | NewEntry>(output, name), takesText);
    };
  }

  /**
   * Yields the entries of a read, with their values.
   *
   * The view drops the positions itself where it can. A node's filter would keep a read from sharing a
   * request, and would divide a long read into pages. But positions must not count against a `limit`, so such
   * a read needs the filter. A read of one entry first tries without it, because a restricted grant may look
   * up an entry by its seq only without a filter.
   */
  private async *valuesOf(options: ReadOptions | undefined, read: TextLog['read']): AsyncGenerator<Read, void> {
    const { limit, positions } = options ?? {};
    const filtered = (): ReadOptions => ({ ...options, positions: false });
    const needsFilter = positions === undefined && limit !== undefined && limit !== 1;
    for await (const entry of read(needsFilter ? filtered() : options)) {
      if (positions === true || this.codec.shows(entry)) yield this.codec.decode(entry) as unknown as Read;
      else if (limit === 1 && positions === undefined) return yield* this.valuesOf(filtered(), read);
    }
  }

  private async *eventsOf(
    events: AsyncIterable<TailEvent | TailProgress>,
    showsPositions: boolean,
  ): AsyncGenerator<TailEvent<Read> | TailProgress, void> {
    for await (const event of events) {
      if (event.type !== 'entry') yield event;
      else if (showsPositions || this.codec.shows(event.entry)) {
        const entry = this.codec.decode(event.entry);
        yield { ...event, entry: (isThenable(entry) ? await entry : entry) as unknown as Read };
      }
    }
  }
}

/** Checks a worker's options, and returns them as a plain object, which a spread copies whole. */
function checkedCopy<Options extends object>(call: string, options: Options, names: Names<Options>): Options {
  return withInherited(checked(call, options, names), Object.keys(names));
}
