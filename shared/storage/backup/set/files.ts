/**
 * Names, lists and reads the files of a *backup set*: a folder with chains of backups of one log, and of the
 * logs from which that log was restored.
 *
 *     20270110T090807.123Z-58385d0ead8bb698-000000000602-full-1302117.backup
 *     20270110T090807.123Z-58385d0ead8bb698-000000000640-after602-9120.backup
 *
 * A name has the chain's start and log id, which together name the chain. Then come the index of the file's
 * last record, the index that the file continues, and its size. Retention can expire entries without a
 * record. An increment that tells only of that has `from` and the first retained seq, in place of `after`.
 *
 * The set has no catalogue, which would have to change, and could disagree with a copy of the folder. The
 * names alone tell whether a chain has a hole and what it weighs, so a run opens only a few files. They sort
 * in the order of a restore. A name is never used again for other records, not even in a new folder, so
 * several folders can be copied into one.
 *
 * A file with any other name is no part of the set. It is neither read nor deleted.
 */
import { basename, join } from 'node:path';
import { logIdOf } from '#protocol/identity';
import type { FileSystem } from '#storage/disk/io/file-system';
import { BackupError, type BackupFile, checkedChain, isFull, readBackup, readEach } from '../file';

const EXTENSION = '.backup';
const NAME = /^(\d{8}T\d{6}\.\d{3}Z-\w+)-(\d{12,15})-(?:full|after(\d{1,15})|from(\d{1,15}))-(\d{1,15})\.backup$/;
const INDEX_DIGITS = 12;

/** A file of a set, as its name describes it. */
export interface SetFile {
  readonly name: string;
  /** The index of the record that an increment continues. It is null for a full backup. */
  readonly after: number | null;
  /** The index of the last record. */
  readonly end: number;
  /** The first retained seq, if the file has no records and only moves that. Otherwise it is 0. */
  readonly first: number;
  /** The size of the file without its trailer. */
  readonly bytes: number;
}

export interface Chain {
  readonly directory: string;
  /** The common beginning of the names of its files. */
  readonly name: string;
  readonly log: string;
  /** The time at which the chain was begun, by the clock of the machine that wrote it. */
  readonly begunMs: number;
  /** The chain's files, ascending by their ends. There is at least one. */
  readonly files: readonly SetFile[];
}

export interface BackupSet {
  /** The chains, oldest first. */
  readonly chains: readonly Chain[];
  /** The names of the files that look like backups, but are no part of the set. */
  readonly strays: readonly string[];
}

/** Lists the set in a folder, without opening a file. Rejects with a system error. */
export async function listSet(fileSystem: FileSystem, directory: string): Promise<BackupSet> {
  const filesOfChain = new Map<string, SetFile[]>();
  const strays: string[] = [];
  for (const name of await fileSystem.list(directory)) {
    const [, chain, end, after, first, bytes] = NAME.exec(name) ?? [];
    if (chain === undefined || !(filesOfChain.has(chain) || startOfChain(chain) >= 0)) {
      if (name.endsWith(EXTENSION) && !name.startsWith('.')) strays.push(name);
      continue;
    }
    const continued = first === undefined ? after : end;
    const numbers = { end: Number(end), first: Number(first ?? 0), bytes: Number(bytes) };
    const file = { name, after: continued === undefined ? null : Number(continued), ...numbers };
    filesOfChain.getOrInsertComputed(chain, () => []).push(file);
  }
  const chains = [...filesOfChain].map(([name, files]) => {
    files.sort((a, b) => a.end - b.end || a.first - b.first);
    return { directory, name, log: name.slice(name.indexOf('-') + 1), begunMs: startOfChain(name), files };
  });
  return { chains: chains.sort((a, b) => (a.name < b.name ? -1 : 1)), strays: strays.sort() };
}

/** Returns the time in a chain's name, or NaN if there is no such date. */
function startOfChain(name: string): number {
  return Date.parse(name.replace(/^(....)(..)(..T..)(..)(.*)-.*/, '$1-$2-$3:$4:$5'));
}

