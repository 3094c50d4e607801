/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Runs a handler over committed entries, for a projection that keeps its position in its own database.
 * It writes nothing to the log. Its tokens are resume tokens, followed by `@` and a digest of the input
 * unless that is the whole log. The digests of narrower inputs that it has replaced follow after `_`, so that
 * their release can still continue from its tokens.
 */
import type { Entry } from '../answers';
import { ConsumerError } from '../errors';
import { checked, checkFunctions, type Names } from '../options';
import { isToken, withoutInput } from '../read/tail';
import type { StreamLog } from '../streams/stream-log';
import type { CallOptions } from '../transport/call';
import { ConsumerRun, type Signals, type Sink } from './consumer-run';
import { watched } from './handler-watch';
import { digestOf, type Input, inputIn, inputJson, isWholeLog } from './input';
import { Job } from './job';
import { checkRunOptions, RUN, type RunOptions, warn } from './run-options';
import type { ConsumerStatus } from './status';
import { extentOf, type Step } from './steps';
import { tokenAtTime, trimmedAtTime } from './time-start';

export interface SubscribeOptions extends RunOptions {
  /** The token of the last batch that was stored, or a seq. Left out or null: as `startAt` says. */
  readonly after?: string | number | null | undefined;
  /**
   * Gets a token to store, about once a second while only entries pass that do not match. Without it,
   * retention may overtake the token of a rare match. It never runs at the same time as the handler.
   */
  readonly onProgress?: ((token: string, context: { readonly previous: string | null }) => unknown) | undefined;
}

/**
 * Gets one or more entries, and stores `token` in one transaction with their effects, provided that the
 * stored token is still `previous`: the one last given to the handler or `onProgress`, and at first `after`
 * or null. `signal` aborts when the subscription has failed.
 */
export type Subscriber<Read = Entry> = (
  entries: readonly Read[],
  context: { readonly token: string; readonly previous: string | null; readonly signal: AbortSignal },
) => unknown;

export type SubscribeArguments<Handle> = [handler: Handle] | [options: SubscribeOptions, handler: Handle];

const SUBSCRIBE: Names<SubscribeOptions> = { ...RUN, after: true, onProgress: true };

const DIGESTS_MAX = 4;

export class Subscription {
  /** Resolves after `stop`; rejects with the failure that ended the subscription. */
  readonly done: Promise<void>;
  private readonly input: Input;
  private readonly after: string;
  private readonly job: Job;

  /** @throws TypeError */
  constructor(
    log: StreamLog,
    private readonly options: SubscribeOptions,
    private readonly handler: Subscriber,
  ) {
    const { after = null, startAt, onProgress, signal } = checked('subscribe', options, SUBSCRIBE);
    checkFunctions({ handler, ...(onProgress !== undefined && { onProgress }) });
    checkRunOptions(options);
    this.after = String(after ?? 0);
    const point = withoutInput(this.after);
    if (!/^\d{1,15}$/.test(point) && !isToken(point))
      throw new TypeError(`after must be a token that a handler was given, or a seq, not "${this.after}"`);
    const input = inputIn(options);
    this.input = input;
    const work = (job: Job): Promise<void> =>
      new ConsumerRun(log, job, { ...options, name: '' }).perform((signals) => this.start(log, point, signals));
    this.job = new Job({ log, name: '', input, signal, work });
    this.job.token = isToken(point) ? point : undefined;
    if (after !== null || (startAt ?? 'oldest') === 'oldest') this.job.reach(Number.parseInt(point, 10));
    this.done = this.job.done;
  }

  /** What it is doing, for health probes. Reading it sends no request. */
  get status(): ConsumerStatus {
    return this.job.tracker.status;
  }

  /**
   * Resolves once all input that was committed before this call is handled. Rejects if the
   * subscription ends first.
   */
  caughtUp(options: CallOptions = {}): Promise<void> {
    return this.job.caughtUp(options);
  }

  /**
   * Lets the current batch finish, within `stopTimeoutMs`. Returns `done`, which a handler must not
   * await.
   */
  stop(): Promise<void> {
    return this.job.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** What ends each token. @throws ConsumerError if `after` is of an input that lacks entries of this one */
  private suffixAfter(point: string): string {
    const { input, options, after } = this;
    const own = digestOf(input);
    const digests = after === point ? [own] : after.slice(point.length + 1).split('_');
    const passed = `skips the entries after ${Number.parseInt(point, 10)} that the input of its token has and ${inputJson(input)} has not`;
    if (digests.indexOf(own) > 0) warn('', options, passed);
    if (!digests.includes(own)) {
      const missing = `its token is of another stream, prefix or types, so entries of ${inputJson(input)} up to ${Number.parseInt(point, 10)} may be missing`;
      const remedy =
        'rebuild without a token, or do without them: set { allowWiderInput: true }, or cut the stored token to the part before "@"';
      if (!options.allowWiderInput) throw new ConsumerError('', 'other-input', `${missing}; ${remedy}`);
      warn('', options, `skips added input: ${missing}`);
      digests.unshift(own);
    }
    return isWholeLog(input) ? '' : `@${digests.slice(digests.indexOf(own)).slice(0, DIGESTS_MAX).join('_')}`;
  }

  /** Null: the start does not depend on the moment of this call. */
  private async tokenAt(log: StreamLog, startAt: RunOptions['startAt'], signal: AbortSignal): Promise<string | null> {
    if (startAt === undefined || startAt === 'oldest') return null;
    if (startAt === 'now') return extentOf(log, signal).then(({ token, end }) => token ?? String(end));
    const token = await tokenAtTime(log, { input: this.input, time: startAt }, signal);
    if (token === null) throw trimmedAtTime('', startAt);
    return token;
  }

  private async start(log: StreamLog, point: string, { closed, failed, activity }: Signals): Promise<Sink> {
    const { input, handler, options } = this;
    const { after = null, onProgress } = options;
    const suffix = this.suffixAfter(point);
    const startAt = after === null ? options.startAt : undefined;
    let previous = after === null ? null : this.after;
    const save = async ({ token }: Pick<Step, 'token'>): Promise<void> => {
      if (onProgress === undefined) return;
      await activity.handling(async () => onProgress(token + suffix, { previous }));
      previous = token + suffix;
    };
    const found = await this.tokenAt(log, startAt, closed);
    // Otherwise a restart before the first batch would skip what has arrived meanwhile.
    if (found !== null) await save({ token: found });
    return {
      source: { name: '', input, after: found ?? point, isOldest: startAt === 'oldest' },
      isFenced: false,
      handle: async ({ entries, last }) => {
        const token = last.token + suffix;
        const call = { name: '', seq: entries[0]?.seq, failed, isLast: true };
        await watched((signal) => handler(entries, { token, previous, signal }), call, options);
        previous = token;
        return 'saved';
      },
      save,
    };
  }
}
