/**
 * Answers a bulk append for each outcome, as answer.ts does for a single one, with the first and
 * the last seq and with numbers of lines.
 */
import type { Context } from 'koa';
import { PROBLEM_KINDS, type Problem, sendProblem } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import { answerText } from '#http/text-answer';
import {
  committedAt,
  type IsCommitted,
  notStored,
  refusedAppend,
  tooLargeForBroker,
  unresolvedProblem,
  unsatisfiableAppend,
} from '#master/appends/answer';
import { unmetConditionProblem } from '#master/appends/unmet-condition';
import { type BulkOutcome, isUnmetCondition } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import { reignRunAt } from '#protocol/resume-token';
import { UNIT_STREAMS_MAX } from '#protocol/stream';

type OutcomeOf<Name extends BulkOutcome['outcome']> = Extract<BulkOutcome, { readonly outcome: Name }>;

/** @param lines of the entries in the body, from 1 */
export function sendBulkOutcome(
  ctx: Context,
  outcome: BulkOutcome,
  lines: readonly number[],
  master: Pick<MasterPort, 'reader' | 'replication'>,
): void {
  if (outcome.outcome === 'acknowledged') sendAcknowledged(ctx, outcome, master.reader);
  else if (outcome.outcome === 'trimmed') sendTrimmed(ctx, outcome);
  else sendProblem(ctx, problemOfOutcome(outcome, lines, committedAt(master)));
}

function sendAcknowledged(
  ctx: Context,
  { repeated, first, last, count, w, acks }: OutcomeOf<'acknowledged'>,
  { outline }: MasterPort['reader'],
): void {
  const position = ['Rlog-Position', `${last}:${reignRunAt(outline, last)?.epoch}`];
  answerText(ctx, {
    status: repeated ? 200 : 201,
    headers: ['Location', `/messages?from=${first}&limit=${count}`, ...position, 'Content-Type', 'application/json'],
    text: JSON.stringify({ first, last, count, w, acks }),
  });
}

function sendTrimmed(ctx: Context, { first, last, count, compared }: OutcomeOf<'trimmed'>): void {
  const text = JSON.stringify({ first, last, count, trimmed: true, compared });
  answerText(ctx, { status: 200, headers: ['Content-Type', 'application/json'], text });
}

function problemOfOutcome(
  outcome: Exclude<BulkOutcome, { readonly outcome: 'acknowledged' | 'trimmed' }>,
  lines: readonly number[],
  isCommitted: IsCommitted,
): Problem {
  if (isUnmetCondition(outcome)) return unmetConditionProblem(outcome, lines);
  switch (outcome.outcome) {
    case 'unsatisfiable':
      return unsatisfiableAppend(outcome);
    case 'too-large':
      return notStored(tooLarge(linesOf(outcome.lines, lines), outcome.bytesMax));
    case 'refused':
      return refusedAppend(outcome);
    case 'too-many-streams':
      return notStored(TOO_MANY_STREAMS);
    case 'ids-conflict':
      return notStored(conflict(linesOf(outcome.lines, lines)));
    case 'ids-known':
      return outcome.idsFrom === undefined
        ? notStored(known(linesOf(outcome.lines, lines)))
        : expired(linesOf(outcome.lines, lines), outcome.idsFrom);
    case 'unresolved':
      return unresolved(outcome, isCommitted(outcome.last));
  }
}

const TOO_MANY_STREAMS: Problem = {
  kind: PROBLEM_KINDS.tooLarge,
  detail: `the lines name more than ${UNIT_STREAMS_MAX} different streams; split the request, or use atomic=false`,
  members: { streamsMax: UNIT_STREAMS_MAX },
};

/** The lines of the body for entries with these numbers. */
function linesOf(entries: readonly number[], lines: readonly number[]): readonly number[] {
  return entries.map((entry) => lines[entry - 1] ?? entry);
}

function conflict(lines: readonly number[]): Problem {
  const detail = `the ids of ${lines.length} lines belong to other messages; to append new messages, give them new ids`;
  return { kind: PROBLEM_KINDS.idConflict, detail, members: { lines } };
}

function tooLarge(lines: readonly number[], bytesMax: number): Problem {
  const { members, ...problem } = tooLargeForBroker(`each of ${lines.length} lines`, bytesMax);
  return { ...problem, members: { ...members, lines } };
}

function known(lines: readonly number[]): Problem {
  const detail = `${lines.length} lines were appended before and the others were not; nothing was appended, send the others alone`;
  return { kind: PROBLEM_KINDS.idsKnown, detail, members: { lines } };
}

function expired(lines: readonly number[], idsFrom: number): Problem {
  const detail = `${lines.length} lines were appended before, and the others may have been too: the ids of the entries before ${idsFrom} have expired (ID_RETENTION); this request added nothing`;
  return { kind: PROBLEM_KINDS.idsExpired, detail, members: { lines, idsFrom, ...MAYBE_STORED_BEFORE } };
}

function unresolved({ first, last, count, ...outcome }: OutcomeOf<'unresolved'>, committed: boolean): Problem {
  const what = `entries ${first} to ${last}`;
  return unresolvedProblem(outcome, { what, ids: 'the same ids', members: { first, last, count }, committed });
}
