/** Decides where a read or a tail begins, and refuses one that begins with a trimmed entry. */
import type { Page } from '#protocol/stream-lookup';
import { filterOf, ignoresTrim } from './filters/filter';
import type { Pin } from './history-check';
import { type EntryLookups, type LogReader, type ReaderPosition, windowOf } from './log-reader';
import { streamCandidates, streamPage, trimmed, trimmedTime } from './page';
import type { ReadingQuery } from './query';
import type { TailQuery } from './tail-connection';
import { startAtTime } from './time-start';

/** A read whose waits are over. */
export interface ReadRequest extends Pick<TailQuery, 'early'> {
  readonly asked: ReadingQuery;
  /** With what a linearizable read has to show. */
  readonly query: ReadingQuery;
  readonly isStillHeld: Pin;
  /** Counts from 1. */
  readonly attempt: number;
}

/**
 * The request with the `from` of its `fromTime`. A tail outlives failovers, which can replace uncommitted entries
 * by later ones. It therefore starts at the commit at the latest, and omits the early entries after that.
 * Rejects like a read.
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

/** The query with a `from` in place of its `fromVersion`. */
export function withStart(query: ReadingQuery, position: ReaderPosition, reader: LogReader): ReadingQuery {
  const { stream, fromVersion } = query;
  if (stream === null || fromVersion === null) return query;
  return { ...query, from: reader.streams.startOf(stream, fromVersion, windowOf(position, query)) };
}

/** The query, starting after the trimmed entries if it would omit them all. */
export function pastBookkeeping(query: ReadingQuery, position: ReaderPosition): ReadingQuery {
  const { from, order } = query;
  if (from === null || order === 'desc' || !ignoresTrim(from, filterOf(query), position)) return query;
  return { ...query, from: Math.max(from, position.first) };
}

/** Throws a `ProblemError` (410) if the read begins with a trimmed entry. @returns the page of a stream */
export function checkedStart({ asked, query }: ReadRequest, position: ReaderPosition, reader: LogReader): Page | null {
  const filter = filterOf(query);
  if (query.stream !== null) {
    const select = filter === null ? streamPage : streamCandidates;
    return select(query.stream, pastBookkeeping(query, position), windowOf(position, query), reader);
  }
  // An ascending read that waits for an entry, and has no `from`, wants that entry too.
  const { first } = position;
  const start = asked.from ?? (asked.minSeq === 0 || asked.order === 'desc' ? first : asked.minSeq);
  if (start >= first || ignoresTrim(start, filter, position)) return null;
  throw asked.fromTime === null ? trimmed(start, position) : trimmedTime(position);
}
