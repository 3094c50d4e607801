/** Answers a bulk append: its receipt has the first and the last seq, and its problems name lines. */
import type { Context } from 'koa';
import { sendProblem } from '#http/problem';
import { answerText } from '#http/text-answer';
import { committedAt, problemOfOutcome } from '#master/appends/answer';
import type { Outcome } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import { reignRunAt } from '#protocol/resume-token';

type Master = Pick<MasterPort, 'reader' | 'replication'>;

const JSON_TYPE = ['Content-Type', 'application/json'];

/** @param lines of the entries in the body, from 1 */
export function sendBulkOutcome(ctx: Context, outcome: Outcome, lines: readonly number[], master: Master): void {
  if (outcome.outcome !== 'acknowledged' && outcome.outcome !== 'trimmed')
    return sendProblem(ctx, problemOfOutcome(outcome, committedAt(master), lines));
  const { first, seq: last } = outcome;
  const count = lines.length;
  if (outcome.outcome === 'trimmed') {
    const text = JSON.stringify({ first, last, count, trimmed: true, compared: outcome.compared });
    return answerText(ctx, { status: 200, headers: JSON_TYPE, text });
  }
  const { repeated, w, acks } = outcome;
  const position = ['Rlog-Position', `${last}:${reignRunAt(master.reader.outline, last)?.epoch}`];
  answerText(ctx, {
    status: repeated ? 200 : 201,
    headers: ['Location', `/messages?from=${first}&limit=${count}`, ...position, ...JSON_TYPE],
    text: JSON.stringify({ first, last, count, w, acks }),
  });
}
