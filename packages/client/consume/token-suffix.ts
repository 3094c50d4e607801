/**
 * Keeps the history of a subscription's input in its tokens, and checks that history at a start.
 *
 * A token has the form `RESUME_TOKEN@DIGEST`, where the digest identifies the input (input.ts). After
 * `allowWiderInput`, the digests of the earlier inputs follow, each after a `_`. An application that is
 * rolled back to an earlier input thus finds its own digest in the token, and can continue. A subscription
 * that has always read the whole log has no suffix.
 *
 * A rollback adds a *mark* for the input that it leaves. The release that returns to that input must know
 * whether entries were skipped meanwhile. A token has no room for whole inputs, so the mark has a tally of
 * the entries that were handled, and that release compares it with the tally of its own entries in the log.
 * To a client of 0.10.0, a mark looks like one more digest.
 */
import type { Entry } from '../answers';
import { ConsumerError } from '../errors';
import { isToken, withoutInput } from '../read/tail';
import type { StreamLog } from '../streams/stream-log';
import { digestOf, FNV, type Input, inputJson, isWholeLog } from './input';
import { type RunOptions, warn } from './run-options';
import { passedEntries } from './skipped';
import { explained } from './steps';

/** The number of entries in a sequence, and a hash of their seqs. */
interface Tally {
  readonly count: number;
  readonly hash: number;
}

/** The tally of the entries that were handled since a rollback. */
interface Mark extends Tally {
  /** The digest of the input that the rollback has left. */
  readonly digest: string;
  /** The position at which the rollback began to skip. */
  readonly since: number;
}

/** The maximum numbers of digests and of marks in a token. The oldest are dropped. */
const DIGESTS_MAX = 4;
const MARKS_MAX = 3;
/** A mark's four fields are in base 36, and separated by `X`. */
const MARK = /^[0-9a-z]+(X[0-9a-z]+){3}$/;
const NO_ENTRIES: Tally = { count: 0, hash: FNV.offset };

export class TokenSuffix {
  private readonly resumePoint: string;
  private readonly position: number;
  private readonly own: string;
  /** The digests, from the newest input to the oldest. */
  private digests: readonly string[];
  /** The marks, from the oldest rollback to the newest. */
  private marks: readonly Mark[];

  /** @param after the token or seq after which the subscription starts */
  constructor(
    after: string,
    private readonly input: Input,
  ) {
    this.resumePoint = withoutInput(after);
    // A resume token begins with its seq.
    this.position = Number.parseInt(after, 10);
    this.own = digestOf(input);
    // A token without a suffix is not checked.
    const parts = after === this.resumePoint ? [this.own] : after.slice(this.resumePoint.length + 1).split('_');
    this.digests = parts.filter((part) => !MARK.test(part));
    // A client of 0.10.0 keeps a mark when it returns to the mark's input.
    this.marks = parts
      .filter((part) => MARK.test(part))
      .map(markOf)
      .filter(({ digest }) => !this.digests.includes(digest));
  }

  /** Whether `adopt` has to read the log before it can accept the token. */
  get needsSearch(): boolean {
    return !this.digests.includes(this.own) && this.marks.length > 0;
  }

  /** The text to append to a resume token, including the `@`. */
  get text(): string {
    const parts = [...this.digests, ...this.marks.map(textOf)];
    return isWholeLog(this.input) && parts.length === 1 ? '' : `@${parts.join('_')}`;
  }

  /** Adds a batch to the tallies. */
  count(entries: readonly Entry[]): void {
    this.marks = this.marks.map((mark) => ({ ...mark, ...entries.reduce<Tally>(withEntry, mark) }));
  }

