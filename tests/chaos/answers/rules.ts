/**
 * The rules that judge one call against the final log. Each returns what is wrong, or null.
 *
 * A failover may drop an entry that was acknowledged by less than a majority, and a failed command
 * may have stored only its first lines. An answer that denies either is not legal.
 */
import { isDeepStrictEqual } from 'node:util';
import { EXIT } from '#cli/io/outcome';
import type { Entry } from '#protocol/entry';
import { type Call, hasSucceeded, type Operation, type Placement } from './call';
import { CONSUMER_RULES, type Span } from './consumer-rules';
import { DEFAULT_RULES } from './default-rules';
import { FILTER_RULES } from './filter-rules';
import { type FinalLog, quote } from './final-log';
import { STREAM_RULES } from './stream-rules';
import { UPDATE_RULES } from './update-rules';

/** @param foreign the times at which a node had the folder of another log */
type Rule = (call: Call, log: FinalLog, foreign: readonly Span[]) => string | null;

/** The `retryMs` of the actors' clients. */
export const RETRY_MS = 20_000;
/** Every request of an actor is valid, so the client has to avoid or handle these. */
const NEEDLESS_STATUSES = [307, 400, 413, 500];
/** Their appends are judged by `exactly-once`, `quiet-position` and `update-once`. */
const SELF_WRITING: readonly Operation[] = ['consume', 'standby', 'quiet consume', 'update'];
const STACK_TRACE = /\n\s+at .+:\d+:\d+/;

const WRITE_RULES = {
  receipt({ placements = [] }, log) {
    return firstOf(placements, (placement) => misplaced(placement, log));
  },

  'false-loss'({ awaited, failure }, log) {
    if (awaited === undefined || failure?.problem?.type !== '/problems/other-history') return null;
    const entry = log.at(awaited.seq);
    const isKept = entry?.message === awaited.message && entry.epoch === awaited.epoch;
    return isKept ? `${quote(awaited.message)} was reported as lost and is at seq ${awaited.seq}` : null;
  },

  'stopped-at'({ operation, messages = [], storedLines }, log) {
    if (storedLines === undefined) return null;
    const { min, max } = storedLines;
    const stored = messages.filter((message) => log.has(message)).length;
    // Another import of the same file may have stored more.
    const isWrong = stored < min || (stored > max && operation !== 'rlog import');
    return isWrong ? `reported ${min} to ${max} stored lines, and the log has ${stored}` : null;
  },

  duplicate({ messages = [] }, log) {
    return firstOf(messages, (message) => {
      const seqs = log.all(message).map(({ seq }) => seq);
      return seqs.length > 1 ? `${quote(message)} is stored at seqs ${seqs.join(', ')}` : null;
    });
  },

  repeated(call) {
    const isWrong = call.repeats === 'committed' && hasSucceeded(call) && call.repeated !== true;
    return isWrong ? 'the receipt for an id that was already committed does not say "repeated"' : null;
  },

  stored({ operation, messages, failure }, log) {
    if (failure === undefined || failure.stored === null || SELF_WRITING.includes(operation)) return null;
    const { stored, problem } = failure;
    if (messages === undefined)
      return stored === 'unknown' ? `a call that stores nothing says stored: unknown (${failure.message})` : null;
    if (stored === false)
      return firstOf(messages, (message) =>
        log.has(message) ? `${quote(message)} is in the log after stored: false (${failure.message})` : null,
      );
    const { last, seq = last, committed = false } = problem ?? {};
    if (stored !== true || seq === undefined) return null;
    // `true` names the master's log, so it is binding only for a committed entry.
    return misplaced({ message: messages.at(-1) ?? '', seq, isCommitted: committed }, log);
  },

  'error-ids'({ messages, failure }, log) {
    if (messages === undefined || !failure?.stored) return null;
    const { ids, stored } = failure;
    if (ids.length !== messages.length) return `stored: ${stored} with ${ids.length} of ${messages.length} ids`;
    return firstOf(messages, (message, at) => {
      const [entry] = log.all(message);
      return entry && entry.id !== ids[at] ? `${quote(message)} has id ${entry.id}, the error says ${ids[at]}` : null;
    });
  },

  'known-lines'({ messages = [], failure }, log) {
    return firstOf(failure?.problem?.lines ?? [], (line) =>
      log.has(messages[line - 1] ?? '') ? null : `line ${line} was reported as known and is not in the log`,
    );
  },

  /** However the call ended, the log has the first lines of its input, in order. */
  'line-order'({ messages = [] }, log) {
    const seqs = messages.map((message) => log.all(message)[0]?.seq ?? Number.POSITIVE_INFINITY);
    return firstOf(seqs, (seq, at) => {
      const before = seqs[at - 1] ?? 0;
      if (seq >= before) return null;
      return `line ${at + 1} has seq ${seq}, line ${at} ${Number.isFinite(before) ? `has seq ${before}` : 'is missing'}`;
    });
  },
} satisfies Record<string, Rule>;

