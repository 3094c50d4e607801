/**
 * Plans an erasure: it counts the selected entries, and works out the notices and the erase records. Planning
 * changes nothing, so a dry run ends here.
 *
 * Streams and prefixes go into a record as they are. Headers, lists and times become ranges of seqs where
 * they must, because a record may select only by what a blank keeps.
 */
import { setImmediate as yieldTurn } from 'node:timers/promises';
import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { TIME_EXAMPLE } from '#process/iso-time';
import type { EraseControl } from '#protocol/record';
import type { MasterPort } from '../ports';
import { type Dropped, droppedOf } from './dropped';
import { MatchFinder } from './matches';
import { rangeRecords } from './records';
import { notErasable } from './refusal';
import type { EraseRequest } from './request';
import type { ErasureCount } from './schemas';
import { COUNTED_STREAMS_MAX, RANGES_MAX, Tally } from './tally';

type Log = Pick<MasterPort, 'reader' | 'erasureFacts' | 'erasure'>;

/** A stream that is to get a notice, with the seq of its last selected entry. */
export type Noticed = readonly [stream: string, lastSeq: number];

export interface ErasurePlan {
  readonly count: ErasureCount;
  readonly noticed: readonly Noticed[];
  /** The list is empty if nothing is left to erase. */
  readonly records: readonly EraseControl[];
}

/** The number of streams that are looked up in one turn of the event loop. */
const LOOKUPS_PER_TURN = 256;

/**
 * Rejects with a `ProblemError` if the request cannot be carried out, or with a `StorageError`.
 * @param head the log's last seq, which must be committed
 * @param wasErased whether this master has erased the same selection by headers before
 */
export async function planErasure(
  request: EraseRequest,
  head: number,
  log: Log,
  signal: AbortSignal,
  wasErased = false,
): Promise<ErasurePlan> {
  const { reader, erasureFacts: facts } = log;
  const upTo = request.upTo ?? head;
  if (upTo > head) throw notErasable(`upTo is ${upTo}, but the log ends with ${head}: is the count of this log?`);
  const { first } = reader.position();
  const tally = new Tally(request, { first, upTo });
  const finder = new MatchFinder(reader, facts, signal, (entry) => tally.add(entry));
  await finder.find(request, head);
  const seqs = { dropped: finder.droppedSeq, upTo: Math.min(upTo, request.beforeSeq - 1) };
  const dropped = await droppedOf(request, seqs, { reader, earlier: facts.erasuresUpTo(log.erasure().index) });
  const unmatched = wasErased ? null : unmatchedOf(request, tally, dropped);
  // With `upTo`, a count has matched the headers. A former master may then have erased them for this request.
  const mayMatchNothing = request.hasBefore || (request.headers !== null && request.upTo !== null);
  if (unmatched !== null && !mayMatchNothing) throw neverMatched(unmatched, request, tally, seqs.dropped);
  const records = recordsOf(request, tally, dropped, first);
  // A year or a date without hyphens reads as such a seq, and would select everything.
  if (records.length > 0 && Number.isFinite(request.beforeSeq) && request.beforeSeq > head + 1)
    throw notErasable(
      `before is the seq ${request.beforeSeq}, but the log ends with ${head}. Write a time like ${TIME_EXAMPLE}`,
    );
  const noticed = request.notice === null ? [] : await noticedOf(request, tally, dropped, log);
  const { entries, trimmed, later, lastSeqs, hasMoreStreams, sample } = tally;
  return {
    count: {
      entries,
      trimmed,
      streams: lastSeqs.size,
      ...(hasMoreStreams && { hasMoreStreams }),
      names: sample.names,
      notices: noticed.length,
      upTo,
      later,
      ...(unmatched !== null && { warning: `no entry matches ${unmatched.what}` }),
    },
    noticed,
    records,
  };
}

/**
 * The part of a selection that has matched nothing. `isCertain` is false if a dropped entry may have matched.
 */
interface Unmatched {
  readonly what: string;
  readonly isCertain: boolean;
}

/** Every stream and prefix has to match by itself, so that a misspelt one does not pass beside the others. */
function unmatchedOf(request: EraseRequest, tally: Tally, dropped: Dropped): Unmatched | null {
  if (request.list !== null) return null;
  if (request.headers !== null) return tally.hasMatch ? null : { what: 'these headers', isCertain: false };
  const streams = [...tally.unmatched.streams].filter((stream) => !dropped.lastSeqs.has(stream));
  const what = [
    ...streams.map((stream) => `the stream "${stream}"`),
    ...[...tally.unmatched.prefixes].map((prefix) => `the prefix "${prefix}"`),
  ];
  return what.length === 0 ? null : { what: what.join(' or '), isCertain: streams.length > 0 };
}

function neverMatched(
  { what, isCertain }: Unmatched,
  { headers }: EraseRequest,
  tally: Tally,
  droppedSeq: number,
): ProblemError {
  const sentences = [`no entry matches ${what}, so nothing was erased`];
  if (tally.hasBookkeeping && !tally.hasMatch) sentences.push("A consumer's positions and fences cannot be erased");
  if (headers !== null)
    sentences.push(
      'Erased entries have no headers. If you are repeating an erasure, rlog doctor shows whether it has finished',
    );
  if (!isCertain && droppedSeq > 0)
    sentences.push(
      `The trimmed entries up to ${droppedSeq} cannot be searched. If they may match, erase with before ${droppedSeq + 1}`,
    );
  return new ProblemError({ kind: PROBLEM_KINDS.nothingSelected, detail: sentences.join('. ') });
}

async function noticedOf(request: EraseRequest, tally: Tally, dropped: Dropped, { reader }: Log): Promise<Noticed[]> {
  if (tally.hasMoreStreams)
    throw notErasable(`at most ${COUNTED_STREAMS_MAX} streams can get a notice at once: erase them in parts`);
  // A read model may know a stream of which only the name is left.
  const wholly = [...dropped.lastSeqs].filter(
    ([name]) => request.headers === null && tally.unmatched.streams.has(name),
  );
  const noticed: Noticed[] = [];
  for (const [at, [stream, lastSeq]] of [...tally.lastSeqs, ...wholly].entries()) {
    const { position } = await reader.lookUp(() => {
      const { first, head } = reader.position();
      return reader.streams.summary(stream, { first, end: head });
    });
    // A consumer's stream gets none, because a further version would fence the consumer.
    if (position === null) noticed.push([stream, lastSeq]);
    if (at % LOOKUPS_PER_TURN === 0) await yieldTurn();
  }
  return noticed;
}

function recordsOf(request: EraseRequest, tally: Tally, dropped: Dropped, first: number): EraseControl[] {
  const { streams, prefixes, headers, list } = request;
  const upTo = dropped.ranges.reduce((highest, [, to]) => Math.max(highest, to), tally.lastSeq);
  if (upTo === 0) return [];
  // If a clock was far off, an entry that is too young can precede an old one, and no single seq parts them.
  if (headers === null && list === null && upTo < tally.firstYoungSeq) {
    const names = { ...(streams.length > 0 && { streams }), ...(prefixes.length > 0 && { prefixes }) };
    return [{ control: 'erase', upTo, ...names, count: tally.entries }];
  }
  if (tally.ranges === null)
    throw notErasable(
      `the entries lie in more than ${RANGES_MAX} ranges of seqs: erase the older ones first, with before`,
    );
  return rangeRecords([...dropped.ranges, ...tally.ranges], first);
}