  /**
   * Makes the subscription's input the current one. Returns true if the token had no trace of that input.
   * @throws ConsumerError if a rollback has skipped entries of the input, or if the token belongs to another
   * input and `allowWiderInput` is not set
   */
  async adopt(log: StreamLog, options: RunOptions, signal: AbortSignal): Promise<boolean> {
    const { own, position, digests } = this;
    const input = inputJson(this.input);
    const age = digests.indexOf(own);
    if (age >= 0) {
      if (age > 0)
        warn('', options, `skips the entries after ${position} that the input of its token has and ${input} has not`);
      const left = digests.slice(0, age).map((digest) => ({ ...NO_ENTRIES, digest, since: position }));
      this.marks = [...this.marks, ...left.toReversed()].slice(-MARKS_MAX);
      this.digests = digests.slice(age, age + DIGESTS_MAX);
      return false;
    }
    const ownMark = this.marks.find(({ digest }) => digest === own);
    const missing = `its token is of another stream, prefix or types, so entries of ${input} up to ${position} may be missing`;
    if (ownMark === undefined && !options.allowWiderInput) {
      const remedy =
        'rebuild without a token, or do without them: set { allowWiderInput: true }, or cut the stored token to the part before "@"';
      throw new ConsumerError('', 'other-input', `${missing}; ${remedy}`);
    }
    // A rollback by several releases has also marked the inputs before this one. A return undoes those too.
    const undone = this.marks.filter(({ since }, at) => since === ownMark?.since && at <= this.marks.indexOf(ownMark));
    const regained = ownMark === undefined ? [own] : undone.map(({ digest }) => digest).toReversed();
    this.digests = [...regained, ...digests].slice(0, DIGESTS_MAX);
    for (const mark of ownMark === undefined ? this.marks : [ownMark])
      await this.checkNothingSkipped(log, mark, signal);
    if (ownMark === undefined) warn('', options, `skips added input: ${missing}`);
    this.marks = this.marks.filter((mark) => !undone.includes(mark));
    return ownMark === undefined;
  }

  /**
   * Throws unless the handled entries since a mark account for this input's entries.
   *
   * The mark's own input needs the very same entries. An input that is new may differ from the handled one in
   * any way, so it is refused only if it has more entries, which proves that some were skipped.
   */
  private async checkNothingSkipped(log: StreamLog, mark: Mark, signal: AbortSignal): Promise<void> {
    const tally = await this.tallySince(log, mark, signal).catch((error: unknown) => {
      throw explained('', error);
    });
    const isOwn = mark.digest === this.own;
    const hasMore = tally !== null && tally.count > mark.count;
    const isAccountedFor =
      tally !== null && (tally.count === 0 || (tally.count === mark.count && tally.hash === mark.hash));
    if (!hasMore && (!isOwn || isAccountedFor)) return;
    const doubt = tally === null ? '; that part of the log was trimmed' : '';
    const cause = `an earlier release has run after seq ${mark.since}, and ${hasMore ? 'has' : 'may have'} skipped entries of ${inputJson(this.input)} up to ${this.position}${doubt}`;
    const remedy = `To handle them, rebuild without a token. To do without them, or once you have applied them yourself, stop all instances and replace the stored token with "${this.resumePoint}@${this.digests.join('_')}"`;
    throw new ConsumerError('', 'other-input', `${cause}. ${remedy}`);
  }

  /**
   * Returns the tally of this input's entries since the mark, or null if some may have been trimmed. The
   * count stops as soon as it exceeds the mark's.
   */
  private async tallySince(log: StreamLog, mark: Mark, signal: AbortSignal): Promise<Tally | null> {
    const { input, position, resumePoint } = this;
    const holds = isToken(resumePoint) ? resumePoint : undefined;
    let tally = NO_ENTRIES;
    for await (const entry of passedEntries(log, { input, after: mark.since, to: position, holds }, signal)) {
      if (entry === 'trimmed') return null;
      tally = withEntry(tally, entry);
      if (tally.count > mark.count) break;
    }
    return tally;
  }
}

function withEntry({ count, hash }: Tally, { seq }: Entry): Tally {
  return { count: count + 1, hash: Math.imul(hash ^ seq, FNV.prime) >>> 0 };
}

function textOf({ digest, since, count, hash }: Mark): string {
  return [digest, ...[since, count, hash].map((number) => number.toString(36))].join('X');
}

function markOf(text: string): Mark {
  const [digest = '', ...numbers] = text.split('X');
  const [since = 0, count = 0, hash = 0] = numbers.map((number) => Number.parseInt(number, 36));
  return { digest, since, count, hash };
}
