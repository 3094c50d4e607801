/** One message of each kind that nodes say to each other, but for batches of entries. */
import type { WireMessage } from '#protocol/wire/messages';

/** The epoch and the log that a sender follows. */
export const sender = { epoch: 3, reign: 'r', log: 'r1/r2' };
/** A node and its store. */
export const at = { node: 'a', store: 's' };
const end = { lastIndex: 4, lastEpoch: 2, lastReign: 'r2', lastLog: 'r1/r2', lastSeq: 2 };
const nothing = { lastIndex: 0, lastEpoch: 0, lastReign: '', lastLog: null, lastSeq: 0 };

/** All kinds are there: a test compares them with the schemas. */
export const PLAIN_MESSAGES: readonly WireMessage[] = [
  { type: 'ack', ...sender, ...at, session: '812.5', index: 5, applied: 4 },
  { type: 'heartbeat', ...sender, ...at, index: 5, applied: 4, httpUrl: '', checksum: 7, differsAt: 0 },
  { type: 'join', ...sender, log: null, ...at, ...nothing, storeKind: 'memory', httpUrl: 'http://a:1' },
  { type: 'join', ...sender, ...at, ...end, session: '812.5', ended: '96.25', storeKind: 'disk', httpUrl: '' },
  { type: 'leave', ...sender, node: 'a', session: '812.5' },
  { type: 'fetch', ...sender, node: 'a', from: 1, lastEpoch: 0, lastReign: '', limit: 10 },
  {
    type: 'fetch',
    ...sender,
    node: 'a',
    from: 5,
    lastEpoch: 2,
    lastReign: 'r2',
    limit: 1,
    expects: { store: 's', ...end },
    withChecksum: true,
  },
  { type: 'diverged', ...sender, endEpoch: 2, endReign: 'r2', endIndex: 7, lacks: { index: 8, epoch: 2, reign: 'r2' } },
  {
    type: 'announce',
    ...sender,
    node: 'a',
    headIndex: 5,
    head: 4,
    commit: 3,
    removed: ['b'],
    httpUrl: '',
    checksLog: true,
    answersReads: true,
    checksum: 1,
  },
  { type: 'prevote', ...sender, node: 'a', round: 7, end },
  { type: 'prevoted', ...sender, ...at, round: 7, granted: true },
  { type: 'claim', ...sender, ...at, ...end },
  { type: 'vote', ...sender, ...at, granted: true, claimed: 3, ...end, storeKind: 'disk', voters: [at] },
  { type: 'read', ...sender, ...at, id: 'r' },
  { type: 'readable', ...sender, id: 'r', index: 7, first: 3, lastInput: 1, obstacle: 'The disks are full.' },
  { type: 'abandon', ...sender, index: 7 },
  { type: 'renew', ...sender, ...at, session: '812.5' },
  { type: 'trimmed', ...sender, baseIndex: 3 },
  { type: 'copy', ...sender, baseIndex: 3, offset: 0 },
  { type: 'copied', ...sender, baseIndex: 3, offset: 0, size: 9, crc: 1, bytes: 'AAAA' },
];
