/**
 * Lists the exports of the package `replicated-log`. The field `exports` of package.json points here.
 *
 * The list includes every type in a public signature, because a library that wraps such a signature has to
 * name its types in its own declarations.
 */
export type {
  BulkReceipt,
  ConsumerInfo,
  Entry,
  Health,
  History,
  Member,
  Receipt,
  Replication,
  StreamInfo,
  WriteConcern,
} from './answers';
export type { BulkLine, CheckLine } from './append/check-lines';
export type { AppendOptions, BulkOptions, EachReceipt, EntryFields, NewEntry } from './append/pending-append';
export type { EachOptions, Writer, WriterOptions } from './append/writer';
export { type ClientOptions, type EventsOptions, RlogClient, type WaitOptions } from './client';
export type { BackoffOptions } from './consume/backoff';
export type { Conflict } from './consume/conflicts';
export type { ConsumeArguments, ConsumeOptions, Consumer } from './consume/consumer';
export type { Handler, HandlerOutput, RetryOptions } from './consume/handling';
export type { Input } from './consume/input';
export type { RunOptions } from './consume/run-options';
export type { StartOptions } from './consume/start';
export type { ConsumerState, ConsumerStatus } from './consume/status';
export type { After } from './consume/stored-token';
export type { SubscribeArguments, SubscribeOptions, Subscriber, Subscription } from './consume/subscription';
export type { EraseOptions, EraseSelection, Erasure, UnfinishedMember } from './erase';
export {
  AbortedError,
  ConflictError,
  ConsumerError,
  type ConsumerFailure,
  InvalidValueError,
  type InvalidValueReason,
  isRefusal,
  type Problem,
  RefusedError,
  RlogError,
  type Stored,
  TimeoutError,
  UnreachableError,
} from './errors';
export type { EntryRef, Position } from './position';
export type { ProblemKind } from './problem-kind';
export type { ConsistencyOptions } from './read/consistency';
export type { Filter } from './read/filter';
export type { GetOptions } from './read/get';
export type { ConsumersOptions, StreamsOptions } from './read/lists';
export type { ReadOptions } from './read/read';
export type { Session } from './read/session';
export type { StreamInfoOptions } from './read/stream-info';
export type { FilteredTailOptions, TailEvent, TailOptions, TailProgress, UnfilteredTailOptions } from './read/tail';
export type { Time } from './read/time';
export type { InStream, OfStreams, OfTypes, Selected, TypeOf } from './selected';
export type { EventArguments, EventEntry, EventLog, JsonLog, NewEvent, Types, ValueLog } from './streams/json-log';
export type { FoldVersion, Snapshot, Start } from './streams/snapshot';
export type { Output, WithoutId } from './streams/stream-log';
export type { UpdateOptions } from './streams/update';
export type { UpdateResult, UpdateSummary } from './streams/update-result';
export type { CallOptions } from './transport/call';
export type { TokenSource } from './transport/token';
export type { Awaitable } from './values/awaitable';
export type { CheckOptions, Skipped } from './values/batch-check';
export type { InputOf, Issue, Schema, StandardSchema, ValueOf, Verdict } from './values/schema';
export type { JsonEntry, NewJsonEntry } from './values/value-codec';
