/** Lists what the package `replicated-log` exports; package.json's `exports` leads here. */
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
export type { CheckLine } from './append/check-lines';
export type { AppendOptions, BulkOptions, EachReceipt, EntryFields, NewEntry } from './append/pending-append';
export type { EachOptions, Writer, WriterOptions } from './append/writer';
export { type ClientOptions, type EventsOptions, RlogClient } from './client';
export type { ConsumeOptions, Consumer } from './consume/consumer';
export type { Handler, RetryOptions } from './consume/handling';
export type { ConsumerState, ConsumerStatus } from './consume/status';
export type { SubscribeOptions, Subscriber, Subscription } from './consume/subscription';
export {
  AbortedError,
  ConflictError,
  ConsumerError,
  type ConsumerFailure,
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
export type { ConsumersOptions, StreamsOptions } from './read/lists';
export type { ReadOptions } from './read/read';
export type { Session } from './read/session';
export type { StreamInfoOptions } from './read/stream-info';
export type { FilteredTailOptions, TailEvent, TailOptions, TailProgress } from './read/tail';
export type { InStream } from './selected';
export type { EventEntry, EventLog, JsonLog, NewEvent } from './streams/json-log';
export type { Snapshot } from './streams/snapshot';
export type { UpdateOptions } from './streams/update';
export type { UpdateResult } from './streams/update-result';
export type { CallOptions } from './transport/call';
export type { TokenSource } from './transport/token';
export type { Schema, StandardSchema } from './values/schema';
export type { JsonEntry, NewJsonEntry } from './values/value-codec';
