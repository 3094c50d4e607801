/**
 * Describes every route of a master, for `GET /openapi.json` and `GET /docs`. A test compares this table with
 * the router, and the responses that other tests receive are checked against it.
 */
import { z } from 'zod';
import { COMMON_OPERATIONS } from '#http/openapi/common-operations';
import { jsonResponse, type Operations } from '#http/openapi/operation';
import { READ_HEADERS, SEQ_PATH } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { READING_OPERATIONS } from '#http/reading/operations';
import { HOLDS_QUERY } from '#http/reading/query';
import { ERASE } from '#master/erasure/request';
import { ERASED, ERASURE_STATE } from '#master/erasure/schemas';
import { MASTER_HEALTH, MEMBER } from '#master/status/health-schema';
import { APPEND_OPERATION, BAD_BODY, REFUSALS } from '#node/append/operation';
import { REPLICATION_QUERY } from '#node/append/wait-query';
import { BACKUP_OPERATIONS } from '#node/backup/operations';
import { PEER_OPERATIONS } from '#node/peers/operations';
import { STATE_OPERATIONS } from '#node/state/operations';
import { ERASURE_QUERY } from '../erase-routes';
import { LEASE, RELEASE_QUERY } from '../lease-routes';
import { ADMIT, forceBody, TRANSFER } from '../member-routes';
import { TRIM } from '../trim-route';
import { WHAT_IF_QUERY } from '../what-if-route';
import { FORCE_PLANS, FORCED, HISTORY, REPLICATION, WHAT_IF } from './schemas';

const ID_PATH = z.strictObject({ id: z.string().describe('The name of the node.') });

const TRIMMED = z.strictObject({
  first: z.int().min(1),
  purged: z.literal(true).exactOptional().describe('With `purge`: every member has removed the bytes.'),
});

/** Returns the descriptions of all routes. `logName` appears in the schema of `POST /members/force`. */
export function masterOperations(logName: string): Operations {
  return {
    ...COMMON_OPERATIONS,
    ...READING_OPERATIONS,
    ...BACKUP_OPERATIONS,
    ...STATE_OPERATIONS,
    ...PEER_OPERATIONS,
    ...APPENDING,
    ...ERASING,
    ...LEASES,
    ...MEMBERS,
    ...forcing(logName),
  };
}

const APPENDING: Operations = {
  'POST /messages': APPEND_OPERATION,
  'GET /messages/:seq/replication': {
    summary: 'The nodes that hold an entry',
    description: 'With `w` or `timeoutMs` it waits, as an append does.',
    path: SEQ_PATH,
    query: REPLICATION_QUERY,
    responses: { 200: { ...jsonResponse('The nodes.', REPLICATION), headers: READ_HEADERS } },
    problems: [
      PROBLEM_KINDS.otherHistory,
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.trimmed,
      PROBLEM_KINDS.unsatisfiable,
      PROBLEM_KINDS.writeConcernTimeout,
      PROBLEM_KINDS.notYetVisible,
      PROBLEM_KINDS.notMaster,
      ...REFUSALS,
    ],
  },
  'GET /messages/:seq/history': {
    summary: 'The replication history of an entry',
    description: 'Kept for the newest HISTORY_ENTRIES that this master received since it was elected.',
    path: SEQ_PATH,
    query: HOLDS_QUERY,
    responses: { 200: { ...jsonResponse('The history.', HISTORY), headers: READ_HEADERS } },
    problems: [
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.trimmed,
      PROBLEM_KINDS.historyGone,
      PROBLEM_KINDS.notYetVisible,
      PROBLEM_KINDS.otherHistory,
      PROBLEM_KINDS.notMaster,
      ...REFUSALS,
    ],
  },
  'POST /log/trim': {
    summary: 'Trim the log',
    description:
      'Deletes the entries below `before` on all nodes; 1 deletes none. Their ids are retained for deduplication, subject to ID_RETENTION. Answered once the trim is committed, and with `purge` once every member has removed the bytes.',
    body: { 'application/json': TRIM },
    responses: { 200: jsonResponse('The first entry that is kept.', TRIMMED) },
    problems: [PROBLEM_KINDS.notTrimmable, PROBLEM_KINDS.notPurged, ...BAD_BODY, ...REFUSALS],
  },
  'GET /health': {
    summary: 'The state of the log, as this node sees it',
    responses: { 200: jsonResponse('Returned in every state.', MASTER_HEALTH) },
  },
};

const ERASURE_PROBLEMS = [
  PROBLEM_KINDS.erasureUnfinished,
  PROBLEM_KINDS.otherHistory,
  PROBLEM_KINDS.notMaster,
  ...REFUSALS,
];

