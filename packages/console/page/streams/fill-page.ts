/** Fills one page of the table of streams. A node's answers may be short or empty, so it asks until the page is full. */
import type { LogReader, StreamsCursor, StreamsPage } from '#console/model/log-reader';

const ROWS_MAX = 50;
/** A node scans for a second per request. */
const REQUESTS_MAX = 10;

export interface FilledPage extends StreamsPage {
  /** More requests follow. */
  readonly isSearching: boolean;
}

/** @param start undefined: at the newest commit */
export async function fillPage(
  reader: Pick<LogReader, 'streams'>,
  { prefix, start }: { readonly prefix: string | undefined; readonly start: StreamsCursor | undefined },
  report: (partial: FilledPage) => void,
): Promise<FilledPage> {
  let streams: StreamsPage['streams'] = [];
  let cursor = start;
  for (let requests = 1; ; requests += 1) {
    const { streams: more, next } = await reader.streams({ ...cursor, prefix, limit: ROWS_MAX - streams.length });
    streams = [...streams, ...more];
    const isSearching = next !== null && streams.length < ROWS_MAX && requests < REQUESTS_MAX;
    if (!isSearching) return { streams, next, isSearching };
    report({ streams, next, isSearching });
    cursor = next;
  }
}
