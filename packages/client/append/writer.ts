/** Builds a writer: the calls of a fail-stop appender. */
import type { BulkReceipt, Receipt } from '../answers';
import { checked, type Names } from '../options';
import type { Nodes } from '../transport/nodes';
import { Appender } from './appender';
import { APPEND, BULK, linesOf } from './arguments';
import type { BulkLine } from './check-lines';
import type { OwnEntries } from './own-entries';
import type { AppendOptions, BulkOptions, EachReceipt, NewEntry } from './pending-append';

/** Appends with fail-stop order: see `RlogClient.writer`. */
export interface Writer {
  append(message: string, options?: AppendOptions): Promise<Receipt>;
  appendMany(messages: readonly (string | BulkLine)[], options?: BulkOptions): Promise<BulkReceipt>;
  /**
   * Appends each message separately, as `append` would, at a fraction of the cost. The `ids` of an
   * error are those of the entries that were not acknowledged.
   */
  appendEach(messages: readonly (string | NewEntry)[], options?: EachOptions): Promise<EachReceipt>;
}

export type EachOptions = Pick<AppendOptions, 'w' | 'signal'>;

export interface WriterOptions {
  /**
   * The entries come from an export, so what it adds to them does not count against MAX_BODY_BYTES. Those
   * that this log has erased count as repeated.
   */
  readonly importing?: boolean | undefined;
}

const WRITER: Names<WriterOptions> = { importing: true };
const EACH: Names<EachOptions> = { w: true, signal: true };

export function writerOf(nodes: Nodes, own: OwnEntries, writerOptions: WriterOptions): Writer {
  const { importing } = checked('writer', writerOptions, WRITER);
  const appender = new Appender(nodes, own, true, importing);
  // It stops the appender at once, so that a call in the same turn is already too late.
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
