/** Describes `GET /backup` for `GET /openapi.json`. */
import { z } from 'zod';
import type { Operations } from '#http/openapi/operation';
import { READ_HEADERS } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { BACKUP_MEDIA_TYPE, SIZE_HEADER } from '#storage/backup/format';
import { BACKUP_QUERY } from './route';

export const BACKUP_OPERATIONS: Operations = {
  'GET /backup': {
    summary: 'Download a backup',
    description:
      'Every committed record, with checksums, for `rlog restore`. An interrupted response lacks its trailer; a concurrent trim or erasure is reported in the trailer. `rlog verify FILE` detects both. Requires read access.',
    query: BACKUP_QUERY,
    responses: {
      200: {
        description: 'The backup.',
        content: { [BACKUP_MEDIA_TYPE]: z.string().meta({ format: 'binary' }) },
        headers: { ...READ_HEADERS, [SIZE_HEADER]: 'Approximate size in bytes.' },
      },
    },
    problems: [
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.otherHistory,
      PROBLEM_KINDS.trimmed,
      PROBLEM_KINDS.foreignLog,
      PROBLEM_KINDS.notReady,
      PROBLEM_KINDS.erasurePending,
      PROBLEM_KINDS.notMaster,
      PROBLEM_KINDS.noMaster,
      PROBLEM_KINDS.noQuorum,
      PROBLEM_KINDS.recovering,
      PROBLEM_KINDS.anotherLog,
      PROBLEM_KINDS.standby,
      PROBLEM_KINDS.overloaded,
      PROBLEM_KINDS.storage,
      PROBLEM_KINDS.lost,
      PROBLEM_KINDS.shuttingDown,
    ],
  },
};
