/**
 * Parses `Rlog-Order: producer=NAME, request=7, after=6`, by which a producer keeps overlapping requests in
 * order (core/admission/producers.ts). In this example, request 7 is appended only if request 6 was accepted.
 * Two further conditions are optional:
 *
 * - `failStop=true` makes the request *fail-stop*: once a line is not appended, no later line may be.
 * - `seq` and `epoch` name an entry that must still be in the log.
 */
import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import type { RequestFault } from '#http/problem';
import { booleanParameter, wholeNumber } from '#http/query';
import { requestFaults } from '#http/request-faults';
import type { RequestOrder } from '#master/core/append';

const NAME_RULE = 'must have 1 to 64 letters, digits, "_" or "-"';
const count = wholeNumber(1, 'must be a whole number of 1 or more');

const ORDER = z.strictObject({
  producer: z.string({ error: NAME_RULE }).regex(/^[\w-]{1,64}$/, NAME_RULE),
  request: count,
  after: count.optional(),
  failStop: booleanParameter.optional(),
  seq: count.optional(),
  epoch: count.optional(),
});

export interface ReadOrder {
  readonly order?: RequestOrder;
  readonly faults: readonly RequestFault[];
}

const NO_ORDER: ReadOrder = { faults: [] };

export function readOrderHeader({ headers }: IncomingMessage): ReadOrder {
  const text = headers['rlog-order'];
  if (typeof text !== 'string') return NO_ORDER;
  const read = ORDER.safeParse(membersOf(text));
  if (!read.success) return invalid(...requestFaults(read.error, ORDER));
  const { producer, request, after = 0, failStop, seq, epoch } = read.data;
  if (after >= request) return invalid({ path: 'after', message: 'must be below request' });
  const follows = seq !== undefined && epoch !== undefined ? { seq, epoch } : null;
  const isIncomplete = (seq === undefined) !== (epoch === undefined);
  if (isIncomplete) return invalid({ path: 'seq', message: 'must be given together with epoch' });
  return { order: { producer, request, after, isFailStop: failStop === true, follows }, faults: [] };
}

function membersOf(text: string): Record<string, string> {
  const members: Record<string, string> = {};
  for (const member of text.split(',')) {
    const end = member.includes('=') ? member.indexOf('=') : member.length;
    if (member.trim() !== '') members[member.slice(0, end).trim()] = member.slice(end + 1);
  }
  return members;
}

function invalid(...faults: readonly RequestFault[]): ReadOrder {
  return { faults: faults.map(({ path, message }) => ({ path: `Rlog-Order: ${path}`, message })) };
}
