/**
 * Implements `replicated-log/emmett`, an event store for Emmett (https://event-driven-io.github.io/emmett).
 *
 * Each event is an entry. Its `data` is the entry's JSON value, and its `metadata` is JSON in a header.
 * Emmett's stream position is the entry's version, and its global position is the seq.
 *
 * Emmett's ES and CommonJS modules have separate error classes. This file is built in both formats, so that
 * it throws the classes that the application has loaded. The ES build is a bundle (tools/bundles.ts) that
 * does not share the client's classes, so this file recognises the client's errors by their members.
 */

import {
  type AggregateStreamOptions,
  type AggregateStreamResult,
  type AppendToStreamOptions,
  type AppendToStreamResultWithGlobalPosition,
  assertExpectedVersionMatchesCurrent,
  downcastRecordedMessage,
  type Event,
  type EventStore,
  type ExpectedStreamVersion,
  ExpectedVersionConflictError,
  JSONParser,
  NO_CONCURRENCY_CHECK,
  type ReadEvent,
  type ReadEventMetadataWithGlobalPosition,
  type ReadStreamOptions,
  type ReadStreamResult,
  STREAM_DOES_NOT_EXIST,
  STREAM_EXISTS,
  upcastRecordedMessage,
} from '@event-driven-io/emmett';
import { copyOf, type InvalidValueError } from '#client/errors';
import type { ConflictError, Entry, NewEntry, RefusedError, RlogClient, RlogError, StreamInfo } from '#client/index';
import { foldName } from '#client/names';
import { argumentError, checked } from '#client/options';
import { withoutAdvice } from '#client/read/consistency';
import { undecodable } from '#client/values/invalid-value';
import { parseStored } from '#client/values/value-codec';

/**
 * The metadata of an event that was read. `streamPosition` is its entry's version, and `globalPosition` is
 * its seq.
 */
export type Metadata = ReadEventMetadataWithGlobalPosition;

/** The options of `getRlogEventStore`. */
export interface RlogEventStoreOptions {
  /** The timeout of each request, in milliseconds. The default is 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** An Emmett `EventStore` that keeps its events in a replicated log. */
export interface RlogEventStore extends EventStore<Metadata> {
  /**
   * Appends the events atomically, and resolves once a majority of the nodes holds them. With an empty list,
   * it only checks the version, and `lastEventGlobalPosition` is that of the stream's last event.
   * @throws ExpectedVersionConflictError if the stream does not have the `expectedStreamVersion`
   * @throws ConflictError if the version does not match, but an earlier attempt of this call may have stored
   * the events. Emmett does not retry after this error, so the command does not run twice.
   */
  appendToStream<Written extends Event, Stored extends Event = Written>(
    streamName: string,
    events: Written[],
    options?: AppendToStreamOptions<bigint, Written, Stored>,
  ): Promise<AppendToStreamResultWithGlobalPosition>;
}

const METADATA_HEADER = 'emmett-metadata';
/**
 * The members of the metadata that a store assigns by itself. They are removed before an append, because an
 * application may append an event that it has read, which still has the old values.
 */
const RECORDED = ['streamName', 'streamPosition', 'globalPosition', 'checkpoint'];
/** The client's default `retryMs`. */
const TIMEOUT_MS = 30_000;

/**
 * Returns an Emmett event store that keeps its events in the client's log. Its reads are linearizable, and
 * its appends use `w=majority`.
 *
 *     const store = getRlogEventStore(new RlogClient({ urls }));
 *     await CommandHandler({ evolve, initialState })(store, 'cart-7', decide);
 *
 * @throws TypeError if `client` is not an `RlogClient`, or an option is invalid
 */
export function getRlogEventStore(client: RlogClient, options: RlogEventStoreOptions = {}): RlogEventStore {
  if (typeof client?.json !== 'function') throw new TypeError('getRlogEventStore takes an RlogClient');
  const { timeoutMs = TIMEOUT_MS } = checked('getRlogEventStore', options, { timeoutMs: true });
  const store = new Store(client, timeoutMs);
  // The methods are own members, because Emmett's wrappers copy a store with a spread.
  return {
    readStream: store.readStream.bind(store),
    aggregateStream: store.aggregateStream.bind(store),
    appendToStream: store.appendToStream.bind(store),
    streamExists: store.streamExists.bind(store),
  };
}

class Store implements RlogEventStore {
  constructor(
    private readonly client: RlogClient,
    private readonly timeoutMs: number,
  ) {}

