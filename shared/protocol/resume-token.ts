/**
 * Encodes resume tokens, and decides how a reader with a token continues. A token is the id of a server-sent
 * event. With it a reader can continue at any node, and learns if entries that it has read were truncated.
 *
 *     7-2.5.60c249b35917a53d.1f0e…_9a3c…      seq, then epoch, commit (both in base 36), reign, log
 *
 * A token names the last entry that the reader has, by its seq and the reign that wrote it. A reign assigns
 * each seq once, and two logs that share a record are equal up to that record (Raft: log matching). The token
 * therefore identifies *everything* that the reader has. It also carries the log's identity, and the seq that
 * was known to be committed when the token was made. The entries up to that seq stay in this branch of the
 * log for ever.
 *
 * A node gives one of three answers: go on, wait, or *reset* to a seq N. After a reset, the reader drops its
 * entries from N on and reads them again. Below, P is the log that the reader has read, and L is the node's
 * log.
 *
 *     The node is blank.                                     wait
 *     The identities are foreign to each other.              reset to 1 (`other-log`), unless a restore
 *                                                            made L from P (`presenceOfForeign`)
 *     L has the entry, in whichever branch.                  go on: L and P are equal up to the entry
 *     L is of an earlier branch than P.                      wait: the node has yet to learn of the force
 *     L lacks the entry, but it is not known to be gone.     wait: the node may lag
 *     The entry is gone, but L may lack committed entries.   wait: L may be the log that gets truncated
 *     The entry is gone.                                     reset to N (`cut`)
 *
 * The entry is *gone* if another entry has its seq, or if a later epoch than the entry's begins in L before
 * that seq. Epochs only rise along a log, so in the second case L cannot get the entry unless L is truncated
 * first. A reader therefore need not wait until the new history is as long as the old one.
 *
 * If L is of a later branch, every entry that it lacks is gone. L holds the force's record, and therefore
 * also every record that the force kept. Epochs are not compared across branches, because a restored log
 * reuses them.
 *
 * N is chosen so that L and P are equal below it:
 *
 * 1. L holds records of the token's reign, up to seq q. P has them too, because a reign writes its records in
 *    one order, and P has a later entry of that reign. By log matching the logs are equal up to q, and they
 *    differ after it, so N = q + 1. This assumes nothing about commits or branches.
 * 2. L has no record of that reign, but is of the same branch. Committed records are the same everywhere.
 *    Once the node's commit reaches the token's commit, L has the reader's committed entries, so N = the
 *    token's commit + 1. Until then the reader waits, because the node may hold the tail of a lost election
 *    that has nothing in common with P.
 * 3. L has no record of that reign, and is of a later branch. A force can give up committed entries, so the
 *    token's commit proves nothing, and N = 1.
 *
 * In case 1 too, a node of the same branch waits until q or its own commit reaches the token's commit. N
 * would be right without the wait, but a node that is about to be truncated would tell the reader to drop
 * committed entries.
 *
 * An unnecessary wait costs time. A reset that comes too early, while both histories can still win, costs
 * another reset. In both cases the reader stays correct: it holds what a node's log says, or was told to drop
 * it.
 *
 * If entries that the reader lacks were trimmed, the reader is reset to the first retained entry (`trimmed`).
 * A reader that also needs a reset for `cut` or `other-log` gets that reset first, so that it knows what to
 * drop.
 *
 * With QUORUM_APPEND=false, two masters can lead at once, and committed records can change (invariant S6 of
 * packages/simulator/checks/README.md does not hold). The N of case 2 can then be too high.
 */
import { IDENTITY_LENGTH_MAX, type Identity, isForeign, isPrefixOf, logIdOf } from './identity';
import type { LogOutline } from './log/outline';

/** The content of a token. */
export interface ResumeToken {
  /** Seq of the last entry that the reader has; 0 when it has no entry of this log. */
  readonly seq: number;
  /** Epoch of that entry; 0 with seq 0. */
  readonly epoch: number;
  /** The reign that wrote the entry. It is '' with seq 0, or if the entry's epoch has no epoch record. */
  readonly reign: string;
  /** Seq up to which the log was known to be committed. */
  readonly commit: number;
  readonly log: Identity;
}

/** The position from which a reader wants to continue: a whole token, or only a seq. */
export type ResumePoint =
  { readonly kind: 'token'; readonly token: ResumeToken } | { readonly kind: 'seq'; readonly seq: number };

/** The position of a node in its log. */
export interface NodePosition {
  /** Identity of the log; null when the node is blank. */
  readonly log: Identity | null;
  /** First seq that is visible to readers; those below it were trimmed. */
  readonly first: number;
  /** Highest seq that is visible to readers. */
  readonly head: number;
  /** Highest seq that is known to be committed; not above `head`. */
  readonly commit: number;
  /** The highest seq of the master's log, or null if this node does not know it. */
  readonly logHead: number | null;
}

