/** Lists what the package `replicated-log` exports; package.json's `exports` leads here. */
export type {
  BulkReceipt,
  Entry,
  Health,
  History,
  Member,
  Receipt,
  Replication,
  WriteConcern,
} from './answers';
export type { CallOptions } from './call';
export { type ClientOptions, RlogClient, type Writer } from './client';
export {
  AbortedError,
  type Problem,
  RefusedError,
  RlogError,
  type Stored,
  TimeoutError,
  UnreachableError,
} from './errors';
export type { AppendOptions } from './pending-append';
export type { EntryRef, Position } from './position';
export type { ReadOptions } from './read';
export type { Session } from './session';
export type { TailEvent, TailOptions } from './tail';
