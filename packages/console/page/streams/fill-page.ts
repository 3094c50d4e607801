/**
 * Reads one page of the table of streams. A node's answer may be short or empty, so a page can take several
 * requests.
 */
import type { LogReader, StreamsCursor, StreamsPage } from '#console/model/log-reader';

const ROWS_MAX = 50;
/**
 * The most requests for one page. This also bounds the time, as a node scans for about a second per request.
 */
const REQUESTS_MAX = 10;

export interface FilledPage extends StreamsPage {
  /** Whether this is a partial result, after which more requests follow. */
  readonly isSearching: boolean;
}

/**
 * Requests streams until the page is full, the listing ends, or the requests are used up. `report` is called
 * with the partial results. Without `start`, the listing begins at the newest commit.
 */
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
