/**
 * Wrong answers to default reads, each with the nearest legal one. The entries up to seq 4 were acknowledged.
 */
import type { Entry } from '#protocol/entry';
import type { Call } from '#tests/chaos/answers/call';

const LINES: Partial<Entry>[] = [
  { stream: 'a-1', version: 1 },
  { stream: 'audit', version: 1, position: 1 },
  { stream: 'a-2', version: 1 },
  { stream: 'a-1', version: 2 },
  { stream: 'a-3', version: 1 },
  { stream: 'a-1', version: 3 },
];
export const DEFAULTS_LOG: readonly Entry[] = LINES.map((line, at) => {
  return { seq: at + 1, epoch: 2, id: `${at}`, ts: '', message: `m${at + 1}`, ...line };
});

/** A receipt of one node only, for another client. */
export const RECEIPT: Call = {
  actor: 'writer',
  operation: 'append',
  from: 0,
  until: 10,
  placements: [{ message: 'm4', seq: 4, epoch: 2, isCommitted: false }],
};

type Answer = Partial<Call>;
const entry = (seq: number) => DEFAULTS_LOG[seq - 1] as Entry;
/** The entry that a deposed master had at this seq. */
const discarded = (seq: number): Entry => ({ ...entry(seq), epoch: 1, message: 'discarded' });

/** The actor's own claims are the weakest possible, so that only the checker's bound can find a fault. */
export const read = (...entries: Entry[]): Answer => ({
  operation: 'default read',
  copy: { entries, isCommitted: false, first: { min: 3, max: 3 }, last: { min: 0 } },
});
const ofStream = (...entries: Entry[]): Answer => ({
  operation: 'default stream read',
  streamCopy: { stream: 'a-1', from: 1, minSeq: 0, entries },
});
const newest = (...seqs: number[]): Answer => ({
  operation: 'default filtered read',
  filteredCopy: {
    selection: { prefix: 'a', positions: false },
    order: 'desc',
    limit: 3,
    minSeq: 0,
    entries: seqs.map(entry),
  },
});
const got = (seq: number, found: Entry | null): Answer => ({
  operation: 'default get',
  lookup: { seq, entry: found, minSeq: 0 },
});
const stale = (seq: number, found: Entry | null): Answer => ({ ...got(seq, found), operation: 'stale get' });
const info = (version: number, seq: number): Answer => ({
  operation: 'default streamInfo',
  streamHead: { stream: 'a-1', version, seq, minSeq: 0 },
});
const listed = (...lasts: Entry[]): Answer => ({
  operation: 'default streams',
  streamList: {
    prefix: 'a-',
    minSeq: 0,
    streams: lasts.map(({ stream = '', version = 0, seq }) => ({ stream, version, seq })),
  },
});
const consumers = (...positions: [string, number][]): Answer => ({
  operation: 'default consumers',
  consumerList: { minSeq: 0, consumers: positions.map(([name, position]) => ({ name, position })) },
});

export const [e1, e3, e4, e5, e6] = [entry(1), entry(3), entry(4), entry(5), entry(6)];
const BOTH = listed(e4, e3);

export const PLANTED_FOR_DEFAULTS: [string, string, Answer, Answer][] = [
  ['complete', 'a missed acknowledged append', read(e3), read(e3, e4)],
  ['complete', 'an empty answer', read(), read(e3, e4, e5)],
  ['history', 'an entry that was later discarded', read(e3, e4, discarded(5)), read(e3, e4, e5)],
  ['stream-read', 'a stream that is read as empty', ofStream(), ofStream(e1, e4)],
  ['stream-read', 'a discarded entry of a stream', ofStream(e1, e4, discarded(6)), ofStream(e1, e4, e6)],
  ['filtered-read', 'a missed newest entry', newest(3, 1), newest(4, 3, 1)],
  ['filtered-read', 'a position among the events', newest(4, 3, 2), newest(5, 4, 3)],
  ['lookup', 'a wrong "not found"', got(4, null), got(5, null)],
  ['lookup', 'a discarded entry', got(5, discarded(5)), got(5, e5)],
  ['lookup', 'another entry', got(4, e3), got(4, e4)],
  ['lookup', 'a discarded entry with linearizable: false', stale(4, discarded(4)), stale(4, null)],
  ['stream-head', 'a stale version', info(1, 1), info(2, 4)],
  ['stream-head', 'version 0', info(0, 0), info(3, 6)],
  ['stream-head', 'a discarded version', info(3, 5), info(3, 6)],
  ['stream-list', 'a missing stream', listed(e4), BOTH],
  [
    'stream-list',
    'a missing stream that is not trimmed',
    { ...listed(e4), firstMax: 3 },
    { ...listed(e4), firstMax: 4 },
  ],
  ['stream-list', 'a stale version', listed(e3, e1), BOTH],
  ['stream-list', 'a discarded stream', listed({ ...e5, stream: 'a-lost' }, e4, e3), listed(e5, e4, e3)],
  ['stream-list', 'a stream that is listed twice', listed(e4, e3, e3), BOTH],
  ['stream-list', 'a mix of two commits', listed(e6, e3), listed(e6, e5, e3)],
  ['consumer-list', 'a missing consumer', consumers(), { ...consumers(), firstMax: 3 }],
  ['consumer-list', 'a discarded position', consumers(['audit', 2]), consumers(['audit', 1])],
  ['consumer-list', 'a discarded consumer', consumers(['audit', 1], ['lost', 1]), consumers(['audit', 1])],
];
