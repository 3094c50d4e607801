/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Implements `subscribe()`: runs a handler over committed entries, for a projection that stores its position
 * in its own database. A subscription writes nothing to the log.
 *
 * The tokens that it hands out are resume tokens with a suffix that identifies the input (token-suffix.ts).
 */
import type { Entry } from '../answers';
import { checked, checkFunctions, type Names } from '../options';
import { isToken, withoutInput } from '../read/tail';
import type { StreamLog } from '../streams/stream-log';
import type { CallOptions } from '../transport/call';
import type { Awaitable } from '../values/awaitable';
import { BACKOFF, type BackoffOptions, checkBackoff } from './backoff';
import { type Batch, ConsumerRun, type Handled, type Signals, type Sink } from './consumer-run';
import { watched } from './handler-watch';
import { type Input, inputIn } from './input';
import { Job } from './job';
import { checkRunOptions, RUN, type RunOptions } from './run-options';
import type { ConsumerStatus } from './status';
import { extentOf, type Step } from './steps';
import { type After, type Cursor, StoredToken, textOf } from './stored-token';
import { tokenAtTime, trimmedAtTime } from './time-start';
import { TokenSuffix } from './token-suffix';

/** The options of `subscribe()`. */
export interface SubscribeOptions extends RunOptions {
  /**
   * Where to resume: after the last token that you have stored, or after a seq. If it is omitted or null,
   * `startAt` applies.
   *
   * Pass a function that loads the stored token if several instances share it, or if its database may be
   * restored. The function is called at the start, about once a second, and after a callback has failed, but
   * never during another callback. If the token is no longer the one that this subscription handed out last,
   * the subscription continues from the loaded one, and drops the callback's error. So the handler and
   * `onProgress` must store every token that they get.
   */
  readonly after?: After | (() => Awaitable<After>);
  /**
   * Subscribes again from the stored token, with exponential backoff, if the handler, `onProgress` or `after`
   * fails. `after` must be a function. An invalid event is not retried, and neither is a call that exceeds
   * `handlerTimeoutMs`, because it may still store its token. By default, the first error ends the
   * subscription.
   */
  readonly retry?: BackoffOptions | undefined;
  /**
   * Receives a newer token to store, about once a second while the log grows by entries that do not match. If
   * matches are rare and you omit it, your stored token falls behind, and retention may trim the entries
   * after that token.
   *
   * It is also called at a start with `startAt: 'now'` or a date, and at the first start with a wider input.
   * It never runs at the same time as the handler, or after the handler has failed. `previous` has the same
   * meaning as for the handler.
   */
  readonly onProgress?: ((token: string, context: { readonly previous: string | null }) => unknown) | undefined;
}

/**
 * A subscription's handler. It gets one or more committed entries in log order. To apply each entry exactly
 * once, store `token` in the same transaction as their effects, and only if the stored token is still
 * `previous`.
 *
 * - `token` marks the place after this batch. Pass it as `after` at the next start.
 * - `previous` is the token that the handler or `onProgress` got last. At first it is `after`, or null.
 * - `signal` aborts if the subscription fails during the call, or the call exceeds `handlerTimeoutMs`.
 *
 * If the handler throws, the subscription ends with that error, unless `after` or `retry` lets it continue.
 */
export type Subscriber<Read = Entry, More = unknown> = (
  entries: readonly Read[],
  context: { readonly token: string; readonly previous: string | null; readonly signal: AbortSignal } & More,
) => unknown;

/** The arguments of `subscribe()`: a handler, optionally preceded by options. */
export type SubscribeArguments<Handle> = [handler: Handle] | [options: SubscribeOptions, handler: Handle];

export const SUBSCRIBE: Names<SubscribeOptions> = { ...RUN, after: true, retry: true, onProgress: true };

/** A running subscription, as `subscribe()` returns it. Await `done` to learn of its failure. */
export class Subscription {
  /**
   * Resolves when the subscription has stopped. Rejects with the error that ended it: the handler's error,
   * the error of a request, or a `ConsumerError`.
   */
  readonly done: Promise<void>;
  private readonly input: Input;
  private readonly job: Job;
  /**
   * The token that `startAt` has resolved to, or null before that. A later run that finds no stored token
   * begins there too, or it would skip what has arrived meanwhile.
   */
  private found: string | null = null;

  /** @throws TypeError if an option or the handler is invalid */
  constructor(
    private readonly log: StreamLog,
    private readonly options: SubscribeOptions,
    private readonly handler: Subscriber,
  ) {
    const { after, retry, onProgress, signal } = checked('subscribe', options, SUBSCRIBE);
    checkFunctions({ handler, ...(onProgress !== undefined && { onProgress }) });
    checkRunOptions(options);
    if (retry !== undefined) checkBackoff(checked('retry', retry, BACKOFF));
    if (retry !== undefined && typeof after !== 'function')
      throw new TypeError('retry needs a function as after, because a batch that fails may have stored its token');
    const input = inputIn(options);
    this.input = input;
    const given = typeof after === 'function' ? null : startOf(textOf(after), input);
    this.job = new Job({ log, name: '', input, signal, work: () => this.work() });
    this.done = this.job.done;
    if (given === null) return;
    this.job.token = given.token;
    const isStartKnown = (after ?? null) !== null || (options.startAt ?? 'oldest') === 'oldest';
    // A resume token begins with its seq, so `parseInt` gives the start position for a token and a seq alike.
    // While the token may yet be refused, `caughtUp` must not count that position as reached.
    if (isStartKnown && !given.suffix.needsSearch) this.job.reach(Number.parseInt(given.resumePoint, 10));
  }

