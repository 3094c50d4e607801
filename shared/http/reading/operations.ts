/** Describes the routes that read the log. */
import { z } from 'zod';
import type { Operations } from '../openapi/operation';
import { ENTRY, READ_HEADERS, SEQ_PATH } from '../openapi/schemas';
import { PROBLEM_KINDS } from '../problem-kinds';
import { LOG_QUERY, READING_QUERY } from './query';

const HEADERS = {
  ...READ_HEADERS,
  'Rlog-Stale': 'Why this node may lack committed entries: removed, differs, no-master, no-quorum or catching-up.',
};

export const READING_OPERATIONS: Operations = {
  'GET /messages': {
    summary: 'The entries of the log, in order',
    description:
      'Streamed, whatever the size of the log. `text/event-stream` sends the existing entries, and then every new entry as it becomes visible; the id of an event resumes it at any node.',
    query: READING_QUERY,
    headers: { 'Last-Event-ID': 'The id of the last event that was seen, or a seq: the stream resumes after it.' },
    answers: {
      200: {
        description: 'The entries.',
        content: { 'application/json': z.array(ENTRY), 'application/x-ndjson': ENTRY, 'text/event-stream': z.string() },
        headers: {
          ...HEADERS,
          'Rlog-Position': 'Resume token of the last entry. A body that ends before its seq is incomplete.',
          Link: 'The next page of the same history, if `limit` was reached.',
        },
      },
    },
    problems: [
      PROBLEM_KINDS.notMaster,
      PROBLEM_KINDS.noMaster,
      PROBLEM_KINDS.recovering,
      PROBLEM_KINDS.standby,
      PROBLEM_KINDS.anotherLog,
      PROBLEM_KINDS.noQuorum,
      PROBLEM_KINDS.deposed,
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.trimmed,
      PROBLEM_KINDS.notAcceptable,
      PROBLEM_KINDS.notYetVisible,
      PROBLEM_KINDS.otherHistory,
      PROBLEM_KINDS.staleNode,
      PROBLEM_KINDS.foreignLog,
      PROBLEM_KINDS.overloaded,
      PROBLEM_KINDS.shuttingDown,
      PROBLEM_KINDS.storage,
    ],
  },
  'GET /messages/:seq': {
    summary: 'One entry',
    path: SEQ_PATH,
    query: LOG_QUERY,
    headers: { 'If-None-Match': 'ETags that the client has cached.' },
    answers: {
      200: {
        description: 'The entry.',
        content: { 'application/json': ENTRY },
        headers: { ...HEADERS, ETag: 'The same at every node.' },
      },
      304: { description: 'Not modified.' },
    },
    problems: [PROBLEM_KINDS.notFound, PROBLEM_KINDS.trimmed, PROBLEM_KINDS.foreignLog, PROBLEM_KINDS.storage],
  },
};