  async readStream<Read extends Event, Stored extends Event = Read>(
    streamName: string,
    options: ReadStreamOptions<bigint, Read, Stored> = {},
  ): Promise<ReadStreamResult<Read, Metadata>> {
    const events: ReadEvent<Read, Metadata>[] = [];
    const { current } = await this.scan(streamName, options, (event) => events.push(event));
    return { currentStreamVersion: current, events, streamExists: current > 0n };
  }

  /**
   * Folds the events into a state. If `read` stops before the end of the stream, `currentStreamVersion` is
   * the version at which it stopped. An append that expects this version then gets a conflict, because its
   * decision has missed the later events.
   */
  async aggregateStream<State, Read extends Event, Stored extends Event = Read>(
    streamName: string,
    { evolve, initialState, read = {} }: AggregateStreamOptions<State, Read, Metadata, Stored>,
  ): Promise<AggregateStreamResult<State>> {
    let state = initialState();
    const { current, reached } = await this.scan(streamName, read, (event) => {
      state = (evolve as (state: State, event: Read) => State)(state, event);
    });
    return { currentStreamVersion: reached, state, streamExists: current > 0n };
  }

  async appendToStream<Written extends Event, Stored extends Event = Written>(
    stream: string,
    events: Written[],
    options: AppendToStreamOptions<bigint, Written, Stored> = {},
  ): Promise<AppendToStreamResultWithGlobalPosition> {
    checkConditionName(options);
    const { expectedStreamVersion: expected, schema } = options;
    const { client, timeoutMs } = this;
    const expectedVersion = versionIn(expected);
    const lines = events.map((event, at) => ({
      ...entryOf(downcastRecordedMessage(event, schema?.versioning)),
      stream,
      expectedVersion: at === 0 ? expectedVersion : undefined,
    }));
    // A stream never ceases to exist, so `STREAM_EXISTS` can be checked before the append instead of
    // atomically.
    if (lines.length === 0 || expected === STREAM_EXISTS) {
      const { version, seq } = await this.infoOf(stream);
      assertExpectedVersionMatchesCurrent(BigInt(version), expected, 0n);
      if (lines.length === 0) return appended({ version, seq }, false);
    }
    const receipt = await client.appendMany(lines, { w: 'majority', timeoutMs }).catch(async (error: unknown) => {
      const { kind, stored, version, ids = [] } = error as ConflictError;
      if (kind !== 'wrong-expected-version') throw error;
      // Emmett retries the command after its own conflict error. That is safe only if no earlier attempt of
      // this append is stored, and none can still be stored. Every attempt needs the version after the
      // expected one, so none can succeed if another entry is committed there.
      const isCertainlyUnstored =
        stored === false || (await this.isTaken(stream, (expectedVersion ?? 0) + 1, ids).catch(() => false));
      if (!isCertainlyUnstored) throw error;
      throw new ExpectedVersionConflictError(BigInt(version), expected ?? NO_CONCURRENCY_CHECK);
    });
    const knownVersion = expectedVersion === undefined ? receipt.versions?.[stream] : expectedVersion + lines.length;
    // A repeated append has no `versions` if a trim has deleted some of its entries, so the last entry is
    // read back. The receipt shows that it is committed, so the node need not know that yet.
    const version = knownVersion ?? (await client.get(receipt, { committed: false, timeoutMs }))?.version;
    if (version === undefined) throw new Error(`the events are stored in "${stream}", but their version is unknown`);
    return appended({ version, seq: receipt.last }, version === lines.length);
  }

