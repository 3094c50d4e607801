/**
 * Defines the schemas of the master's responses for the OpenAPI document. The master does not validate its
 * responses against these schemas.
 */
import { z } from 'zod';
import { ACKS, WHOLE } from '#http/openapi/schemas';
import type { WhatIf } from '#master/core/members/what-if';

export const REPLICATION = z.strictObject({
  seq: WHOLE,
  acks: ACKS,
  committed: z.boolean().describe('A majority of the voters holds it.'),
  w: WHOLE,
});

const SINCE_RECEIVED = WHOLE.nullable();

export const HISTORY = z
  .strictObject({
    seq: WHOLE,
    receivedAt: z.iso.datetime(),
    requestId: z.string().nullable().describe('X-Request-Id of the request that appended it.'),
    storedMs: SINCE_RECEIVED.describe("The master's sync of it ended, which can be after the publish and the acks."),
    publishedMs: SINCE_RECEIVED.describe('It was published to the broker.'),
    confirmedMs: SINCE_RECEIVED.describe('The broker confirmed it.'),
    acks: z.array(z.strictObject({ node: z.string(), ms: WHOLE })).describe('When each secondary held it.'),
    committedMs: SINCE_RECEIVED.describe('A majority of the voters, including the master, held it.'),
  })
  .describe('Durations are milliseconds since the entry was received; null: not yet.');

export const WHAT_IF = z.strictObject({
  canElect: z.boolean().describe('Enough voters are left, up or not, to elect a master, and a node that may lead.'),
  canCommit: z.boolean().describe('Enough of them are up to commit an entry, and so is that node.'),
  writable: z.boolean().describe('Appends would be accepted.'),
  atRisk: z
    .strictObject({ from: WHOLE, to: WHOLE, count: WHOLE })
    .nullable()
    .describe('The entries that may be lost, by seq; null: none.'),
  why: z.string(),
}) satisfies z.ZodType<WhatIf>;

const PLAN = z.strictObject({
  state: z.enum(['refused', 'listening', 'fetching', 'ready']),
  detail: z.string(),
  problem: z.string().optional(),
  plan: z.string().optional().describe('Opaque id of this plan, for `POST /members/force`.'),
  from: z.string().nullable().optional().describe('The node whose log would be used.'),
  lastSeq: WHOLE.optional().describe('The last entry of that log.'),
});

export const FORCE_PLANS = PLAN.extend({
  log: z.string(),
  new: PLAN.describe('The effect of bootstrapping a new log.'),
});

export const FORCED = z.strictObject({
  forced: z.literal(true),
  log: z.string(),
  from: z.string(),
  lastSeq: WHOLE,
  detail: z.string(),
});
