/**
 * Stores a consumer's position in the stream that has the consumer's name.
 *
 * Every write has an `expectedVersion`: the version of this instance's previous write. Any entry that another
 * instance appends to the stream therefore fences this instance, which can commit nothing more. An instance
 * recognises its own entries by a random prefix in their ids.
 */
import { randomName } from '../append/appender';
import type { BulkLine } from '../append/check-lines';
import { ConflictError, ConsumerError, isRefusal, RefusedError } from '../errors';
import { type Position, positionText } from '../position';
import { ATTEMPTS, backOff, type StreamLog } from '../streams/stream-log';
import type { CallOptions, OwnCallOptions } from '../transport/call';
import { FENCE_TYPE, type Input, inputJson } from './input';
import { warn } from './run-options';
import { inspect, readEntry, type StartOptions, type Stored, startOf } from './start';
import { explained, otherHistory, type Step } from './steps';

/** The prefix that the ids of all instances' position entries share. */
export const INSTANCE_ID_PREFIX = 'p_';
/** `acquire` appends an unconditional fence entry each time it has met this many conflicts. */
const CONFLICTS_BEFORE_FENCE = 3;

/** The position entry with which an instance has taken over. */
export interface Acquired {
  readonly seq: number;
  /**
   * The entry's resume token, or else its position as text. The instance's tails require a log that holds
   * this entry, so that they notice if the log was replaced, restored or forced.
   */
  readonly anchor: string;
  /**
   * The instance starts at the oldest retained entry, so a trim just before its first read is not an error.
   */
  readonly isOldest: boolean;
}

export class Checkpoint {
  /** The committed position; null until `acquire` has finished. */
  position: number | null = null;
  /** The version of the consumer's stream that the next write expects. */
  private version = 0;
  private writes = 0;
  /** The position in this instance's last write, which may not be committed; -1 before the first write. */
  private sentPosition = -1;
  private readonly prefix = `${INSTANCE_ID_PREFIX}${randomName()}_`;
  /**
   * The message of each position entry, which `acquire` sets. It declares the input, for later instances and
   * for the lag metric.
   */
  private message = '';
  /** The result of the last `inspect`; undefined before the first. */
  private inspected: Stored | undefined;

  constructor(
    private readonly log: StreamLog,
    private readonly name: string,
    private readonly input: Input,
    private readonly options: StartOptions,
  ) {}

  async inspect(signal: AbortSignal): Promise<Stored> {
    const { log, name, input, options } = this;
    this.inspected = await inspect({ log, name, input, options }, this.inspected, signal);
    return this.inspected;
  }

  /**
   * Takes over from earlier instances: it commits the position at which this instance starts, which fences
   * them.
   */
  async acquire(signal: AbortSignal): Promise<Acquired> {
    const { log, name, input, options } = this;
    const message = inputJson(input);
    for (let attempt = 1; ; attempt += 1) {
      const stored = await this.inspect(signal);
      const { info, token, narrower: narrowerInput, wider: widerInput } = stored;
      const { position, isOldest } = await startOf({ log, name, input, options }, stored, signal);
      this.version = info.version;
      this.message = stored.ownMessage;
      try {
        const own = await this.write([], position, signal, token);
        // A change of the input since the position was stored can skip entries. If the input was widened,
        // `narrowerInput` is the former input. If it was narrowed, `widerInput` is the former input.
        const widenedWarning = `skips the entries up to ${position} that its input ${message} has and ${narrowerInput} had not`;
        if (narrowerInput !== undefined) warn(name, options, widenedWarning);
        const narrowedWarning = `skips the entries after ${position} that its former input ${widerInput} has and ${message} has not`;
        if (widerInput !== undefined) warn(name, options, narrowedWarning);
        return { seq: own.seq, anchor: (await readEntry(log, own, signal)).token ?? positionText(own), isOldest };
      } catch (error) {
        // The master refuses a position beyond the end of the log. If the position is `from - 1`, the user's
        // option is the cause.
        if (isRefusal(error, 'position-ahead') && position + 1 === options.from) {
          // The advice names a seq. `startAt: 'now'` would not help a consumer that has a stored position,
          // because such a consumer ignores that option.
          const detail = `{ from: ${options.from} } is beyond the end of the log; to skip all that it has, lower it to ${Number(error.problem.commit) + 1}`;
          throw new RefusedError({ ...error.problem, detail });
        }
        if (!(error instanceof ConflictError) || attempt === ATTEMPTS) throw explained(name, error);
      }
      // A busy instance may commit between every read and write of this loop. An unconditional fence entry
      // stops that instance. The fence must not be the stream's first entry, because `inspect` would then
      // refuse the stream as an ordinary one, which has entries but no position.
      const needsFence = attempt % CONFLICTS_BEFORE_FENCE === 0 && info.position !== null;
      if (needsFence) await log.appendMany([{ stream: name, type: FENCE_TYPE, message }], this.durably(signal));
      else await backOff(attempt, signal);
    }
  }

