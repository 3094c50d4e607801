/**
 * Shows one page of streams. The page does not follow the log, so that rows do not move under the pointer.
 */
import type { LogReader, StreamsCursor, StreamsPage } from '#console/model/log-reader';
import type { NodeView } from '#console/model/view';
import { count } from '../format';
import { linkTo } from '../messages/address';
import { navigate } from '../messages/navigate';
import { Refused } from '../messages/refused';
import { useRead } from '../messages/use-read';
import { hrefOf } from '../state/route';

interface StreamListProps {
  readonly node: NodeView;
  readonly prefix: string | undefined;
  /** The cursor at which the page starts, or undefined for the most recently written streams. */
  readonly start: StreamsCursor | undefined;
}

export function StreamList({ node, prefix, start }: StreamListProps) {
  const { value: page, refusal } = useRead<FilledPage>({
    node,
    subject: [prefix, start],
    revision: 0,
    run: (reader, report) => fillPage(reader, { prefix, start }, report),
  });
  const next = page?.isSearching === false ? page.next : null;
  const show = (cursor: StreamsCursor | undefined): void => navigate(hrefOf('streams', { prefix, ...cursor }));
  return (
    <>
      <div class="messages-bar">
        <button type="button" onClick={() => show(undefined)}>
          {start === undefined ? 'Refresh' : 'Newest'}
        </button>
        <p class="quiet" role="status">
          {refusal === undefined && statusOf(page, start !== undefined)}
        </p>
        {/* `disabled` would make the button lose the keyboard focus, so it uses `aria-disabled`. */}
        <button type="button" aria-disabled={next === null} onClick={() => next !== null && show(next)}>
          Older
        </button>
      </div>
      <Refused refusal={refusal} />
      {page !== undefined && page.streams.length > 0 && (
        <table class="names-table" aria-label="Streams, most recently written first">
          <thead>
            <tr>
              <th scope="col">Stream</th>
              <th scope="col">Version</th>
              <th scope="col">Last seq</th>
            </tr>
          </thead>
          <tbody>
            {page.streams.map(({ stream, version, seq, firstVersion, position }) => (
              <tr key={stream}>
                <th scope="row">
                  <a href={linkTo({ stream })}>{stream}</a>
                  {position !== null && <small>consumer</small>}
                  {firstVersion > 1 && <small>retained from version {count(firstVersion)}</small>}
                </th>
                <td>{count(version)}</td>
                <td>{count(seq)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

function statusOf(page: FilledPage | undefined, isOlderPage: boolean): string {
  if (page === undefined) return 'Reading…';
  const { streams, next, isSearching } = page;
  const found = streams.length === 1 ? '1 stream' : `${count(streams.length)} streams`;
  if (next !== null) return `${isSearching ? 'Searching… ' : ''}${found}, back to seq ${count(next.from + 1)}`;
  if (streams.length === 0) return isOlderPage ? 'No older streams' : 'No streams found';
  return isOlderPage ? `The oldest ${found}` : found;
}

const ROWS_MAX = 50;
/**
 * The most requests for one page. This also bounds the time, as a node scans for about a second per request.
 */
const REQUESTS_MAX = 10;

interface FilledPage extends StreamsPage {
  /** Whether this is a partial result, after which more requests follow. */
  readonly isSearching: boolean;
}

/**
 * Requests streams until the page is full, the listing ends, or the requests are used up, because a node's
 * answer may be short or empty. `report` is called with the partial results. Without `start`, the listing
 * begins at the newest commit.
 */
async function fillPage(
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
