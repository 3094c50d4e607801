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
import { ConsumerRun, type Signals, type Sink } from './consumer-run';
import { watched } from './handler-watch';
import { type Input, inputIn } from './input';
import { Job } from './job';
import { checkRunOptions, RUN, type RunOptions } from './run-options';
import type { ConsumerStatus } from './status';
import { extentOf, type Step } from './steps';
import { tokenAtTime, trimmedAtTime } from './time-start';
import { TokenSuffix } from './token-suffix';

/** The options of `subscribe()`. */
export interface SubscribeOptions extends RunOptions {
  /**
   * Where to resume: after the last token that you have stored, or after a seq. If it is omitted or null,
   * `startAt` applies.
   */
  readonly after?: string | number | null | undefined;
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
 * If the handler throws, the subscription ends with that error.
 */
export type Subscriber<Read = Entry> = (
  entries: readonly Read[],
  context: { readonly token: string; readonly previous: string | null; readonly signal: AbortSignal },
) => unknown;

/** The arguments of `subscribe()`: a handler, optionally preceded by options. */
export type SubscribeArguments<Handle> = [handler: Handle] | [options: SubscribeOptions, handler: Handle];

const SUBSCRIBE: Names<SubscribeOptions> = { ...RUN, after: true, onProgress: true };

/** A running subscription, as `subscribe()` returns it. Await `done` to learn of its failure. */
export class Subscription {
  /**
   * Resolves when the subscription has stopped. Rejects with the error that ended it: the handler's error,
   * the error of a request, or a `ConsumerError`.
   */
  readonly done: Promise<void>;
  private readonly input: Input;
  private readonly after: string;
  private readonly suffix: TokenSuffix;
  private readonly job: Job;

  /** @throws TypeError if an option or the handler is invalid */
  constructor(
    log: StreamLog,
    private readonly options: SubscribeOptions,
    private readonly handler: Subscriber,
  ) {
    const { after = null, startAt, onProgress, signal } = checked('subscribe', options, SUBSCRIBE);
    checkFunctions({ handler, ...(onProgress !== undefined && { onProgress }) });
    checkRunOptions(options);
    this.after = String(after ?? 0);
    const resumePoint = withoutInput(this.after);
    if (!/^\d{1,15}$/.test(resumePoint) && !isToken(resumePoint))
      throw new TypeError(`after must be a token that a handler was given, or a seq, not "${this.after}"`);
    const input = inputIn(options);
    this.input = input;
    this.suffix = new TokenSuffix(this.after, input);
    // The machinery is shared with consumers, and the name '' tells it that this is a subscription.
    const work = (job: Job): Promise<void> =>
      new ConsumerRun(log, job, { ...options, name: '' }).perform((signals) => this.start(log, resumePoint, signals));
    this.job = new Job({ log, name: '', input, signal, work });
    this.job.token = isToken(resumePoint) ? resumePoint : undefined;
    const isStartKnown = after !== null || (startAt ?? 'oldest') === 'oldest';
    // A resume token begins with its seq, so `parseInt` gives the start position for a token and a seq alike.
    // While the token may yet be refused, `caughtUp` must not count that position as reached.
    if (isStartKnown && !this.suffix.needsSearch) this.job.reach(Number.parseInt(resumePoint, 10));
    this.done = this.job.done;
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

  /**
   * Resolves `startAt: 'now'` or a date to the token or seq after which to begin. Returns null for any other
   * start.
   */
  private async tokenAt(log: StreamLog, startAt: RunOptions['startAt'], signal: AbortSignal): Promise<string | null> {
    if (startAt === undefined || startAt === 'oldest') return null;
    if (startAt === 'now') return extentOf(log, signal).then(({ token, end }) => token ?? String(end));
    const token = await tokenAtTime(log, { input: this.input, time: startAt }, signal);
    if (token === null) throw trimmedAtTime('', startAt);
    return token;
  }

  /**
   * Resolves the start position, and returns the callbacks through which the run hands over batches
   * (`handle`) and progress without entries (`save`).
   */
  private async start(log: StreamLog, resumePoint: string, { closed, failed, activity }: Signals): Promise<Sink> {
    const { input, handler, options, suffix } = this;
    const { after = null, onProgress } = options;
    const isNewInput = await suffix.adopt(log, options, closed);
    const startAt = after === null ? options.startAt : undefined;
    let previous = after === null ? null : this.after;
    const save = async ({ token }: Pick<Step, 'token'>): Promise<void> => {
      if (onProgress === undefined) return;
      await activity.handling(async () => onProgress(token + suffix.text, { previous }));
      previous = token + suffix.text;
    };
    const found = await this.tokenAt(log, startAt, closed);
    // Hand out the start token at once. A restart before the first batch would otherwise resolve `startAt`
    // again, and skip what has arrived meanwhile.
    if (found !== null) await save({ token: found });
    // A new input is handed out at once too. A rollback before the first batch would otherwise leave no mark.
    else if (isNewInput) await save({ token: resumePoint });
    return {
      source: { name: '', input, after: found ?? resumePoint, isOldest: startAt === 'oldest' },
      // `onProgress` may store its token without checking the stored one. A failed batch may already have
      // stored a later token, so the run must not call `save` after such a batch.
      isSaveConditional: false,
      handle: async ({ entries, last }) => {
        suffix.count(entries);
        const token = last.token + suffix.text;
        // Every attempt is the last, because a subscription does not retry its handler.
        const call = { name: '', seq: entries[0]?.seq, failed, isLast: true };
        await watched((signal) => handler(entries, { token, previous, signal }), call, options);
        previous = token;
        // The handler stores the token itself, so the run need not call `save` for this batch.
        return 'saved';
      },
      save,
    };
  }
}