  async streamExists(stream: string): Promise<boolean> {
    return (await this.infoOf(stream)).version > 0;
  }

  /**
   * Passes the events from version `from` to version `to`, both inclusive, to `onEvent`.
   * @returns the stream's version as `current`, and the version at which the scan ended as `reached`
   */
  private async scan<Read extends Event, Stored extends Event>(
    stream: string,
    { from = 1n, to, maxCount, expectedStreamVersion, schema }: ReadStreamOptions<bigint, Read, Stored>,
    onEvent: (event: ReadEvent<Read, Metadata>) => void,
  ): Promise<{ readonly current: bigint; readonly reached: bigint }> {
    const first = Math.max(1, Number(from));
    const count = Math.min(
      Number(to ?? Number.POSITIVE_INFINITY) - first + 1,
      Number(maxCount ?? Number.POSITIVE_INFINITY),
    );
    const range = {
      fromVersion: first > 1 ? first : undefined,
      limit: Number.isSafeInteger(count) ? count : undefined,
    };
    const entries =
      count > 0 ? this.client.read({ stream, ...range, linearizable: true, timeoutMs: this.timeoutMs }) : [];
    let reached = first - 1;
    for await (const event of eventsOf<Stored>(stream, entries)) {
      // An erased entry is no event, but still has its version.
      if (event !== null) onEvent(upcastRecordedMessage(event, schema?.versioning));
      reached += 1;
    }
    const received = reached - first + 1;
    const hasEndedEarly = received < count;
    // An empty read that starts after version 1 does not show where the stream ends.
    const hasSeenEnd = hasEndedEarly && (received > 0 || first === 1);
    const latest = hasSeenEnd ? reached : (await this.infoOf(stream)).version;
    // A read that ended early shows that the stream had no version above `reached`. A higher `latest` comes
    // from appends after the read, and is ignored.
    const current = BigInt(hasEndedEarly ? Math.min(latest, reached) : latest);
    assertExpectedVersionMatchesCurrent(current, expectedStreamVersion, 0n);
    return { current, reached: BigInt(Math.min(reached, latest)) };
  }

  /**
   * Returns whether version `fromVersion` of the stream is committed, and belongs to an entry with none of
   * these ids.
   */
  private async isTaken(stream: string, fromVersion: number, ids: readonly string[]): Promise<boolean> {
    const options = { stream, fromVersion, limit: 1, linearizable: true, timeoutMs: this.timeoutMs };
    for await (const { id } of this.client.read(options)) return !ids.includes(id);
    return false;
  }

