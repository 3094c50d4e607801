/** Reads for inspect.ts the intact entries that a scan of the log does not reach. */
import { nullIfMissing } from '#process/system-error';
import type { StorePlace } from './disk/files';
import { formerLogIn, placeOf, readNote, type SetAsideNote, setAsideAmong } from './disk/set-aside/folder';
import { readIntactEntries } from './disk/set-aside/frames';
import { lossOf } from './disk/set-aside/keeper';
import { type OwnLog, standingOf } from './disk/set-aside/standing';
import type { TakeEntries } from './log-walk';

const BLOCK_RECORDS = 2 ** 20;

export interface Unreached {
  /** What the scan has found. */
  readonly own: OwnLog;
  /** The scan has ended at damage, so the folder's own segments may have more. */
  readonly isDamaged: boolean;
  readonly takeEntries: TakeEntries | null;
}

/**
 * Hands over, once each, the entries behind the damage and those of set-aside folders that the log has
 * not caught up with. Resolves with the losses that these folders stand for.
 */
export async function inspectUnreached(
  place: StorePlace,
  { own, isDamaged, takeEntries }: Unreached,
): Promise<string[]> {
  /** Indexes by epoch and block, because a set has a limited size. */
  const given = new Map<string, Set<number>>();
  const isNew = ({ index, epoch }: { readonly index: number; readonly epoch: number }): boolean => {
    const key = `${epoch}.${Math.floor(index / BLOCK_RECORDS)}`;
    const indexes = given.get(key) ?? new Set();
    if (own.outline.epochAt(index) === epoch || indexes.has(index)) return false;
    given.set(key, indexes.add(index));
    return true;
  };
  if (isDamaged && takeEntries !== null) await readIntactEntries(place, isNew, takeEntries);
  const losses: string[] = [];
  const inspectFolder = async (folder: StorePlace, note: SetAsideNote | null): Promise<void> => {
    if (note === null && takeEntries === null) return;
    if (standingOf(note ?? (await formerLogIn(folder)), own) !== 'missing') return;
    if (note !== null) losses.push(...lossOf(note, folder.directory));
    if (takeEntries !== null) await readIntactEntries(folder, isNew, takeEntries);
  };
  const folders = setAsideAmong(await place.fileSystem.list(place.directory)).map((name) => placeOf(place, name));
  const noted = await Promise.all(folders.map(async (folder) => ({ folder, note: await readNote(folder) })));
  // In the order of the log. A running node may remove a folder meanwhile.
  for (const { folder, note } of noted.sort((a, b) => (a.note?.keptIndex ?? 0) - (b.note?.keptIndex ?? 0)))
    await inspectFolder(folder, note).catch(nullIfMissing);
  return losses;
}