const READ_RULES = {
  'own-write'({ readBack }) {
    if (readBack === undefined || readBack.read === readBack.written) return null;
    return `the session wrote ${quote(readBack.written)} and read ${quote(readBack.read)}`;
  },

  /** An uncommitted read may end in entries that were lost, but cannot return to the log after one. */
  history({ copy }, log) {
    if (copy === undefined) return null;
    const isKept = (entry: Entry): boolean => isDeepStrictEqual(entry, log.at(entry.seq));
    const lost = copy.entries.find((entry) => !isKept(entry));
    if (lost === undefined) return null;
    const what = `seq ${lost.seq} was read as ${quote(lost.message)} and is ${quote(log.at(lost.seq)?.message)}`;
    if (copy.isCommitted) return what;
    return copy.entries.some((entry) => entry.seq > lost.seq && isKept(entry)) ? `two histories: ${what}` : null;
  },

  range({ copy }) {
    const start = copy?.entries[0]?.seq;
    if (copy === undefined || start === undefined) return null;
    const { entries, first, last } = copy;
    if (start < first.min || start > first.max) return `starts at seq ${start}, not in ${first.min}..${first.max}`;
    return firstOf(entries, ({ seq }, at) => {
      if (seq !== start + at) return `has seq ${seq} where ${start + at} is next`;
      return seq > (last.max ?? seq) ? `has seq ${seq}, beyond its limit` : null;
    });
  },

  complete(call) {
    if (call.copy === undefined || !hasSucceeded(call)) return null;
    const { entries, first, last } = call.copy;
    const end = entries.at(-1)?.seq ?? first.max - 1;
    return end < last.min ? `succeeded with ${entries.length} entries up to seq ${end}; ${last.min} was due` : null;
  },
} satisfies Record<string, Rule>;

const OUTCOME_RULES = {
  count(call) {
    const actual = (call.messages ?? call.copy?.entries)?.length;
    const isWrong = hasSucceeded(call) && call.count !== undefined && call.count !== actual;
    return isWrong ? `reported ${call.count} entries for ${actual}` : null;
  },

  'error-type'({ failure, exit }) {
    if (failure?.stored === null) return `not an RlogError: ${failure.message}`;
    return exit !== undefined && STACK_TRACE.test(exit.stderr) ? `crashed: ${exit.stderr}` : null;
  },

  retry({ failure, timeoutMs, from, until }) {
    if (failure === undefined || until === null) return null;
    if (NEEDLESS_STATUSES.includes(failure.problem?.status ?? 0)) return `a valid call failed: ${failure.message}`;
    // The client does not start a pause that would end after its budget, hence the half.
    const isEarly = failure.name === 'UnreachableError' && timeoutMs === undefined && until - from < RETRY_MS / 2;
    return isEarly ? `stopped retrying after ${Math.round(until - from)} ms: ${failure.message}` : null;
  },

  deadline({ isOverdue, timeoutMs, from, until }) {
    if (until === null) return 'still open long after the last fault';
    return isOverdue ? `took ${Math.round(until - from)} ms with timeoutMs: ${timeoutMs}` : null;
  },

  /** The actors run the commands that write with `--w majority`. */
  'exit-code'({ operation, exit, messages = [], count = 0, hasFile }, log) {
    if (exit === undefined) return null;
    const { code, stderr } = exit;
    const stored = messages.filter((message) => log.has(message)).length;
    if (hasFile === (code !== EXIT.done)) return `exit ${code} ${hasFile ? 'with' : 'without'} an output file`;
    if (code === EXIT.done)
      return stored < messages.length ? `exit 0 with ${stored} of ${messages.length} lines` : null;
    if (stderr.trim() === '') return `exit ${code} without a reason`;
    if (code === EXIT.unknown && messages.length > 0) return null;
    if (code !== EXIT.refused && code !== EXIT.unreachable) return `exit ${code}: ${stderr}`;
    const isDenied = operation === 'rlog append' && stored > count;
    return isDenied ? `exit ${code} after ${count} receipts, but ${stored} lines are stored` : null;
  },
} satisfies Record<string, Rule>;

export const RULES: Readonly<Record<string, Rule>> = {
  ...WRITE_RULES,
  ...READ_RULES,
  ...DEFAULT_RULES,
  ...STREAM_RULES,
  ...UPDATE_RULES,
  ...FILTER_RULES,
  ...CONSUMER_RULES,
  ...OUTCOME_RULES,
};

/** An uncommitted placement is binding too if the log has that seq from the same epoch. */
function misplaced({ message, seq, id, epoch, isCommitted }: Placement, log: FinalLog): string | null {
  const entry = log.at(seq);
  if (!isCommitted && (entry === undefined || entry.epoch !== epoch)) return null;
  if (entry?.message !== message)
    return `${quote(message)} was confirmed at seq ${seq}, which is ${quote(entry?.message)}`;
  if ((id ?? entry.id) === entry.id && (epoch ?? entry.epoch) === entry.epoch) return null;
  return `seq ${seq} was confirmed as ${id} of epoch ${epoch} and is ${entry.id} of epoch ${entry.epoch}`;
}

function firstOf<Item>(items: readonly Item[], faultOf: (item: Item, at: number) => string | null): string | null {
  return items.map(faultOf).find((fault) => fault !== null) ?? null;
}