  private infoOf(stream: string): Promise<StreamInfo> {
    return this.client.streamInfo(stream, { linearizable: true, timeoutMs: this.timeoutMs }).catch(rethrowPlain);
  }
}

/**
 * Yields the event of each entry of a read, or null for a blank entry. The client's error for trimmed entries
 * advises the use of `fromVersion`. Emmett's API lacks that, so the error gets advice that its users can
 * follow.
 */
async function* eventsOf<Stored extends Event>(
  stream: string,
  entries: AsyncIterable<Entry> | readonly Entry[],
): AsyncGenerator<ReadEvent<Stored, Metadata> | null, void> {
  try {
    for await (const entry of entries) yield eventUnlessErased<Stored>(entry);
  } catch (error) {
    const { kind, problem } = error as RefusedError;
    if (kind !== 'trimmed' || typeof problem.firstVersion !== 'number') return rethrowPlain(error);
    const remedy = `pass { from: ${problem.firstVersion}n } to readStream, or as "read" to aggregateStream`;
    const message = `stream "${stream}" was trimmed below version ${problem.firstVersion}; to read the rest, ${remedy}`;
    throw copyOf(error as RefusedError, message);
  }
}

/** Rethrows an error without the client's advice to read without a master, which the store does not offer. */
function rethrowPlain(error: unknown): never {
  const failure = error as RlogError;
  throw failure?.unconfirmed ? copyOf(failure, withoutAdvice(failure)) : error;
}

/** Converts an entry as `toEmmettEvent` does, but returns null for a blank entry. */
function eventUnlessErased<Stored extends Event>(entry: Entry): ReadEvent<Stored, Metadata> | null {
  try {
    return toEmmettEvent<Stored>(entry);
  } catch (error) {
    if ((error as InvalidValueError).reason === 'erased') return null;
    throw error;
  }
}

/**
 * Emmett's command handlers pass their own options on to the store, so unknown options must be allowed.
 * @throws TypeError if an option looks like `expectedStreamVersion`, which would leave the append unguarded
 */
function checkConditionName(options: object): void {
  for (const [name, value] of Object.entries(options)) {
    const isCondition = /^expect(?:ed)?(?:stream)?(?:version|revision|seq)$/.test(foldName(name));
    if (isCondition && name !== 'expectedStreamVersion' && (value ?? null) !== null)
      throw argumentError(`appendToStream has no option ${name}; its condition is expectedStreamVersion`);
  }
}

/**
 * Returns the `expectedVersion` for an append, or undefined if the append needs no condition.
 * @throws TypeError if `expected` is neither a bigint nor one of Emmett's constants
 */
function versionIn(expected: ExpectedStreamVersion | undefined): number | undefined {
  if (typeof expected === 'bigint') return Number(expected);
  if (expected === STREAM_DOES_NOT_EXIST) return 0;
  if (expected === undefined || expected === NO_CONCURRENCY_CHECK || expected === STREAM_EXISTS) return undefined;
  throw new TypeError(`expectedStreamVersion must be a bigint or one of Emmett's constants, not ${String(expected)}`);
}

function appended(
  last: { version: number; seq: number },
  createdNewStream: boolean,
): AppendToStreamResultWithGlobalPosition {
  return {
    nextExpectedStreamVersion: BigInt(last.version),
    lastEventGlobalPosition: BigInt(last.seq),
    createdNewStream,
  };
}

/**
 * Converts an event into an entry. It uses Emmett's own serializer, so that a `bigint` becomes a string as in
 * Emmett's other stores.
 */
function entryOf({ type, data, metadata }: Event & { readonly metadata?: object | undefined }): NewEntry {
  if (typeof type !== 'string') throw new TypeError('an event needs a type');
  const own = Object.entries(metadata ?? {}).filter(([name]) => !RECORDED.includes(name));
  const headers = own.length === 0 ? {} : { [METADATA_HEADER]: JSONParser.stringify(Object.fromEntries(own)) };
  return { type, message: JSONParser.stringify(data), headers: { 'content-type': 'application/json', ...headers } };
}

/**
 * Converts an entry into the event that `readStream` would return. Use it in the handler of a consumer or a
 * subscription.
 * @throws InvalidValueError if the entry's message or metadata is not JSON, as after an erasure
 */
export function toEmmettEvent<Stored extends Event = Event>(entry: Entry): ReadEvent<Stored, Metadata> {
  const { id, seq, stream, version = 0, type, headers, message } = entry;
  const recorded = { streamName: stream, streamPosition: BigInt(version), globalPosition: BigInt(seq) };
  try {
    // A stored `checkpoint` is dropped. A log may hold events with the checkpoint that they had in another
    // store, and an Emmett reactor would skip events because of it.
    const { checkpoint: _, ...own } = {
      ...(parseStored(headers?.[METADATA_HEADER] ?? '{}', 'the metadata') as { checkpoint?: unknown }),
    };
    const metadata = { messageId: id, ...own, ...recorded };
    return { kind: 'Event', type, data: parseStored(message), metadata } as unknown as ReadEvent<Stored, Metadata>;
  } catch (cause) {
    throw undecodable(entry, 'json', cause);
  }
}
