/** Decides where a read or a tail begins, and refuses one that begins with a trimmed entry. */
import type { Page } from '#protocol/stream-lookup';
import { filterOf, ignoresTrim } from './filters/filter';
import type { Pin } from './history-check';
import { type EntryLookups, type LogReader, type ReaderPosition, windowOf } from './log-reader';
import { streamCandidates, streamPage, trimmed, trimmedTime } from './page';
import type { ReadingQuery } from './query';
import type { TailQuery } from './tail-connection';
import { startAtTime } from './time-start';

/** A request to `GET /messages` that has finished waiting for `linearizable`, `minSeq` and `holds`. */
export interface ReadRequest extends Pick<TailQuery, 'early'> {
  /** The query as the client has sent it, except that `withTimeStart` sets its `from`. */
  readonly asked: ReadingQuery;
  /**
   * The query to run. For a linearizable read, it has `committed` set and `minSeq` raised to the confirmed
   * head.
   */
  readonly query: ReadingQuery;
  /**
   * Returns whether the log still has the entries that the request relies on. A trim does not count as a
   * change.
   */
  readonly isStillHeld: Pin;
  /** The number of this attempt, from 1. A read starts again if the log changes under it. */
  readonly attempt: number;
}

/**
 * Resolves the request's `fromTime` to a `from`. Rejects if a read of an entry fails.
 *
 * A tail outlives failovers, which can replace uncommitted entries by entries with later times. A tail
 * therefore searches only the committed entries. If they are all before `fromTime`, the tail starts after the
 * commit. The entries from there to the current head may be before `fromTime` too, so the field `early` tells
 * the tail to check their times.
 */
export async function withTimeStart(request: ReadRequest, isTail: boolean, reader: EntryLookups): Promise<ReadRequest> {
  const { asked, query, isStillHeld } = request;
  const { fromTime: ms } = query;
  if (ms === null) return request;
  const { from, isAtEnd, isIntact } = await startAtTime(reader, ms, { committed: isTail || query.committed });
  return {
    ...request,
    asked: { ...asked, from },
    query: { ...query, from },
    isStillHeld: () => isStillHeld() && isIntact(),
    early: isAtEnd ? { below: reader.position().head + 1, ms } : null,
  };
}

/** Resolves the query's `fromVersion`, if it has one, to a `from` (see `StreamLookup.startOf`). */
export function withVersionStart(query: ReadingQuery, position: ReaderPosition, reader: LogReader): ReadingQuery {
  const { stream, fromVersion } = query;
  if (stream === null || fromVersion === null) return query;
  return { ...query, from: reader.streams.startOf(stream, fromVersion, windowOf(position, query)) };
}

/**
 * Moves the start of an ascending query past the trimmed entries, if the query omits them anyway. That is the
 * case if it has `positions=false`, and they were all positions and fences of consumers.
 */
export function pastBookkeeping(query: ReadingQuery, position: ReaderPosition): ReadingQuery {
  const { from, order } = query;
  if (from === null || order === 'desc' || !ignoresTrim(from, filterOf(query), position)) return query;
  return { ...query, from: Math.max(from, position.first) };
}

/**
 * Throws a `ProblemError` (410) if the read would begin with a trimmed entry. Checking a stream requires
 * selecting its page, so that page is returned for reuse. Returns null if the query names no stream.
 */
export function checkedStart({ asked, query }: ReadRequest, position: ReaderPosition, reader: LogReader): Page | null {
  const filter = filterOf(query);
  if (query.stream !== null) {
    const select = filter === null ? streamPage : streamCandidates;
    return select(query.stream, pastBookkeeping(query, position), windowOf(position, query), reader);
  }
  // An ascending read with `minSeq` and without `from` expects the entry `minSeq`, so it fails if that entry
  // was trimmed. Only the client's own `minSeq` counts here, and not the raised value of a linearizable read.
  const { first } = position;
  const start = asked.from ?? (asked.minSeq === 0 || asked.order === 'desc' ? first : asked.minSeq);
  if (start >= first || ignoresTrim(start, filter, position)) return null;
  throw asked.fromTime === null ? trimmed(start, position) : trimmedTime(position);
}
