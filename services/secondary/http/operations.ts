/**
 * Describes every route of a secondary, for `GET /openapi.json` and `GET /docs`. A test compares this table
 * with the router, and the responses that other tests receive are checked against it.
 */
import { z } from 'zod';
import { COMMON_OPERATIONS } from '#http/openapi/common-operations';
import { jsonResponse, type Operations } from '#http/openapi/operation';
import { WHOLE } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { READING_OPERATIONS } from '#http/reading/operations';
import { APPEND_OPERATION } from '#node/append/operation';
import { BACKUP_OPERATIONS } from '#node/backup/operations';
import { PEER_OPERATIONS } from '#node/peers/operations';
import { STATE_OPERATIONS } from '#node/state/operations';
import { type FaultSettings, faultChangeSchema } from '../faults/settings';
import { SECONDARY_HEALTH } from '../health-schema';
import { REDIRECTED_OPERATIONS } from './master-routes';

const RATE = z.number().min(0).max(1);

const FAULTS = z
  .strictObject({
    delayMs: WHOLE.describe('Delay before each batch is appended.'),
    failRate: RATE.describe('Probability of an internal error after the append.'),
    dropRate: RATE.describe('Probability that a batch is dropped.'),
    duplicateRate: RATE.describe('Probability that a batch is duplicated.'),
    reorderRate: RATE.describe('Probability that a batch is reordered.'),
    paused: z.boolean().describe('Stops consuming, but still sends heartbeats.'),
  })
  .meta({ id: 'Faults' }) satisfies z.ZodType<FaultSettings>;

export const SECONDARY_OPERATIONS: Operations = {
  ...COMMON_OPERATIONS,
  ...READING_OPERATIONS,
  ...BACKUP_OPERATIONS,
  ...STATE_OPERATIONS,
  ...PEER_OPERATIONS,
  ...REDIRECTED_OPERATIONS,
  'POST /messages': {
    ...APPEND_OPERATION,
    description: `Redirects to the master, which gives the other responses. ${APPEND_OPERATION.description}`,
    problems: [PROBLEM_KINDS.notMaster, PROBLEM_KINDS.noMaster, ...APPEND_OPERATION.problems],
  },
  'GET /health': {
    summary: 'The state of this node',
    responses: { 200: jsonResponse('Returned in every state.', SECONDARY_HEALTH) },
  },
  'GET /faults': {
    summary: 'The injected faults',
    responses: { 200: jsonResponse('All settings.', FAULTS) },
  },
  'PUT /faults': {
    summary: 'Inject faults',
    description: 'Updates only the fields in the body.',
    body: { 'application/json': faultChangeSchema },
    responses: { 200: jsonResponse('All settings.', FAULTS) },
    problems: [PROBLEM_KINDS.tooLarge, PROBLEM_KINDS.unsupportedMediaType, PROBLEM_KINDS.requestTimeout],
  },
};