/** The part of a log's outline that the decision needs. */
export type LogShape = Pick<
  LogOutline,
  'lastEpoch' | 'indexOf' | 'seqAt' | 'epochAt' | 'reignAt' | 'endOfEpoch' | 'formerLogs' | 'formerEpochs'
>;

/**
 * Says whether a node's log has an entry that a client has named.
 *
 * - `held`: the entry is visible here, or was trimmed.
 * - `lost`: this log has continued without the entry.
 * - `pending`: the entry may still arrive, because this node lags or has yet to truncate its own tail.
 */
export type Presence = 'held' | 'lost' | 'pending';

/** The answer to a reader that wants to continue at a node. */
export type ResumeVerdict =
  | { readonly verdict: 'wait' }
  /** `from` is the next seq that the reader lacks. */
  | { readonly verdict: 'goOn'; readonly from: number }
  /**
   * The reader drops every entry from `from` on. It continues there, or at the first retained entry if that
   * is later.
   */
  | { readonly verdict: 'reset'; readonly reason: ResetReason; readonly from: number };

/**
 * The reason for a reset.
 *
 * - `cut`: entries that the reader has were truncated.
 * - `other-log`: the node holds a foreign log.
 * - `trimmed`: entries that the reader lacks are no longer retained.
 */
export type ResetReason = 'cut' | 'other-log' | 'trimmed';

/** Consecutive entries that one reign wrote. */
export interface ReignRun {
  readonly epoch: number;
  readonly reign: string;
  /** The seq of the last of these entries. */
  readonly last: number;
}

const WAIT: ResumeVerdict = { verdict: 'wait' };

/** Returns the part of a token after the seq, which is the same for every entry of a `ReignRun`. */
export function tokenRest({ epoch, reign, commit, log }: Omit<ResumeToken, 'seq'>): string {
  const path = log.split('/').map(escaped).join('_');
  return `-${epoch.toString(36)}.${commit.toString(36)}.${escaped(reign)}.${path}`;
}

/** Encodes a token as the id of a server-sent event. */
export function tokenText(token: ResumeToken): string {
  return `${token.seq}${tokenRest(token)}`;
}

const BARE_SEQ = /^[0-9]{1,15}$/;
const TOKEN =
  /^([0-9]{1,15})-([0-9a-z]{1,10})\.([0-9a-z]{1,10})\.((?:[0-9A-Za-z]|~[0-9a-f]{4})*)\.((?:[0-9A-Za-z_]|~[0-9a-f]{4})*)$/;

/** Parses a `Last-Event-ID`. Returns null if the text is neither a token nor a seq. */
export function parseResumePoint(text: string): ResumePoint | null {
  if (BARE_SEQ.test(text)) return { kind: 'seq', seq: Number(text) };
  const [, seq, epoch, commit, reign, path] = TOKEN.exec(text) ?? [];
  if (seq === undefined || epoch === undefined || commit === undefined || reign === undefined || path === undefined)
    return null;
  const log = path.split('_').map(unescaped).join('/');
  const numbers = { seq: Number(seq), epoch: Number.parseInt(epoch, 36), commit: Number.parseInt(commit, 36) };
  if (!Object.values(numbers).every(Number.isSafeInteger) || log.length > IDENTITY_LENGTH_MAX) return null;
  return { kind: 'token', token: { ...numbers, reign: unescaped(reign), log } };
}

/** Returns the run that contains the entry with this seq, or null if there is no such entry. */
export function reignRunAt(outline: LogShape, seq: number): ReignRun | null {
  const index = outline.indexOf(seq);
  if (index === null) return null;
  const epoch = outline.epochAt(index) ?? 0;
  return { epoch, reign: outline.reignAt(index), last: outline.seqAt(outline.endOfEpoch(epoch).index) };
}

/**
 * Returns the token of a reader that has everything up to `seq`, which may be 0. Returns null if the node is
 * blank or has no entry with this seq.
 */
export function tokenAt(seq: number, { log, commit }: NodePosition, outline: LogShape): ResumeToken | null {
  const run = seq === 0 ? { epoch: 0, reign: '' } : reignRunAt(outline, seq);
  return run === null || log === null ? null : { seq, epoch: run.epoch, reign: run.reign, commit, log };
}

/**
 * Decides how a reader with this token continues, by the rules at the head of this file. After `wait`, the
 * caller asks again whenever the node's log, or what the node knows of the log, has changed.
 */
