/**
 * Chooses the chain of a backup set (files.ts) for a point-in-time restore.
 *
 * A chain *holds* a moment if it begins before it and reaches it. The newest such chain is used, unless a
 * later trim has taken entries from it that an older one still has. The choice is left to the operator in
 * these cases:
 *
 * - Chains of two *histories* hold the moment. A new history begins with a restore, or with a force that lost
 *   records. The same seq or time can then stand for two different states.
 * - A later chain records an erasure that the chain lacks, so the restore would bring erased entries back.
 */
import type { FileSystem } from '#storage/disk/io/file-system';
import type { LaterBackups } from '../dropped';
import { asBackupFault, BackupError, type BackupFile, firstTimeOf } from '../file';
import { RestoreRefused } from '../filling';
import type { Until } from '../restore-point';
import { type Chain, lacksErasureOf, lastFileOf, linkedFilesOf, patternOf, readChain, readSetFile } from './files';

const NAME_THE_FILES = 'Name the files to restore, or their chain with --chain';

/** A chain's first and last file, and their relation to the moment. */
interface Span {
  readonly chain: Chain;
  readonly full: BackupFile;
  readonly last: BackupFile;
  /** The chains of one history have the same number. The newest history has 0. */
  readonly history: number;
  readonly beginsBefore: boolean;
  readonly reaches: boolean;
  /** The number of entries that the log may have had at the moment, and that the chain has lost to a trim. */
  readonly missing: number;
}

export interface Choice {
  readonly chain: Chain;
  readonly later: LaterBackups;
}

/**
 * Returns the chain to restore up to `until`, and the backups that continue it.
 * @param chains the chains of the set, oldest first
 * @throws RestoreRefused, BackupError, or a system error
 */
export async function chooseChain(fileSystem: FileSystem, chains: readonly Chain[], until: Until): Promise<Choice> {
  const spans = await spansOf(fileSystem, chains, until);
  const holders = spans.filter(holds);
  const [newest] = holders;
  if (newest === undefined) {
    const ranges = spans.map(describe).join('; ');
    throw new RestoreRefused(`no chain holds the log at --until: ${ranges}. ${NAME_THE_FILES}`);
  }
  const rival = holders.find(({ history }) => history !== newest.history);
  if (rival !== undefined)
    throw new RestoreRefused(
      `two logs have the moment of --until: ${describe(rival)}, and ${describe(newest)}. ${NAME_THE_FILES}`,
    );
  const laterThan = (span: Span): readonly Span[] => spans.slice(0, spans.indexOf(span));
  const erasureAfter = (span: Span): Span | undefined =>
    laterThan(span).findLast(({ last }) => lacksErasureOf(span.last.header, last.header));
  const [chosen] = holders.filter((span) => erasureAfter(span) === undefined).sort((a, b) => a.missing - b.missing);
  if (chosen === undefined) {
    const erased = patternOf((erasureAfter(newest) as Span).chain);
    throw new RestoreRefused(
      `${patternOf(newest.chain)} holds the log at --until, but lacks the erasure that ${erased} records, and would bring erased entries back. ${NAME_THE_FILES}, and erase them again`,
    );
  }
  return { chain: chosen.chain, later: await backupsAfter(fileSystem, chosen, laterThan(chosen)) };
}

function holds({ beginsBefore, reaches }: Span): boolean {
  return beginsBefore && reaches;
}

function describe({ chain, full, last }: Span): string {
  const { log, madeAt } = last.header;
  return `${patternOf(chain)} has the log ${log} from entry ${full.header.after.seq + 1} to ${last.end.seq}, until ${madeAt}`;
}

/** Returns the spans of the chains, newest first. It leaves out a damaged chain that cannot matter. */
async function spansOf(fileSystem: FileSystem, chains: readonly Chain[], until: Until): Promise<readonly Span[]> {
  const spans: Span[] = [];
  for (const chain of chains.toReversed()) {
    const span = await spanOf(fileSystem, chain, until, spans.at(-1)).catch(asBackupFault);
    if (!(span instanceof BackupError)) spans.push(span);
    else if (!spans.some((later) => later.chain.log === chain.log && holds(later) && later.missing === 0))
      throw new RestoreRefused(`${span.message}, so the chain for --until is in doubt. ${NAME_THE_FILES}`);
  }
  return spans;
}

/** @param next the span of the next chain, or undefined for the newest chain */
async function spanOf(fileSystem: FileSystem, chain: Chain, until: Until, next: Span | undefined): Promise<Span> {
  // A hole matters only in the chosen chain. `linkedFilesOf` reports a missing full backup.
  const [first = lastFileOf(chain)] = chain.files[0]?.after === null ? chain.files : linkedFilesOf(chain);
  const full = await readSetFile(fileSystem, chain, first);
  const last = await readSetFile(fileSystem, chain, lastFileOf(chain));
  const continues = next === undefined || next.full.header.log === last.header.log;
  const span = { chain, full, last, history: (next?.history ?? 0) + (continues ? 0 : 1) };
  const trimmed = full.header.after.seq;
  if ('seq' in until) {
    const missing = until.seq > full.end.seq ? 0 : trimmed;
    return { ...span, beginsBefore: until.seq > trimmed, reaches: until.seq <= last.end.seq, missing };
  }
  const isBy = (time: string | null): boolean => time !== null && Date.parse(time) <= until.time.getTime();
  const missing = isBy(full.header.madeAt) ? 0 : trimmed;
  const beginsBefore = missing === 0 || isBy(await firstTimeOf(fileSystem, full));
  return { ...span, beginsBefore, missing, reaches: reachesTime(last, until.time, next) };
}

/**
 * Whether the chain that ends with `last` reaches this time. A run writes no file while nothing is new, so a
 * chain can reach beyond the time of its last file.
 */
function reachesTime({ header, end }: BackupFile, time: Date, next: Span | undefined): boolean {
  if (next === undefined || time.getTime() <= Date.parse(header.madeAt)) return true;
  const { log, after, madeAt, restoredAt = '' } = next.full.header;
  // The next chain continues without a gap, and its first entry is later than the time.
  if (log === header.log) return after.seq <= end.seq && !next.beginsBefore;
  // A history lasts until its restore. An erasure in a restore keeps an older `restoredAt`.
  return time.getTime() < Date.parse(restoredAt > header.madeAt ? restoredAt : madeAt);
}

/**
 * Returns the fewest chains' files that have the records after the chosen chain. They serve only to count
 * what the restore drops, so damage in them does not stop the restore.
 * @param later the later chains, newest first
 */
async function backupsAfter(fileSystem: FileSystem, chosen: Span, later: readonly Span[]): Promise<LaterBackups> {
  const own = later.filter(({ history }) => history === chosen.history);
  const backups: BackupFile[] = [];
  let isComplete = own.length === later.length;
  for (let reached = chosen.last.end.index; ;) {
    const beyond = own.filter(({ last }) => last.end.index > reached);
    const next = beyond.find(({ full }) => full.header.after.index <= reached) ?? beyond.at(-1);
    if (next === undefined) return { backups, isComplete };
    const files = await readChain(fileSystem, next.chain).catch(asBackupFault);
    if (files instanceof BackupError) isComplete = false;
    else for (const file of files) if (file.end.index > reached) backups.push(file);
    reached = next.last.end.index;
  }
}
