/** Describes the routes that read the log, for the OpenAPI documents of the master and the secondary. */
import { z } from 'zod';
import type { EveryField } from '#protocol/entry';
import type { StreamSummary } from '#protocol/stream-lookup';
import type { Operations } from '../openapi/operation';
import { ENTRY, READ_HEADERS, SEQ_PATH, WHOLE } from '../openapi/schemas';
import { PROBLEM_KINDS } from '../problem-kinds';
import type { ConsumerSummary } from './lists/consumers';
import {
  CONSUMERS_QUERY,
  LOG_QUERY,
  READING_QUERY,
  STREAM_PAGES_QUERY,
  STREAM_PATH,
  STREAM_QUERY,
  STREAMS_QUERY,
} from './query';

const HEADERS = {
  ...READ_HEADERS,
  'Rlog-Stale':
    'Why this node may lack committed entries: removed, differs, no-master, no-quorum, lagging or catching-up.',
};

const READ_PROBLEMS = [
  PROBLEM_KINDS.notMaster,
  PROBLEM_KINDS.noMaster,
  PROBLEM_KINDS.recovering,
  PROBLEM_KINDS.standby,
  PROBLEM_KINDS.anotherLog,
  PROBLEM_KINDS.noQuorum,
  PROBLEM_KINDS.deposed,
  PROBLEM_KINDS.notFound,
  PROBLEM_KINDS.notYetVisible,
  PROBLEM_KINDS.otherHistory,
  PROBLEM_KINDS.staleNode,
  PROBLEM_KINDS.foreignLog,
  PROBLEM_KINDS.overloaded,
  PROBLEM_KINDS.shuttingDown,
  PROBLEM_KINDS.storage,
  PROBLEM_KINDS.lost,
];

const STREAM = z
  .strictObject({
    stream: z.string(),
    version: WHOLE.describe('Version of its last entry; 0: never written.'),
    seq: WHOLE.describe('Seq of its last entry; 0: never written.'),
    firstVersion: z.int().min(1).describe('Version of its first retained entry; `version` + 1 if there is none.'),
    position: WHOLE.nullable().describe('The newest consumer position stored in it.'),
  } satisfies EveryField<StreamSummary>)
  .meta({ id: 'Stream', description: 'The state of a stream.' });

const STREAM_PAGE = z
  .strictObject({
    stream: z.string(),
    version: WHOLE.nullable().describe('Its version at the commit. Null: the stream was not read.'),
    token: z.string().nullable().describe('Resume token of its last entry at the commit.'),
    next: z.int().min(1).nullable().describe('The `fromVersion` to continue with at `GET /messages`. Null: complete.'),
    entries: z.array(ENTRY),
  })
  .meta({ id: 'StreamPage', description: 'The first entries of a stream, from the requested version on.' });

const CONSUMER_INPUT = z.strictObject({
  stream: z.string().optional(),
  prefix: z.string().optional().describe('With `prefixes`, the first of them.'),
  prefixes: z.array(z.string()).optional().describe('All its prefixes, if it has more than one.'),
  types: z.array(z.string()).optional(),
});

const CONSUMER = z
  .strictObject({
    name: z.string(),
    input: CONSUMER_INPUT.nullable().describe(
      'What it reads; without members, the whole log. Null: the entry that named it was trimmed.',
    ),
    former: z
      .array(CONSUMER_INPUT.extend({ position: WHOLE }))
      .optional()
      .describe('The inputs that it has left for a narrower one, as in a rollback, and its position at that time.'),
    position: WHOLE.describe('The last seq that it has processed.'),
    lag: WHOLE.describe('Committed entries of its input after the position.'),
    lagExact: z.boolean().describe('False: `lag` is an upper bound, or with `trimmed` an estimate.'),
    waitingMs: WHOLE.nullable().describe('Age of its oldest unhandled entry; 0: there is none. Null: not known.'),
    trimmed: z.boolean().describe('Entries after the position that may have been its input were trimmed.'),
    active: z.boolean().nullable().describe('An instance holds its lease. Null: only an established master knows.'),
  } satisfies EveryField<ConsumerSummary>)
  .meta({ id: 'Consumer', description: 'The state of a consumer.' });