export function judge(token: ResumeToken, here: NodePosition, outline: LogShape): ResumeVerdict {
  return afterTrims(judgeUntrimmed(token, here, outline), here);
}

/**
 * Decides whether this log has the entry that a token of a foreign log names. The entry is lost, unless a
 * restore has copied it from that log. A restore changes the epochs but keeps the reigns, and a reign assigns
 * each seq once, so seq and reign still identify the entry. Every seq beyond the restored end belongs to a
 * reign of this log, which no token of the former log can name.
 */
export function presenceOfForeign(
  { seq, reign, log = '' }: Pick<ResumeToken, 'seq'> & Partial<ResumeToken>,
  { head, logHead }: Pick<NodePosition, 'head' | 'logHead'>,
  outline: LogShape,
): Presence {
  if (!outline.formerLogs.includes(logIdOf(log))) return 'lost';
  // Every master has all restored entries, so an entry beyond the master's head will not arrive.
  if (seq > head) return logHead !== null && seq > logHead ? 'lost' : 'pending';
  return seq === 0 || reignRunAt(outline, seq)?.reign === reign ? 'held' : 'lost';
}

/**
 * Turns `goOn` into a reset if the reader's next entry was trimmed. A reset stays as it is, even if its
 * `from` is below the first retained entry.
 */
function afterTrims(verdict: ResumeVerdict, { first }: NodePosition): ResumeVerdict {
  if (verdict.verdict !== 'goOn' || verdict.from >= first) return verdict;
  return { verdict: 'reset', reason: 'trimmed', from: first };
}

/** Returns the verdict as if nothing had been trimmed. */
function judgeUntrimmed(token: ResumeToken, here: NodePosition, outline: LogShape): ResumeVerdict {
  const { log, head, commit } = here;
  if (log === null) return WAIT;
  const foreign = isForeign(token.log, log) ? presenceOfForeign(token, here, outline) : null;
  if (foreign === 'lost') return { verdict: 'reset', reason: 'other-log', from: 1 };
  if (foreign === 'pending') return WAIT;
  if (foreign === 'held' || isHeld(token, head, outline)) return { verdict: 'goOn', from: token.seq + 1 };
  const isSameBranch = log === token.log;
  if (!isSameBranch && isPrefixOf(log, token.log)) return WAIT;
  if (isSameBranch && !isGone(token, head, outline)) return WAIT;
  const reignEndSeq = lastOfReign(token, outline);
  // The log has records of the token's reign that are not visible yet, but will be in a moment.
  if (reignEndSeq !== null && reignEndSeq > head) return WAIT;
  if (isSameBranch && Math.max(reignEndSeq ?? 0, commit) < token.commit) return WAIT;
  const lastCommonSeq = reignEndSeq ?? (isSameBranch ? token.commit : 0);
  return { verdict: 'reset', reason: 'cut', from: Math.min(lastCommonSeq, token.seq - 1) + 1 };
}

/**
 * Decides how a reader that names only a seq continues. Its history cannot be checked, so it goes on unless
 * the log does not reach that seq or its next entry was trimmed.
 */
export function judgeSeq(seq: number, here: NodePosition): ResumeVerdict {
  const { head, logHead } = here;
  if (seq <= Math.max(head, logHead ?? 0)) return afterTrims({ verdict: 'goOn', from: seq + 1 }, here);
  return logHead === null ? WAIT : { verdict: 'reset', reason: 'cut', from: Math.max(head, logHead) + 1 };
}

function isHeld({ seq, epoch, reign }: ResumeToken, head: number, outline: LogShape): boolean {
  if (seq === 0) return true;
  const index = seq > head ? null : outline.indexOf(seq);
  return index !== null && outline.epochAt(index) === epoch && outline.reignAt(index) === reign;
}

/** Whether an entry that is not held can no longer arrive. */
function isGone({ seq, epoch }: ResumeToken, head: number, outline: LogShape): boolean {
  if (seq <= head) return true;
  return outline.lastEpoch > epoch && outline.seqAt(outline.endOfEpoch(epoch).index) < seq;
}

/**
 * Returns the seq at which the token's reign ends in this log, or null if the log has no record of that
 * reign.
 */
function lastOfReign({ epoch, reign }: ResumeToken, outline: LogShape): number | null {
  const end = outline.endOfEpoch(epoch);
  return end.index > 0 && end.epoch === epoch && outline.reignAt(end.index) === reign ? outline.seqAt(end.index) : null;
}

/**
 * Escapes every character except letters and digits as `~xxxx`. Reigns are hex, so they normally stay
 * unchanged.
 */
function escaped(text: string): string {
  return text.replace(/[^0-9A-Za-z]/g, (unit) => `~${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function unescaped(text: string): string {
  return text.replace(/~([0-9a-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}
