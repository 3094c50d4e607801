/**
 * Builds the problem (the error response) for each failure of an append, over HTTP or AMQP. Successes are
 * answered by receipt.ts.
 *
 * The problem of an append says in `stored` whether the entry is in the log:
 *
 * - `false`: the entry is in no log, and this attempt will never store it.
 * - `true`: the entry is in the master's log.
 * - `"unknown"`: the master cannot tell.
 *
 * After a write concern timeout, `committed` also says whether a majority of the voters holds the entry.
 * Until then, a later master may remove it.
 */
import { invalidRequest, PROBLEM_KINDS, type Problem, type ProblemKind } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import type { UnmetCondition } from '#master/core/append';
import { type Failure, isUnmetCondition, type MissingNode, type OutcomeOf, type Refusal } from '#master/core/append';
import { UNIT_STREAMS_MAX } from '#protocol/stream';
import type { MasterPort } from '../ports';
import { loneSurrogateProblem } from './lone-surrogates';

const REFUSALS: Readonly<Record<Refusal, ProblemKind>> = {
  'no-quorum': PROBLEM_KINDS.noQuorum,
  recovering: PROBLEM_KINDS.recovering,
  'another-log': PROBLEM_KINDS.anotherLog,
  standby: PROBLEM_KINDS.standby,
  overloaded: PROBLEM_KINDS.overloaded,
  'ids-pending': PROBLEM_KINDS.idsPending,
  'out-of-order': PROBLEM_KINDS.outOfOrder,
  'predecessor-lost': PROBLEM_KINDS.predecessorLost,
  'other-history': PROBLEM_KINDS.otherHistory,
  storage: PROBLEM_KINDS.storage,
  lost: PROBLEM_KINDS.lost,
  'shutting-down': PROBLEM_KINDS.shuttingDown,
  deposed: PROBLEM_KINDS.deposed,
};

/**
 * The `Retry-After` for a client whose wait was ended by a shutdown or a lost leadership. Another process may
 * be listening at this address by then.
 */
const UNRESOLVED_RETRY_AFTER_S = 1;

/** Returns whether the entry with this seq is known to be committed. */
export type IsCommitted = (seq: number) => boolean;

/** Returns a function that asks this master whether an entry is committed. */
export function committedAt(master: Pick<MasterPort, 'reader' | 'replication'>): IsCommitted {
  // Only committed entries are ever trimmed.
  return (seq) => seq < master.reader.position().first || (master.replication(seq)?.committed ?? false);
}

/** Adds `stored: false` to the problem of an append that is in no log and never will be. */
export function notStored(problem: Problem): Problem {
  return { ...problem, members: { ...problem.members, stored: false } };
}

/**
 * Returns the problem for a refused append. `stored` is false, unless an earlier attempt may have stored the
 * entry.
 */
export function refusedAppend(outcome: OutcomeOf<'refused'>): Problem {
  const problem = refusedProblem(outcome);
  if (outcome.stored === undefined) return notStored(problem);
  return { ...problem, members: { ...problem.members, ...MAYBE_STORED_BEFORE } };
}

/** Line numbers in the body of a bulk append, from 1. A single append has none. */
type Lines = readonly number[] | undefined;

/**
 * Returns the problem for a failed append.
 * @param lines the line number of each entry of a bulk append. The core numbers only the entries, so its
 * numbers are translated into lines of the body.
 */
export function problemOfOutcome(outcome: Failure, isCommitted: IsCommitted, lines?: Lines): Problem {
  if (isUnmetCondition(outcome)) return unmetConditionProblem(outcome, lines);
  const bodyLineOf = (entryNumber: number): number => lines?.[entryNumber - 1] ?? entryNumber;
  const bodyLines = lines && 'lines' in outcome ? outcome.lines.map(bodyLineOf) : undefined;
  switch (outcome.outcome) {
    case 'unsatisfiable':
      return unsatisfiable(outcome);
    case 'id-conflict':
      if (outcome.removed) return notStored(removedConflict(outcome, bodyLines));
      return notStored(bodyLines ? idsConflict(bodyLines) : idConflict(outcome));
    case 'id-reserved':
      return notStored(bodyLines ? idsConflict(bodyLines) : invalidRequest([{ path: 'id', message: ID_RESERVED }]));
    case 'ids-known':
      return idsKnown(bodyLines ?? outcome.lines, outcome.idsFrom);
    case 'too-large':
      return notStored(tooLargeForBroker(outcome.bytesMax, bodyLines));
    case 'lone-surrogate':
      return notStored(loneSurrogateProblem(outcome.found, lines ? bodyLineOf : null));
    case 'too-many-streams':
      return notStored(TOO_MANY_STREAMS);
    case 'refused':
      return refusedAppend(outcome);
    case 'unresolved':
      return unresolved(outcome, isCommitted(outcome.seq), lines?.length);
  }
}

