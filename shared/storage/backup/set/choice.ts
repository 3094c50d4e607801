/**
 * Chooses the chain of a backup set (files.ts) that a restore uses. Without a moment, that is the newest one.
 *
 * A chain *holds* a moment if it begins before it and reaches it. The newest such chain is used, unless a
 * later trim has taken entries from it that an older one still has. The choice is left to the operator in
 * these cases:
 *
 * - Chains of two histories (history.ts) hold the moment.
 * - A later chain records an erasure that the chain lacks, so the restore would bring erased entries back.
 */
import type { FileSystem } from '#storage/disk/io/file-system';
import type { LaterBackups } from '../dropped';
import { asBackupFault, BackupError, type BackupFile, firstTimeOf } from '../file';
import { RestoreRefused } from '../filling';
import type { Until } from '../restore-point';
import { type Chain, patternOf, readChain } from './files';
import { type Ends, endsOf, isReadable, lacksErasureOf, mixtureIn, type Unreadable } from './history';

const NAME_THE_FILES = 'Name the files to restore, or their chain with --chain';

/** A chain's relation to the moment. */
interface Span extends Ends {
  readonly beginsBefore: boolean;
  readonly reaches: boolean;
  /** The number of entries that the log may have had at the moment, and that the chain has lost to a trim. */
  readonly missing: number;
}

/** The entries and erasures that a set has after the restored chain. */
export interface Sequel {
  readonly later?: LaterBackups;
  /** The first later chain with an erasure that the restored chain lacks. */
  readonly erasedIn?: Chain | undefined;
}

/**
 * Returns the chain to restore.
 * @param chains the chains of the set, oldest first. There is at least one.
 * @throws RestoreRefused, or a system error
 */
export async function chooseChain(
  fileSystem: FileSystem,
  chains: readonly Chain[],
  until: Until | null,
): Promise<Chain> {
  const mixture = await mixtureIn(fileSystem, chains);
  if (mixture !== null) throw refusal(mixture.message);
  if (until === null) return chains.at(-1) as Chain;
  const spans = await spansOf(fileSystem, await endsOf(fileSystem, chains), until);
  const holders = spans.filter(holds);
  const [newest] = holders;
  if (newest === undefined) throw refusal(`no chain holds the log at --until: ${spans.map(describe).join('; ')}`);
  const rival = holders.find(({ history }) => history !== newest.history);
  if (rival !== undefined)
    throw refusal(`two logs have the moment of --until: ${describe(rival)}, and ${describe(newest)}`);
  const erasedIn = (span: Span): Chain | undefined => erasureAfter(span, spans.slice(0, spans.indexOf(span)));
  const [chosen] = holders.filter((span) => erasedIn(span) === undefined).sort((a, b) => a.missing - b.missing);
  if (chosen !== undefined) return chosen.chain;
  const erasure = `the erasure that ${patternOf(erasedIn(newest) as Chain)} records`;
  throw refusal(
    `${patternOf(newest.chain)} holds the log at --until, but lacks ${erasure}, and would bring erased entries back`,
  );
}

/**
 * Reads what the set has after a chain. Damage does not stop this, because the restore needs none of it.
 * @param chains the restored chain and all later ones, oldest first
 * @param countsDropped whether the later backups are needed, to count the entries that a restore drops
 */
export async function sequelOf(
  fileSystem: FileSystem,
  chains: readonly Chain[],
  countsDropped: boolean,
): Promise<Sequel> {
  if (chains.length === 1) return {};
  const later = await endsOf(fileSystem, chains);
  const restored = later.pop() as Ends | Unreadable;
  if (!isReadable(restored)) throw restored.fault;
  const erasedIn = erasureAfter(restored, later.filter(isReadable));
  return { erasedIn, ...(countsDropped && { later: await backupsAfter(fileSystem, restored, later) }) };
}

function refusal(what: string): RestoreRefused {
  return new RestoreRefused(`${what}. ${NAME_THE_FILES}`);
}

/** @param later the later chains, newest first */
function erasureAfter({ last }: Ends, later: readonly Ends[]): Chain | undefined {
  return later.findLast((each) => lacksErasureOf(last.header, each.last.header))?.chain;
}

function holds({ beginsBefore, reaches }: Span): boolean {
  return beginsBefore && reaches;
}

function describe({ chain, full, last }: Span): string {
  const { log, madeAt } = last.header;
  return `${patternOf(chain)} has the log ${log} from entry ${full.header.after.seq + 1} to ${last.end.seq}, until ${madeAt}`;
}

/** Returns the spans of the chains, newest first. It leaves out an unreadable chain that cannot matter. */
async function spansOf(fileSystem: FileSystem, all: readonly (Ends | Unreadable)[], until: Until): Promise<Span[]> {
  const spans: Span[] = [];
  for (const ends of all) {
    const span = isReadable(ends)
      ? await spanOf(fileSystem, ends, until, spans.at(-1)).catch(asBackupFault)
      : ends.fault;
    if (!(span instanceof BackupError)) spans.push(span);
    else if (!spans.some((later) => later.history === ends.history && holds(later) && later.missing === 0))
      throw refusal(`${span.message}, so the chain for --until is in doubt`);
  }
  return spans;
}

/** @param next the span of the next chain, or undefined for the newest chain */
async function spanOf(fileSystem: FileSystem, ends: Ends, until: Until, next: Span | undefined): Promise<Span> {
  const { full, last } = ends;
  const trimmed = full.header.after.seq;
  if ('seq' in until) {
    const missing = until.seq > full.end.seq ? 0 : trimmed;
    return { ...ends, beginsBefore: until.seq > trimmed, reaches: until.seq <= last.end.seq, missing };
  }
  const isBy = (time: string | null): boolean => time !== null && Date.parse(time) <= until.time.getTime();
  const missing = isBy(full.header.madeAt) ? 0 : trimmed;
  const beginsBefore = missing === 0 || isBy(await firstTimeOf(fileSystem, full));
  return { ...ends, beginsBefore, missing, reaches: reachesTime(last, until.time, next) };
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
 * Returns the files of the fewest chains that have the records after the restored chain.
 * @param later the later chains, newest first
 */
async function backupsAfter(
  fileSystem: FileSystem,
  restored: Ends,
  later: readonly (Ends | Unreadable)[],
): Promise<LaterBackups> {
  const readable = later.filter(isReadable);
  const purge = readable.reduce((highest, { last }) => Math.max(highest, last.header.purge ?? 1), 1);
  const own = readable.filter(({ history }) => history === restored.history);
  const backups: BackupFile[] = [];
  let isComplete = own.length === later.length;
  for (let reached = restored.last.end.index; ;) {
    const beyond = own.filter(({ last }) => last.end.index > reached);
    const next = beyond.find(({ full }) => full.header.after.index <= reached) ?? beyond.at(-1);
    if (next === undefined) return { backups, isComplete, purge };
    const files = await readChain(fileSystem, next.chain).catch(asBackupFault);
    if (files instanceof BackupError) isComplete = false;
    else for (const file of files) if (file.end.index > reached) backups.push(file);
    reached = next.last.end.index;
  }
}
