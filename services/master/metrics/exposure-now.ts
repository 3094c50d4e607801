/**
 * Computes a master's exposure: the entries that would be at risk if disks were lost now. The age of the
 * oldest uncommitted entry is taken from its stored timestamp, so the master need not track it.
 */
import { entryOf } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import { type Exposure, exposure } from '../core/members/exposure';
import type { MasterView } from '../core/view';

/**
 * Rejects with a `StorageError` if the oldest uncommitted entry cannot be read.
 * @param timestampNow returns the current time by the clock that stamps new entries
 */
export async function exposureNow(
  view: Pick<MasterView, 'firstVisible' | 'head' | 'commit' | 'voters' | 'outline'>,
  members: readonly { readonly acked: number | null }[],
  store: Pick<LogStore, 'read'>,
  timestampNow: () => number,
): Promise<Exposure> {
  const { head, commit, voters } = view;
  const oldestIndex = commit < head ? view.outline.indexOf(commit + 1) : null;
  const records =
    oldestIndex === null ? [] : await store.read(oldestIndex, { to: oldestIndex, maxBytes: 1, maxRecords: 1 });
  const appendedAt = records.map(({ bytes }) => Date.parse(entryOf(bytes).ts));
  const oldestMs = Math.max(0, ...appendedAt.map((at) => timestampNow() - at));
  return exposure({
    first: view.firstVisible,
    head,
    commit,
    acked: members.flatMap(({ acked }) => acked ?? []),
    voters: voters.length,
    oldestMs,
  });
}