const TOO_MANY_STREAMS: Problem = {
  kind: PROBLEM_KINDS.tooLarge,
  detail: `the lines name more than ${UNIT_STREAMS_MAX} different streams; split the request, or use atomic=false (in the client, writer().appendEach)`,
  members: { streamsMax: UNIT_STREAMS_MAX },
};

const ID_RESERVED = 'must not have the format reserved for generated ids; no master generated this one';

/** Returns the problem for a message that exceeds MAX_MESSAGE_BYTES. */
export function messageTooLarge(bytes: number, bytesMax: number): Problem {
  const detail = `the message has ${bytes} bytes in UTF-8; the limit is ${bytesMax}`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { bytes, bytesMax } };
}

function tooLargeForBroker(bytesMax: number, lines: Lines): Problem {
  const whichLines = lines?.length === 1 ? '1 line' : `each of ${lines?.length} lines`;
  const what = lines === undefined ? 'the entry' : whichLines;
  const detail = `${what} would make a message of more than ${bytesMax} bytes, the limit of the broker (max_message_size)`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { brokerBytesMax: bytesMax, ...(lines && { lines }) } };
}

function unsatisfiable({ w, nodes, stored }: OutcomeOf<'unsatisfiable'>): Problem {
  const detail = `w asks for ${w} nodes, and this log has ${nodes}`;
  return { kind: PROBLEM_KINDS.unsatisfiable, detail, members: { w, nodes, stored: stored ?? false } };
}

function idsKnown(lines: readonly number[], idsFrom: number | undefined): Problem {
  const known = lines.length === 1 ? '1 line was' : `${lines.length} lines were`;
  if (idsFrom === undefined) {
    const detail = `${known} appended before and the others were not; nothing was appended, send the others alone`;
    return notStored({ kind: PROBLEM_KINDS.idsKnown, detail, members: { lines } });
  }
  const detail = `${known} appended before, and the others may have been too: the ids of the entries before ${idsFrom} have expired (ID_RETENTION); this request added nothing`;
  return { kind: PROBLEM_KINDS.idsExpired, detail, members: { lines, idsFrom, ...MAYBE_STORED_BEFORE } };
}

/**
 * A retry can differ from its first attempt, for example if a newer release of the writer sends it. With a
 * new id, that request would take effect twice.
 */
const ID_ADVICE =
  'if this repeats an earlier request, that one is stored, so do not send it again; only if it is a different request, give it a new id';

function idsConflict(lines: readonly number[]): Problem {
  const conflict =
    lines.length === 1
      ? 'the id of 1 line belongs to another message'
      : `the ids of ${lines.length} lines belong to other messages`;
  return { kind: PROBLEM_KINDS.idConflict, detail: `${conflict}; ${ID_ADVICE}`, members: { lines } };
}

function idConflict({ seq }: OutcomeOf<'id-conflict'>): Problem {
  const detail = `entry ${seq} has this id and a different message, stream, type or position; ${ID_ADVICE}`;
  return { kind: PROBLEM_KINDS.idConflict, detail, members: { seq } };
}

/**
 * Returns the problem for an id that belongs to an erased or trimmed entry. `erased` is set if the append
 * looks like a retry, although the erased messages can no longer be compared. It holds the first and last seq
 * of the earlier attempt.
 */
function removedConflict({ seq, erased }: OutcomeOf<'id-conflict'>, lines: Lines): Problem {
  const detail = erased
    ? `entry ${seq} was appended with the same id, stream and type, and was erased since; a retry has nothing to add`
    : 'an id belongs to an entry that was erased or trimmed, so an earlier attempt may have been stored; this request added nothing';
  const members = { ...(lines ? { lines, ...erased } : { seq }), removed: true, ...(erased && { erased: true }) };
  return { kind: PROBLEM_KINDS.idConflict, detail, members };
}