  /** The subscription's current state, for health probes. Reading it sends no request. */
  get status(): ConsumerStatus {
    return this.job.tracker.status;
  }

  /**
   * Resolves once all input that was committed before this call is handled. Rejects if the subscription ends
   * first. A handler must not await it.
   */
  caughtUp(options: CallOptions = {}): Promise<void> {
    return this.job.caughtUp(options);
  }

  /**
   * Stops the subscription, and returns `done`. The current batch gets `stopTimeoutMs` to finish. A handler
   * must not await the result.
   */
  stop(): Promise<void> {
    return this.job.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private work(): Promise<void> {
    const { log, job, options } = this;
    const { after } = options;
    // The machinery is shared with consumers, and the name '' tells it that this is a subscription.
    const run = (cursorFor: (signals: Signals) => Awaitable<Cursor>): Promise<void> =>
      new ConsumerRun(log, job, { ...options, name: '' }).perform(async (signals) =>
        this.start(await cursorFor(signals), signals),
      );
    if (typeof after !== 'function') return run(() => ({ previous: textOf(after), guard: (callback) => callback() }));
    const stored = new StoredToken(after, job, options);
    const load = async (signals: Signals): Promise<Cursor> => {
      const cursor = await stored.cursorFor(signals);
      job.resume(startOf(cursor.previous, this.input).token);
      return cursor;
    };
    return stored.follow(() => run(load));
  }

  /**
   * Resolves `startAt: 'now'` or a date to the token or seq after which to begin. Returns null for any other
   * start.
   */
  private async tokenAt(startAt: NonNullable<RunOptions['startAt']>, signal: AbortSignal): Promise<string | null> {
    const { log, input } = this;
    if (startAt === 'oldest') return null;
    if (startAt === 'now') return extentOf(log, signal).then(({ token, end }) => token ?? String(end));
    const token = await tokenAtTime(log, { input, time: startAt }, signal);
    if (token === null) throw trimmedAtTime('', startAt);
    return token;
  }

  /**
   * Resolves the start position, and returns the callbacks through which the run hands over batches
   * (`handle`) and progress without entries (`save`).
   */
  private async start(cursor: Cursor, { closed, failed, activity }: Signals): Promise<Sink> {
    const { log, input, handler, options } = this;
    const { onProgress } = options;
    const { resumePoint, suffix } = startOf(cursor.previous, input);
    const isNewInput = await suffix.adopt(log, options, closed);
    const startAt = cursor.previous === null ? options.startAt : undefined;
    const save = async (step: Pick<Step, 'token'>): Promise<void> => {
      if (onProgress === undefined) return;
      const token = step.token + suffix.text;
      const store = async (): Promise<void> => {
        const call = { name: '', callback: 'onProgress', failed } as const;
        await watched(() => onProgress(token, { previous: cursor.previous }), call, options);
        cursor.previous = token;
      };
      await activity.handling(() => cursor.guard(store, []));
    };
    const found = startAt === undefined ? null : (this.found ?? (await this.tokenAt(startAt, closed)));
    this.found ??= found;
    // Hand out the start token at once. A restart before the first batch would otherwise resolve `startAt`
    // again, and skip what has arrived meanwhile.
    if (found !== null) await save({ token: found });
    // A new input is handed out at once too. A rollback before the first batch would otherwise leave no mark.
    else if (isNewInput) await save({ token: resumePoint });
    const handle = async ({ entries, last }: Batch): Promise<Handled> => {
      suffix.count(entries);
      const token = last.token + suffix.text;
      // Every attempt is the last of its run. A retry begins another run, from the stored token.
      const call = { name: '', seq: entries[0]?.seq, failed, isLast: true };
      const { previous } = cursor;
      await watched((signal) => handler(entries, { token, previous, signal }), call, options);
      cursor.previous = token;
      // The handler stores the token itself, so the run need not call `save` for this batch.
      return 'saved';
    };
    return {
      source: { name: '', input, after: found ?? resumePoint, isOldest: startAt === 'oldest' },
      // `onProgress` may store its token without checking the stored one. A failed batch may already have
      // stored a later token, so the run must not call `save` after such a batch.
      isSaveConditional: false,
      handle: (batch) => cursor.guard(() => handle(batch), batch.entries),
      save,
      watch: async () => cursor.watch?.(),
    };
  }
}

/** The parts of the token or seq after which a run begins. */
interface Start {
  /** The resume token or the seq. */
  readonly resumePoint: string;
  /** The resume token, or undefined if the run begins after a seq. */
  readonly token: string | undefined;
  readonly suffix: TokenSuffix;
}

/** @throws TypeError unless `after` is a token, a seq or null */
function startOf(after: string | null, input: Input): Start {
  const text = after ?? '0';
  const resumePoint = withoutInput(text);
  const token = isToken(resumePoint) ? resumePoint : undefined;
  if (token === undefined && !/^\d{1,15}$/.test(resumePoint))
    throw new TypeError(`after must be a token that a handler was given, or a seq, not "${text}"`);
  return { resumePoint, token, suffix: new TokenSuffix(text, input) };
}
