/** Defines the fields that `/health` and `/state` have in common, or that both roles report. */
import { z } from 'zod';
import { WHOLE } from '#http/openapi/schemas';

export const MASTER_STATUS = z.enum(['ok', 'degraded', 'read-only', 'recovering', 'standby']);

export const SECONDARY_STATUS = z.enum([
  'ok',
  'degraded',
  'full',
  'catching-up',
  'joining',
  'disconnected',
  'passive',
  'removed',
  'foreign',
  'differs',
]);

export const WIRE_COUNTERS = {
  dropped: WHOLE.describe('Messages to other nodes that were dropped. The protocol repeats them.'),
  malformed: WHOLE.describe('Messages that could not be read.'),
};

export const ERASURE_PROGRESS = {
  bytesLeft: WHOLE.exactOptional().describe('The bytes that are yet to be rewritten; omitted: not known.'),
  obstacle: z.string().exactOptional().describe('Why it cannot finish; omitted: nothing is known to be in the way.'),
};

export const STORE_HEALTH = {
  erasing: z.strictObject(ERASURE_PROGRESS).exactOptional().describe('Present while this node applies an erasure.'),
  losses: z.array(z.string()).exactOptional().describe('What corruption has taken from this node, as sentences.'),
  scrubbedAt: z
    .string()
    .exactOptional()
    .describe('When the last complete scrub ended, in ISO 8601; omitted: none has since the store was opened.'),
  scrubSource: z
    .enum(['disk', 'page-cache'])
    .exactOptional()
    .describe('`page-cache`: that scrub could not read past the page cache.'),
  filterIndex: z
    .strictObject({
      pendingEntries: WHOLE.describe('Entries that it does not cover yet. A filtered read scans them.'),
      bytes: WHOLE,
      obstacle: z.string().exactOptional().describe('Why it does not grow; omitted: nothing keeps it from growing.'),
    })
    .exactOptional()
    .describe('The index of prefixes, types and headers.'),
};

export const GRANTS_HEALTH = {
  grants: z
    .string()
    .nullable()
    .exactOptional()
    .describe(
      'Fingerprint of the grants that this node enforces, and of its other tokens; null: it has no GRANTS_FILE. It must be equal on all nodes.',
    ),
};
