/** Lists what the package `replicated-log` exports; package.json's `exports` leads here. */
export type {
  BulkReceipt,
  Entry,
  Health,
  History,
  Member,
  Receipt,
  Replication,
  StreamInfo,
  WriteConcern,
} from './answers';
export type { CallOptions } from './call';
export { type ClientOptions, type EachOptions, RlogClient, type Writer, type WriterOptions } from './client';
export type { ConsumeOptions, Consumer, Handler } from './consumer';
export {
  AbortedError,
  ConflictError,
  ConsumerError,
  type ConsumerFailure,
  type Problem,
  RefusedError,
  RlogError,
  type Stored,
  TimeoutError,
  UnreachableError,
} from './errors';
export type { JsonEntry, JsonLog, NewJsonEntry } from './json-log';
export type { AppendOptions, BulkOptions, EntryFields, NewEntry } from './pending-append';
export type { EachReceipt } from './pending-lines';
export type { EntryRef, Position } from './position';
export type { ReadOptions } from './read';
export type { Session } from './session';
export type { StreamInfoOptions } from './stream-info';
export type { TailEvent, TailOptions } from './tail';
export type { TokenSource } from './token';
export type { UpdateOptions, UpdateResult } from './update';