  /**
   * Commits the output and the position after `step` in one atomic append. The append also requires that the
   * log still holds the step's token: after a force or a restore, the version may match although the step's
   * seq belongs to another entry.
   * @returns null on success, or the conflict for which the log has refused the append
   * @throws ConsumerError if this instance was fenced, or the log has another history
   */
  async commit(output: readonly BulkLine[], step: Step, signal: AbortSignal): Promise<ConflictError | null> {
    try {
      await this.write(output, step.seq, signal, step.token);
      return null;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw explained(this.name, error);
      return (await this.hasCommitted(step.seq, signal)) ? null : error;
    }
  }

  /**
   * Follows the consumer's stream, and rejects as soon as another instance writes to it. An idle instance
   * would otherwise not notice that it was fenced. Resolves when the signal aborts.
   */
  async watch({ seq, anchor }: Acquired, signal: AbortSignal): Promise<void> {
    const { log, name } = this;
    try {
      for await (const event of log.tail({ stream: name, after: seq, signal }, { anchor })) {
        if (event.type === 'entry' && !event.entry.id.startsWith(this.prefix)) throw this.fenced();
        // A trim is harmless here. If it has removed another instance's entry, the next commit still
        // conflicts.
        if (event.type === 'reset' && event.reason !== 'trimmed') throw otherHistory(name);
      }
    } catch (error) {
      throw explained(name, error);
    }
  }

  /**
   * Returns whether the consumer was rewound, as by `rlog consumer rewind`: the stored position is below the
   * position that this instance has committed. Rejects if the log has lost this instance's last write.
   */
  async isRewound(call: CallOptions): Promise<boolean> {
    const { log, name, version, position } = this;
    if (position === null) return false;
    const info = await log.streamInfo(name, { ...call, linearizable: true });
    if (info.version < version) throw otherHistory(name);
    return (info.position ?? 0) < position;
  }

  /**
   * Rejects if the stored position is beyond every position that this instance has sent, so that another
   * instance must have taken over.
   */
  async checkNotOvertaken(signal: AbortSignal): Promise<void> {
    const { position } = await this.log.streamInfo(this.name, { linearizable: true, signal });
    if (position !== null && position > this.sentPosition) throw this.fenced();
  }

  /**
   * Returns the options for this instance's appends. With `skipsPauses`, the timeout does not count the time
   * for which the application is paused, for example by a debugger or a blocked event loop.
   */
  private durably(signal: AbortSignal): OwnCallOptions & { readonly w: 'majority' } {
    return { w: 'majority', signal, timeoutMs: this.log.requestTimeoutMs, skipsPauses: true };
  }

  /**
   * Appends the output and a position entry atomically, and returns where the position entry was stored.
   * While the outcome is unknown, the appender retries with the same ids.
   * @param holds a resume token. If it is given, only a log that holds its entry accepts the append.
   */
  private async write(
    output: readonly BulkLine[],
    position: number,
    signal: AbortSignal,
    holds: string | undefined,
  ): Promise<Position> {
    this.writes += 1;
    this.sentPosition = position;
    const id = this.prefix + this.writes;
    const line = { id, stream: this.name, expectedVersion: this.version, position, message: this.message };
    const { last, epoch } = await this.log.appendMany([...output, line], this.durably(signal), holds);
    this.version += 1;
    this.position = position;
    return { seq: last, epoch, id };
  }

  /**
   * Returns whether this instance's write of `position` is committed in spite of a conflict, and throws if
   * the instance was fenced.
   *
   * The master also reports conflicts with uncommitted entries, and a failover may replace those entries with
   * an earlier attempt of this very batch. Only the committed entries show which write has won.
   */
  private async hasCommitted(position: number, signal: AbortSignal): Promise<boolean> {
    const { log, name } = this;
    const info = await log.streamInfo(name, { linearizable: true, signal });
    if (info.version === this.version) return false;
    if (info.version < this.version) throw otherHistory(name);
    const { entry } = await readEntry(log, { seq: info.seq }, signal);
    if (!entry?.id.startsWith(this.prefix) || info.position !== position) throw this.fenced();
    this.version = info.version;
    this.position = position;
    return true;
  }

  private fenced(): ConsumerError {
    return new ConsumerError(this.name, 'fenced', 'another instance with this name has taken over');
  }
}
