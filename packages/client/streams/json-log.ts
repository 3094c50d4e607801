/** The views of a client that append and read JSON values. In the log, `message` stays a string. */
import type { BulkReceipt, Entry, Receipt } from '../answers';
import type { CheckLine } from '../append/check-lines';
import type { AppendOptions, BulkOptions, NewEntry } from '../append/pending-append';
import type { ConsumeArguments, ConsumeOptions, Consumer } from '../consume/consumer';
import { checkRetry, type Handler, type HandlerOutput, outputOf, type RetryOptions } from '../consume/handling';
import type { SubscribeArguments, SubscribeOptions, Subscriber, Subscription } from '../consume/subscription';
import { checkFunctions } from '../options';
import { onAbandon } from '../read/abandon';
import type { ReadOptions } from '../read/read';
import type { FilteredTailOptions, TailEvent, TailProgress, UnfilteredTailOptions } from '../read/tail';
import type { InStream, OfStreams, OfTypes, Selected } from '../selected';
import { isThenable, mapInOrder } from '../values/awaitable';
import type { CallOrder } from '../values/call-order';
import type { JsonEntry, NewJsonEntry, ValueCodec } from '../values/value-codec';
import type { Codec, UpdateOptions } from './update';
import type { UpdateResult } from './update-result';

/** The view of `RlogClient.json`. Readers get a `Value`, and writers give an `Input`. */
export type JsonLog<Value, Input = Value> = ValueLog<
  JsonEntry<Value>,
  NewJsonEntry<Input>,
  [value: Input, options?: AppendOptions]
>;

/** The view of `RlogClient.events`. `Events` and `Inputs` map each type to its value. */
export type EventLog<Events, Inputs = Events> = ValueLog<EventEntry<Events>, NewEvent<Inputs>, EventArguments<Inputs>>;

export type Types<Events> = keyof Events & string;

/** An entry whose `type` narrows its `value`. */
export type EventEntry<Events> = {
  [Type in Types<Events>]: JsonEntry<Events[Type]> & { readonly type: Type };
}[Types<Events>];

export type NewEvent<Events> = {
  [Type in Types<Events>]: NewJsonEntry<Events[Type]> & { readonly type: Type };
}[Types<Events>];

export type EventArguments<Events> = {
  [Type in Types<Events>]: [value: Events[Type], options: AppendOptions & { readonly type: Type }];
}[Types<Events>];

/** What a view uses of its client. */
export interface TextLog {
  append(message: string, options: AppendOptions): Promise<Receipt>;
  appendMany(entries: readonly (NewEntry | CheckLine)[], options?: BulkOptions): Promise<BulkReceipt>;
  read(options?: ReadOptions): AsyncGenerator<Entry, void>;
  tail(options?: FilteredTailOptions): AsyncGenerator<TailEvent | TailProgress, void>;
  subscribe(options: SubscribeOptions, handler: Subscriber): Subscription;
  consume(name: string, options: ConsumeOptions, handler: Handler): Consumer;
}

/** What all views of a client share. */
export interface ViewParts {
  readonly order: CallOrder;
  update<State>(options: UpdateOptions<State, readonly string[]>, codec: Codec): Promise<UpdateResult<State>>;
}

/** Its methods are those of `RlogClient`, with `value` in place of `message`. */
export class ValueLog<Read extends Entry, Line extends object, Appended extends [unknown, AppendOptions?]> {
  constructor(
    private readonly client: TextLog,
    private readonly parts: ViewParts,
    private readonly codec: ValueCodec,
  ) {}

  async append(...[value, options = {}]: Appended): Promise<Receipt> {
    if (typeof options !== 'object' || options === null)
      throw new TypeError(`append takes its options as an object, not ${options}`);
    const lines = this.codec.encode([{ value, type: options.type, headers: options.headers }]);
    return this.parts.order.run(lines, options, ([line], timed) => {
      const { message, headers } = line as NewEntry;
      return this.client.append(message, { ...timed, headers });
    });
  }

  async appendMany(entries: readonly (Line | CheckLine)[], options: BulkOptions = {}): Promise<BulkReceipt> {
    if (!Array.isArray(entries)) throw new TypeError('appendMany takes a list of entries, each with a value');
    if (typeof options !== 'object' || options === null)
      throw new TypeError(`appendMany takes its options as an object, not ${options}`);
    const send = (lines: readonly (NewEntry | CheckLine)[], timed: BulkOptions) => this.client.appendMany(lines, timed);
    return this.parts.order.run(this.codec.encode(entries), options, send);
  }

  /**
   * Checks values as `append` does, and resolves with their entries, which any consumer's handler may
   * return.
   */
  async encode(entries: readonly (Line | CheckLine)[]): Promise<(NewEntry | CheckLine)[]> {
    return this.codec.encode(entries);
  }

