/**
 * Builds the `Writer` that `RlogClient.writer` returns. Each writer has its own fail-stop appender
 * (appender.ts).
 */
import type { BulkReceipt, Receipt } from '../answers';
import { checked, type Names } from '../options';
import type { Nodes } from '../transport/nodes';
import { Appender } from './appender';
import { APPEND, BULK, linesOf } from './arguments';
import type { BulkLine } from './check-lines';
import type { OwnEntries } from './own-entries';
import type { AppendOptions, BulkOptions, EachReceipt, NewEntry } from './pending-append';

/**
 * Appends a sequence without gaps: an entry is stored only if the entries of all earlier calls of this writer
 * are in the log.
 *
 * After a call is rejected, all later calls reject with an `AbortedError`. If the log has lost an
 * acknowledged entry or was replaced, the next call rejects with a `RefusedError` of the kind
 * `predecessor-lost`.
 */
export interface Writer {
  /** Appends a message after the writer's earlier calls, and resolves once `w` nodes hold it. */
  append(message: string, options?: AppendOptions): Promise<Receipt>;
  /**
   * Appends the messages as one bulk append after the writer's earlier calls, and resolves once `w` nodes
   * hold them.
   */
  appendMany(messages: readonly (string | BulkLine)[], options?: BulkOptions): Promise<BulkReceipt>;
  /**
   * Appends each message separately, as `append` would, but with far less CPU time. The call stops at the
   * first failure. The error's `ids` are those of the entries that were not acknowledged.
   */
  appendEach(messages: readonly (string | NewEntry)[], options?: EachOptions): Promise<EachReceipt>;
}

/** The options of `Writer.appendEach`. */
export type EachOptions = Pick<AppendOptions, 'w' | 'signal'>;

/** The options of `RlogClient.writer`. */
export interface WriterOptions {
  /**
   * Whether the entries come from an export of a log. The default is false. If it is true:
   *
   * - What an export adds to an entry, such as its generated id, does not count against the master's
   *   MAX_BODY_BYTES.
   * - An entry that this log has stored and then erased is skipped, and counts as repeated.
   * - A text with a lone surrogate is stored as it is. Any other append of a new entry refuses such a text.
   */
  readonly importing?: boolean | undefined;
}

const WRITER: Names<WriterOptions> = { importing: true };
const EACH: Names<EachOptions> = { w: true, signal: true };

export function writerOf(nodes: Nodes, own: OwnEntries, writerOptions: WriterOptions): Writer {
  const { importing } = checked('writer', writerOptions, WRITER);
  const appender = new Appender(nodes, own, true, importing);
  // An invalid call stops the appender synchronously, so that even a later call in the same turn is rejected.
  const guarded = <Result>(call: () => Promise<Result>): Promise<Result> => {
    try {
      return call();
    } catch (error) {
      appender.stopAfterQueued(error);
      return Promise.reject(error as Error);
    }
  };
  return {
    append: (message, options = {}) => guarded(() => appender.append(message, checked('append', options, APPEND))),
    appendMany: (messages, options = {}) =>
      guarded(() => appender.appendMany(linesOf(messages), checked('appendMany', options, BULK))),
    appendEach: (messages, options = {}) =>
      guarded(() => {
        if (!Array.isArray(messages) || messages.length === 0)
          throw new TypeError('appendEach takes a list of one or more messages');
        return appender.appendEach(linesOf(messages), checked('appendEach', options, EACH));
      }),
  };
}
