/** Shows one page of entries or search results, with buttons to follow, to page and to cancel a search. */
import { useMemo, useState } from 'preact/hooks';
import type { ClusterView, NodeView } from '#console/model/view';
import { count } from '../format';
import { useConsole } from '../state/console-state';
import { type Address, filterOf, go, linkTo, selectionOf } from './address';
import { repeats } from './navigate';
import { newerPage, type Scan, scan } from './reads/scan';
import { Refused } from './refused';
import { Table } from './table';
import { readerOf, useRead } from './use-read';

interface ListingProps {
  readonly view: ClusterView;
  readonly node: NodeView;
  readonly address: Address;
}

export function Listing({ view, node, address }: ListingProps) {
  const state = useConsole();
  const { stream, q: text } = address;
  const hasSearchText = text !== undefined;
  const selection = selectionOf(address);
  const filter = filterOf(selection);
  const selectionKey = JSON.stringify(selection);
  // A page is read backwards from this seq. Without `address.from`, it begins at the node's newest entry.
  const from = Math.min(address.from ?? node.applied, node.applied);
  const isFollowing = address.from === undefined && !hasSearchText;
  // Each new or repeated search gets a new array. The Cancel button remembers the current array, so a
  // cancellation applies to that search only.
  const search = useMemo(() => [selectionKey, text, address.from], [selectionKey, text, address.from, repeats.value]);
  const [cancelledSearch, setCancelledSearch] = useState<unknown>();
  const isCancelled = cancelledSearch === search;
  const { value: page, refusal } = useRead<Scan>({
    node,
    // `useRead` discards its result when the subject changes. The Pause button sets `address.from`, and must
    // keep the rows and the scroll position. So `address.from` is part of the subject only in a search.
    subject: hasSearchText ? search : [selectionKey],
    // A change of `start` restarts the read at once, and a change of `revision` repeats it at the next poll.
    // Both keep the old rows meanwhile. A search is not repeated when the log grows.
    start: address.from,
    revision: hasSearchText ? 0 : `${node.first} ${from}`,
    isCancelled,
    run: (reader, report) => scan(reader, { from, stream, text, filter }, report),
  });
  // The page may have been read before a trim, so rows outside the node's current range are hidden.
  const rows = page?.rows.filter(({ seq }) => seq >= node.first && seq <= node.applied) ?? [];
  // `older` is the seq at which the next older page starts, or 'none' or 'trimmed' if there is no such page.
  const older = page?.older;
  const top = rows[0]?.seq ?? from;
  const isSearching = hasSearchText && page?.progress !== 1 && !isCancelled && refusal === undefined;
  const hasStoppedEarly = page?.isUnfinished === true || (page?.progress === 1 && rows.length === 0);
  const followStatus = isFollowing ? 'Following the log' : 'Paused';
  const status = hasSearchText ? searchStatus(page) : followStatus;
  const showNewer = (): Promise<boolean> =>
    state.act(async (source) => {
      const reader = readerOf(source, node, new AbortController().signal);
      const next = await newerPage(reader, { from: Math.max(from, node.first - 1), stream, filter });
      // `next` is the highest seq of the newer page. If it is not above `from`, nothing newer was found, and
      // the page moves to the end of the log.
      go({ ...selection, from: next > from ? next : node.applied });
    });
  // `Table` builds each entry's link from this address, so opening an entry keeps the rows that are shown.
  const paused = isFollowing ? { ...address, from: top } : address;
  // The focus on a row pauses the listing. A click whose press and release met different rows would open
  // nothing, and a focused row that left the page would take the keyboard's position with it.
  const pause = (): void => {
    if (isFollowing) location.replace(linkTo(paused));
  };
  return (
    <div class="messages-listing">
      <div class="messages-bar">
        <button type="button" onClick={() => go({ ...selection, from: isFollowing ? top : undefined })}>
          {isFollowing ? 'Pause' : 'Follow'}
        </button>
        <p class="quiet" role="status">
          {isCancelled && 'Cancelled. '}
          {state.isOutdated ? 'Not updated without a connection' : status}
        </p>
        {isSearching && <progress aria-label="Search progress" value={page?.progress ?? 0} />}
        {!hasSearchText && (
          <button type="button" disabled={from >= node.applied} onClick={() => void showNewer()}>
            Newer
          </button>
        )}
        {isSearching || (isCancelled && page === undefined) ? (
          <button type="button" onClick={() => setCancelledSearch(isCancelled ? undefined : search)}>
            {isCancelled ? 'Search again' : 'Cancel'}
          </button>
        ) : (
          <button
            type="button"
            disabled={typeof older === 'string' || refusal !== undefined}
            onClick={() => typeof older === 'number' && go({ ...selection, q: text, from: older })}
          >
            {hasSearchText ? 'Search older' : 'Older'}
          </button>
        )}
      </div>
      <Refused refusal={refusal} />
      {rows.length > 0 && <Table view={view} rows={rows} address={paused} onFocus={pause} />}
      {rows.length === 0 && refusal === undefined && !isCancelled && (
        <p class="empty first">{emptyText(page, from < node.applied ? from : null)}</p>
      )}
      {hasStoppedEarly && typeof older === 'number' && (
        <p class="messages-note">Scanned back to seq {count(older + 1)}. Older entries may match too.</p>
      )}
      {older === 'trimmed' && refusal === undefined && (
        <p class="messages-note">Older entries were trimmed. The log starts at seq {count(node.first)}.</p>
      )}
    </div>
  );
}

/**
 * Returns the text for a page without rows, which claims nothing about entries that were not examined.
 * @param newest the seq at which the scan began, or null if that is the end of the log
 */
function emptyText(page: Scan | undefined, newest: number | null): string {
  if (page?.progress !== 1) return 'Reading…';
  if (typeof page.older === 'number') return 'No entries found so far.';
  return newest === null ? 'No entries found.' : `No entries found up to seq ${count(newest)}.`;
}

function searchStatus(page: Scan | undefined): string {
  if (page === undefined) return 'No entries searched yet';
  const { rows, scanned, older } = page;
  const reach = typeof older === 'number' ? `seq ${count(older + 1)}` : 'the oldest';
  return `${count(rows.length)} of ${count(scanned)} entries match, searched back to ${reach}`;
}