  read<const Type extends string = string>(
    options: ReadOptions & OfStreams & OfTypes<Read, Type>,
  ): AsyncGenerator<Selected<Read, Type> & InStream, void>;
  read<const Type extends string = string>(
    options?: ReadOptions & OfTypes<Read, Type>,
  ): AsyncGenerator<Selected<Read, Type>, void>;
  read(options?: ReadOptions): AsyncGenerator<Read, void> {
    const entries = this.client.read(options);
    return onAbandon(this.valuesOf(entries), () => entries.return());
  }

  tail(options?: UnfilteredTailOptions): AsyncGenerator<TailEvent<Read>, void>;
  tail<const Type extends string = string>(
    options: FilteredTailOptions & OfTypes<Read, Type>,
  ): AsyncGenerator<TailEvent<Selected<Read, Type>> | TailProgress, void>;
  tail(options?: FilteredTailOptions): AsyncGenerator<TailEvent<Read> | TailProgress, void> {
    const events = this.client.tail(options);
    return onAbandon(this.eventsOf(events), () => events.return());
  }

  async update<State, const Streams extends readonly string[]>(
    options: UpdateOptions<State, Streams, Read & InStream, Line>,
  ): Promise<UpdateResult<State, Streams[number]>> {
    return this.parts.update(options as unknown as UpdateOptions<State, readonly string[]>, this.codec);
  }

  consume<const Type extends string = string>(
    name: string,
    options: ConsumeOptions<RetryOptions<Read & InStream, Line>> & OfStreams & OfTypes<Read, Type>,
    handler: Handler<Selected<Read, Type> & InStream, Line | NewEntry>,
  ): Consumer;
  consume<const Type extends string = string>(
    name: string,
    options: ConsumeOptions<RetryOptions<Read, Line>> & OfTypes<Read, Type>,
    handler: Handler<Selected<Read, Type>, Line | NewEntry>,
  ): Consumer;
  consume(name: string, ...rest: [handler: Handler<Read, Line | NewEntry>]): Consumer;
  consume(
    name: string,
    ...rest: ConsumeArguments<Handler<never, Line | NewEntry>, RetryOptions<never, Line>>
  ): Consumer {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    checkFunctions({ handler });
    const given = options as ConsumeOptions;
    const park = options?.retry?.park;
    if (park !== undefined) checkRetry(given.retry as RetryOptions);
    const mapped = park && { ...given, retry: { ...given.retry, park: this.onValues(park, 'park', true) } };
    return this.client.consume(name, mapped ?? given, this.onValues(handler, 'a handler'));
  }

  subscribe<const Type extends string = string>(
    options: SubscribeOptions & OfStreams & OfTypes<Read, Type>,
    handler: Subscriber<Selected<Read, Type> & InStream>,
  ): Subscription;
  subscribe<const Type extends string = string>(
    options: SubscribeOptions & OfTypes<Read, Type>,
    handler: Subscriber<Selected<Read, Type>>,
  ): Subscription;
  subscribe(handler: Subscriber<Read>): Subscription;
  subscribe(...rest: SubscribeArguments<Subscriber<never>>): Subscription {
    const [options, handler] = rest.length === 1 ? [{}, rest[0]] : rest;
    checkFunctions({ handler });
    return this.client.subscribe(options, async (entries, context) => handler(await this.decoded(entries), context));
  }

  /**
   * A callback on messages, from one on values. A line that it returns may have a `message` instead.
   * @param takesUnknown it also gets entries of a type that a strict view rejects
   */
  private onValues<Context>(
    callback: (entries: readonly never[], context: Context) => HandlerOutput<Line | NewEntry>,
    name: string,
    takesUnknown = false,
  ): (entries: readonly Entry[], context: Context) => HandlerOutput<NewEntry> {
    return async (entries, context) =>
      this.codec.encode(
        outputOf<Line | NewEntry>(await callback(await this.decoded(entries, takesUnknown), context), name),
        true,
      );
  }

  private async *valuesOf(entries: AsyncIterable<Entry>): AsyncGenerator<Read, void> {
    for await (const entry of entries) if (this.codec.shows(entry)) yield this.codec.decode(entry) as unknown as Read;
  }

  private async *eventsOf(
    events: AsyncIterable<TailEvent | TailProgress>,
  ): AsyncGenerator<TailEvent<Read> | TailProgress, void> {
    for await (const event of events) {
      if (event.type !== 'entry') yield event;
      else if (this.codec.shows(event.entry)) {
        const entry = this.codec.decode(event.entry);
        yield { ...event, entry: (isThenable(entry) ? await entry : entry) as unknown as Read };
      }
    }
  }

  private async decoded(entries: readonly Entry[], takesUnknown = false): Promise<never[]> {
    return (await mapInOrder(entries, (entry) => this.codec.decode(entry, takesUnknown))) as never[];
  }
}