const ERASING: Operations = {
  'POST /log/erase': {
    summary: 'Erase entries',
    description:
      'Blanks the messages and headers of the selected entries on all members. There is no undo; ids, types and stream names stay. Answered once every member has finished, or with `erasure-unfinished` after `timeoutMs` (50 s). Repeating the request is safe.',
    body: { 'application/json': ERASE },
    responses: { 200: jsonResponse('No member has the data. With `dryRun`: the count.', ERASED) },
    problems: [
      PROBLEM_KINDS.nothingSelected,
      PROBLEM_KINDS.notErasable,
      PROBLEM_KINDS.notReady,
      ...BAD_BODY,
      ...ERASURE_PROBLEMS,
    ],
  },
  'GET /log/erase': {
    summary: 'Wait for the erasures',
    description:
      'Answered once every member has finished all erasures, or with `erasure-unfinished` after `timeoutMs`.',
    query: ERASURE_QUERY,
    responses: { 200: jsonResponse('No member has erased data.', ERASURE_STATE) },
    problems: ERASURE_PROBLEMS,
  },
};

const LEASE_PATH = z.strictObject({ name: z.string().describe('The name of the consumer, which is a stream name.') });

const LEASES: Operations = {
  'PUT /leases/:name': {
    summary: 'Acquire or renew a lease',
    description:
      'A lease tells standby consumers that an instance lives. It lasts 3.5 s, is advisory, and is kept only in the memory of the master.',
    path: LEASE_PATH,
    body: { 'application/json': LEASE },
    responses: { 200: jsonResponse('Whether the holder has the lease.', z.strictObject({ granted: z.boolean() })) },
    problems: [PROBLEM_KINDS.notMaster, ...BAD_BODY, ...REFUSALS],
  },
  'DELETE /leases/:name': {
    summary: 'Release a lease',
    description: "Another holder's lease is not affected.",
    path: LEASE_PATH,
    query: RELEASE_QUERY,
    responses: { 200: jsonResponse('Whether the holder had the lease.', z.strictObject({ released: z.boolean() })) },
    problems: [PROBLEM_KINDS.notMaster, ...REFUSALS],
  },
};

const MEMBERS: Operations = {
  'GET /members': {
    summary: 'All members',
    responses: { 200: jsonResponse('The members.', z.array(MEMBER)) },
    problems: [PROBLEM_KINDS.notMaster],
  },
  'GET /members/what-if': {
    summary: 'Predict the effect of losing nodes',
    description: 'As if they were lost now, disks included. Computed from the voters and their positions.',
    query: WHAT_IF_QUERY,
    responses: { 200: jsonResponse('The predicted effect.', WHAT_IF) },
    problems: [PROBLEM_KINDS.notMaster, ...REFUSALS],
  },
  'GET /members/:id': {
    summary: 'One member',
    path: ID_PATH,
    responses: { 200: jsonResponse('The member.', MEMBER) },
    problems: [PROBLEM_KINDS.notFound, PROBLEM_KINDS.notMaster],
  },
  'DELETE /members/:id': {
    summary: 'Remove a member permanently',
    path: ID_PATH,
    responses: { 204: { description: 'The change is committed.' } },
    problems: [PROBLEM_KINDS.notFound, PROBLEM_KINDS.ownNode, PROBLEM_KINDS.superseded, ...REFUSALS],
  },
  'POST /members': {
    summary: 'Add a member, or re-add a removed one',
    body: { 'application/json': ADMIT },
    responses: {
      200: jsonResponse('It is a member already.', MEMBER),
      201: { ...jsonResponse('The change is committed.', MEMBER), headers: { Location: 'The path of the member.' } },
    },
    problems: [PROBLEM_KINDS.ownNode, PROBLEM_KINDS.superseded, ...BAD_BODY, ...REFUSALS],
  },
  'POST /members/transfer': {
    summary: 'Transfer the leadership',
    description:
      'To the node that the body names, or without a body to the most up-to-date one. Naming the master itself changes nothing.',
    body: { 'application/json': TRANSFER },
    responses: { 200: jsonResponse('The new master.', z.strictObject({ master: z.string(), url: z.string() })) },
    problems: [PROBLEM_KINDS.noSuccessor, ...BAD_BODY, ...REFUSALS],
  },
};

function forcing(logName: string): Operations {
  return {
    'GET /members/force': {
      summary: 'Preview a forced reconfiguration',
      description: 'Changes nothing.',
      responses: {
        200: jsonResponse('The log that it would continue from, and the entries that would be lost.', FORCE_PLANS),
      },
    },
    'POST /members/force': {
      summary: 'Force a new configuration after a permanent loss of quorum',
      description: 'The last resort: entries that only the lost nodes had are lost.',
      body: { 'application/json': forceBody(logName) },
      responses: {
        200: jsonResponse('With `dryRun`: the preview.', FORCE_PLANS),
        202: jsonResponse('The forced reconfiguration has started.', FORCED),
      },
      problems: [
        PROBLEM_KINDS.notYet,
        PROBLEM_KINDS.notRecovering,
        PROBLEM_KINDS.nothingToForce,
        PROBLEM_KINDS.ambiguous,
        PROBLEM_KINDS.logExists,
        PROBLEM_KINDS.planChanged,
        PROBLEM_KINDS.standby,
        PROBLEM_KINDS.overloaded,
        ...BAD_BODY,
      ],
    },
  };
}