export const READING_OPERATIONS: Operations = {
  'GET /messages': {
    summary: 'The entries of the log or of one stream, in order',
    description:
      'Streamed, whatever the size of the log. `text/event-stream` sends the existing entries, and then every new entry as it becomes visible; the id of an event resumes it at any node. With `prefix`, `type`, `header` or `positions=false` it also sends `progress` events.',
    query: READING_QUERY,
    headers: { 'Last-Event-ID': 'The id of the last event that was seen, or a seq: the stream resumes after it.' },
    responses: {
      200: {
        description: 'The entries.',
        content: { 'application/json': z.array(ENTRY), 'application/x-ndjson': ENTRY, 'text/event-stream': z.string() },
        headers: {
          ...HEADERS,
          'Rlog-Count': 'Number of entries in the answer. A body with fewer is incomplete.',
          'Rlog-Filters': 'Number of the values of `type`, `header` and a repeated `prefix` that have arrived, if any.',
          'Rlog-Role': 'master or secondary.',
          'Rlog-Position':
            'Resume token of the newest entry in the answer; with a filter, of the highest seq scanned; for a tail that does not resume, of the last committed entry before its start.',
          'Rlog-Version': 'With `stream`: its version at the head, or with `committed` at the commit.',
          'Rlog-Next': 'With a filter: the `from` that continues the read; 0 if it is complete.',
          Link: 'The next page of the same history, if `limit` was reached.',
        },
      },
    },
    problems: [...READ_PROBLEMS, PROBLEM_KINDS.trimmed, PROBLEM_KINDS.notAcceptable],
  },
  'GET /stream-pages': {
    summary: 'The entries of several streams, at one commit',
    description:
      'A stream that is long, slow, trimmed or damaged gets a short or empty page with a `next`. `GET /messages` sends the rest, or the problem.',
    query: STREAM_PAGES_QUERY,
    responses: {
      200: {
        description: 'A page for each `stream`, in their order.',
        content: { 'application/json': z.array(STREAM_PAGE) },
        headers: { ...HEADERS, 'Rlog-Role': 'master or secondary.', 'Rlog-Position': 'Resume token of the commit.' },
      },
    },
    problems: [...READ_PROBLEMS, PROBLEM_KINDS.trimmed],
  },
  'GET /streams': {
    summary: 'The streams, most recently written first',
    description:
      'All pages describe one commit, so each stream with a retained entry appears once. A page may be short or empty; the list is complete when there is no `Link`.',
    query: STREAMS_QUERY,
    responses: {
      200: {
        description: 'One page.',
        content: { 'application/json': z.array(STREAM) },
        headers: {
          ...HEADERS,
          'Rlog-Filters': 'Number of the values of a repeated `prefix` that have arrived.',
          'Rlog-Position': 'Resume token of the commit that the listing describes.',
          'Rlog-Next': 'The seq from which the scan continues backwards; 0 if it is complete.',
          Link: 'The next page, which any node serves.',
        },
      },
    },
    problems: [...READ_PROBLEMS, PROBLEM_KINDS.trimmed],
  },
  'GET /consumers': {
    summary: 'The consumers, with position and lag',
    description: 'Sorted by name. A consumer stays listed when its entries are trimmed.',
    query: CONSUMERS_QUERY,
    responses: {
      200: {
        description: 'The consumers.',
        content: { 'application/json': z.array(CONSUMER) },
        headers: {
          ...HEADERS,
          'Rlog-Incomplete':
            'Consumers may be missing. rebuilding: the node is searching the log for their names. too-many: it keeps 10,000.',
          'Rlog-Next': 'While rebuilding: the seq from which the search continues backwards.',
        },
      },
    },
    problems: READ_PROBLEMS,
  },
  'GET /streams/:name': {
    summary: 'The version and consumer position of a stream',
    path: STREAM_PATH,
    query: STREAM_QUERY,
    responses: {
      200: {
        description: 'The stream, even if never written.',
        content: { 'application/json': STREAM },
        headers: HEADERS,
      },
    },
    problems: READ_PROBLEMS,
  },
  'GET /messages/:seq': {
    summary: 'One entry',
    path: SEQ_PATH,
    query: LOG_QUERY,
    headers: { 'If-None-Match': 'ETags that the client has cached.' },
    responses: {
      200: {
        description: 'The entry.',
        content: { 'application/json': ENTRY },
        headers: { ...HEADERS, ETag: 'The same at every node.' },
      },
      304: { description: 'Not modified.' },
    },
    problems: [
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.trimmed,
      PROBLEM_KINDS.foreignLog,
      PROBLEM_KINDS.storage,
      PROBLEM_KINDS.lost,
    ],
  },
};