/** Returns the problem for a refusal. It has no `stored`, so it also suits requests that append nothing. */
export function refusedProblem({ problem, detail, retryAfterS, quorum, missing }: OutcomeOf<'refused'>): Problem {
  // These two refusals have nothing to do with the quorum, and a retry would not help.
  if (problem === 'lost' || problem === 'other-history') return { kind: REFUSALS[problem], detail };
  return {
    kind: REFUSALS[problem],
    detail,
    // A leadership that has ended knows no quorum, and reports `required: 0` as a placeholder.
    members: quorum.required === 0 ? {} : { quorum, missing: missing.map(shownMissing) },
    headers: { 'Retry-After': String(retryAfterS) },
  };
}

function shownMissing({ id, status, lastSeenMs, left }: MissingNode): MissingNode {
  return { id, status, lastSeenMs, ...(left === true ? { left } : {}) };
}

const COMMITTED = 'committed: no later master removes it';
const NOT_COMMITTED = 'not committed: a later master may keep it or remove it';

/**
 * Returns the problem for an append whose wait ended before its write concern was met.
 * @param count the number of entries of a bulk append, or undefined for a single append
 */
function unresolved(outcome: OutcomeOf<'unresolved'>, committed: boolean, count: number | undefined): Problem {
  const { problem, first, seq, id, w, acks, stored } = outcome;
  const entry =
    count !== undefined
      ? { what: `entries ${first} to ${seq}`, ids: 'the same ids', members: { first, last: seq, count } }
      : { what: `entry ${seq}`, ids: `the id ${id}`, members: { seq, id } };
  const members = { ...entry.members, w, acks, stored };
  if (problem === 'write-concern-timeout') {
    const fate = committed ? COMMITTED : NOT_COMMITTED;
    const detail = `${acks.length} of ${w} nodes are known to hold ${entry.what} (${fate}). Replication continues; a retry with ${entry.ids} is safe.`;
    return { kind: PROBLEM_KINDS.writeConcernTimeout, detail, members: { ...members, committed } };
  }
  if (problem === 'trimmed') {
    const detail = `${entry.what}: trimmed while its client waited for ${w} nodes; ${acks.length} are known to have held it`;
    return { kind: PROBLEM_KINDS.trimmed, detail, members };
  }
  const why = problem === 'deposed' ? 'this master lost its leadership' : 'this master began to shut down';
  const detail = `${why} while ${entry.what} waited for ${w} nodes; retry with ${entry.ids}: it is appended at most once`;
  return { kind: REFUSALS[problem], detail, members, headers: { 'Retry-After': String(UNRESOLVED_RETRY_AFTER_S) } };
}

/**
 * Builds the problem for a single or bulk append whose condition, such as `expectedVersion`, was not met.
 * @param lines for an atomic bulk append, the line number of each entry in the body, from 1
 */
function unmetConditionProblem(unmet: UnmetCondition, lines: readonly number[] = []): Problem {
  const { kind, detail, members } = describe(unmet, lines);
  const storedFields = unmet.stored === 'unknown' ? MAYBE_STORED_BEFORE : { stored: false };
  return { kind, detail, members: { ...members, ...storedFields } };
}

const DECIDE_AGAIN = 'read the new entries, and decide again whether to append';

function describe(unmet: UnmetCondition, lines: readonly number[]): Problem {
  switch (unmet.outcome) {
    case 'wrong-expected-seq': {
      const { head } = unmet;
      const detail = `the head is ${head}, not the expectedSeq; ${DECIDE_AGAIN}`;
      return { kind: PROBLEM_KINDS.wrongExpectedSeq, detail, members: { head } };
    }
    case 'wrong-expected-version': {
      const { stream, version, seq } = unmet;
      // For a check, the core reports the line number. For an entry, it reports the number among the entries.
      const line = unmet.isCheck ? unmet.line : lines[unmet.line - 1];
      const where = line === undefined ? '' : ` before line ${line}`;
      const detail = `stream "${stream}" has version ${version}${where}, not the expectedVersion; ${DECIDE_AGAIN}`;
      return { kind: PROBLEM_KINDS.wrongExpectedVersion, detail, members: { stream, version, seq, line } };
    }
    case 'position-ahead': {
      const { commit } = unmet;
      const detail = `position is above ${commit}, the last committed seq; process only committed entries`;
      return { kind: PROBLEM_KINDS.positionAhead, detail, members: { commit } };
    }
  }
}
