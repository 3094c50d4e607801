/** Describes the fields that the answers of `/log/erase` share with the problem `erasure-unfinished`. */
import { z } from 'zod';
import { WHOLE } from './schemas';

const NAMES = z.array(z.string()).readonly();

export const ERASURE_COUNT_FIELDS = {
  entries: WHOLE.describe('The selected entries that were not blank yet.'),
  trimmed: WHOLE.describe("Further such entries that are trimmed, but were still on the master's disk."),
  streams: WHOLE.describe('The streams of both.'),
  hasMoreStreams: z.literal(true).exactOptional().describe('There are more streams than could be counted.'),
  names: NAMES.describe('A few of the streams, chosen to differ.'),
  notices: WHOLE.describe('The streams that get a notice.'),
  upTo: WHOLE.describe('The last seq that was counted. No later entry is erased.'),
  later: WHOLE.describe('The matching entries after `upTo`, which are kept.'),
  warning: z.string().exactOptional().describe('Names the part of the selection that has matched nothing.'),
};

const UNFINISHED = z.strictObject({
  node: z.string(),
  isReachable: z.boolean(),
  bytesLeft: WHOLE.exactOptional().describe('What it has yet to rewrite.'),
  obstacle: z.string().exactOptional().describe('What it waits for.'),
});

export const ERASURE_STATE_FIELDS = {
  index: WHOLE.describe('The record index of the newest committed erasure; 0: there is none.'),
  unfinished: z.array(UNFINISHED).readonly().describe('The members that may still have erased data.'),
  copies: z
    .strictObject({
      standbys: NAMES.describe('The standby masters that are up.'),
      removed: NAMES.describe('The nodes that were removed.'),
      committedStream: z.string().nullable(),
      rejectedQueue: z.string().nullable(),
    })
    .describe("The copies that no erasure reaches, besides backups and the broker's files."),
};