/** Returns the name for a new chain. It sorts after all chains of the set, even if the clock went back. */
export function newChainName(chains: readonly Chain[], log: string, nowMs: number): string {
  const start = new Date(Math.max(nowMs, (chains.at(-1)?.begunMs ?? 0) + 1));
  return `${start.toISOString().replace(/[-:]/g, '')}-${log}`;
}

/** Returns the name that the backup has as a file of this chain. */
export function fileNameOf(chain: string, backup: BackupFile): string {
  const end = String(backup.end.index).padStart(INDEX_DIGITS, '0');
  const { after, first = 1 } = backup.header;
  const increment = backup.records === 0 ? `from${first}` : `after${after.index}`;
  const start = isFull(backup) ? 'full' : increment;
  return `${chain}-${end}-${start}-${backup.framesTo}${EXTENSION}`;
}

/** Returns a shell pattern for the files of a chain. Messages name a chain by it. */
export function patternOf({ directory, name }: Pick<Chain, 'directory' | 'name'>): string {
  return join(directory, `${name}-*`);
}

export function lastFileOf({ files }: Chain): SetFile {
  return files.at(-1) as SetFile;
}

/**
 * Returns the files that lead from the chain's full backup to its last file. A copy of a set can have further
 * files: if the last increment gets lost, the next run takes its records again.
 *
 * @throws BackupError if the chain has a hole or no full backup
 */
export function linkedFilesOf(chain: Chain): readonly SetFile[] {
  const lastAt = new Map<number, SetFile>();
  const previousOf = new Map<SetFile, SetFile | null>();
  for (const file of chain.files) {
    const previous = file.after === null ? null : lastAt.get(file.after);
    const isRepeat = lastAt.has(file.end) && file.first === 0;
    if (previous === undefined || isRepeat) continue;
    previousOf.set(file, previous);
    lastAt.set(file.end, file);
  }
  const last = lastAt.get(lastFileOf(chain).end);
  if (last === undefined) throw holeIn(chain, [...previousOf.keys()].at(-1));
  const linked: SetFile[] = [];
  for (let file: SetFile | null = last; file !== null; file = previousOf.get(file) ?? null) linked.push(file);
  return linked.reverse();
}

/** @param reached the last file that the chain reaches from its full backup, or undefined without one */
function holeIn(chain: Chain, reached: SetFile | undefined): BackupError {
  if (reached === undefined) return new BackupError(patternOf(chain), 'has no full backup');
  const next = chain.files.find(({ end }) => end > reached.end) as SetFile;
  return new BackupError(patternOf(chain), `has a hole between ${reached.name} and ${next.name}`);
}

/** Returns the only chain that `text` names: by its name or the start of that, its pattern, or a file. */
export function chainNamed(chains: readonly Chain[], text: string): Chain | null {
  const start = basename(text).replace(/\*.*/, '');
  const [chain = null, other] = chains.filter(({ name }) => name.startsWith(start) || start.startsWith(`${name}-`));
  return other === undefined && start !== '' ? chain : null;
}

/** Reads the header and the trailer of one file of a chain. Rejects like `readBackup`. */
export async function readSetFile(fileSystem: FileSystem, chain: Chain, { name }: SetFile): Promise<BackupFile> {
  const backup = await readBackup(fileSystem, join(chain.directory, name));
  if (logIdOf(backup.header.log) === chain.log && fileNameOf(chain.name, backup) === name) return backup;
  throw new BackupError(backup.path, 'does not have the log, the records or the size that its name says');
}

/**
 * Reads the headers and trailers of the files that a restore of the chain needs, and checks that they follow
 * each other. Rejects like `readBackup`.
 */
export async function readChain(fileSystem: FileSystem, chain: Chain): Promise<readonly BackupFile[]> {
  return checkedChain(await readEach(linkedFilesOf(chain), (file) => readSetFile(fileSystem, chain, file)));
}
