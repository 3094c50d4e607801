/**
 * Names, lists and reads the files of a *backup set*: a folder with chains of backups of one log, and of the
 * logs from which that log was restored.
 *
 *     20270110T090807.123Z-58385d0ead8bb698-000000000602-full-1302117.backup
 *     20270110T090807.123Z-58385d0ead8bb698-000000000640-after602-9120.backup
 *
 * A name has the chain's start and log id, which together name the chain. Then come the index of the file's
 * last record, the index that the file continues, and its size.
 *
 * The set has no catalogue, which would have to change, and could disagree with a copy of the folder. The
 * names alone tell whether a chain has a hole and what it weighs, so a run opens only a few files. They sort
 * in the order of a restore. A name is never used again for other records, not even in a new folder, so
 * several folders can be copied into one.
 *
 * A file with any other name is no part of the set. It is neither read nor deleted.
 */
import { join } from 'node:path';
import { logIdOf } from '#protocol/identity';
import type { FileSystem } from '#storage/disk/io/file-system';
import { BackupError, type BackupFile, checkedChain, isFull, readBackup, readEach } from '../file';
import type { BackupHeader } from '../format';

const EXTENSION = '.backup';
const NAME = /^(\d{8}T\d{6}\.\d{3}Z-\w+)-(\d{12,15})-(?:full|after(\d{1,15}))-(\d{1,15})\.backup$/;
const INDEX_DIGITS = 12;

/** A file of a set, as its name describes it. */
export interface SetFile {
  readonly name: string;
  /** The index of the record that an increment continues. It is null for a full backup. */
  readonly after: number | null;
  /** The index of the last record. */
  readonly end: number;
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
    const [, chain, end, after, bytes] = NAME.exec(name) ?? [];
    if (chain === undefined) {
      if (name.endsWith(EXTENSION) && !name.startsWith('.')) strays.push(name);
      continue;
    }
    const file = { name, after: after === undefined ? null : Number(after), end: Number(end), bytes: Number(bytes) };
    filesOfChain.getOrInsertComputed(chain, () => []).push(file);
  }
  const chains = [...filesOfChain].map(([name, files]) => {
    const [start = '', log = ''] = name.split('-');
    const begunMs = Date.parse(start.replace(/^(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
    return { directory, name, log, begunMs, files: files.sort((a, b) => a.end - b.end) };
  });
  return { chains: chains.sort((a, b) => (a.name < b.name ? -1 : 1)), strays: strays.sort() };
}

/** Returns the name for a new chain. It sorts after all chains of the set, even if the clock went back. */
export function newChainName(chains: readonly Chain[], log: string, nowMs: number): string {
  const start = new Date(Math.max(nowMs, (chains.at(-1)?.begunMs ?? 0) + 1));
  return `${start.toISOString().replace(/[-:]/g, '')}-${log}`;
}

/** Returns the name that the backup has as a file of this chain. */
export function fileNameOf(chain: string, backup: BackupFile): string {
  const end = String(backup.end.index).padStart(INDEX_DIGITS, '0');
  const start = isFull(backup) ? 'full' : `after${backup.header.after.index}`;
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
  const reachedBy = new Map<number, SetFile>();
  const isReached = ({ after }: SetFile): boolean => after === null || reachedBy.has(after);
  for (const file of chain.files) if (!reachedBy.has(file.end) && isReached(file)) reachedBy.set(file.end, file);
  const last = reachedBy.get(lastFileOf(chain).end);
  if (last === undefined) throw holeIn(chain, [...reachedBy.keys()].at(-1));
  const linked = [last];
  for (let file = last; file.after !== null; linked.push(file)) file = reachedBy.get(file.after) as SetFile;
  return linked.reverse();
}

/** @param reached the last index that the chain reaches from its full backup, or undefined without one */
function holeIn(chain: Chain, reached: number | undefined): BackupError {
  if (reached === undefined) return new BackupError(patternOf(chain), 'has no full backup');
  const next = chain.files.find(({ end }) => end > reached) as SetFile;
  return new BackupError(patternOf(chain), `has a hole: no file leads from record ${reached} to ${next.name}`);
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

/** Whether the `later` backup records an erasure that the chain of the `earlier` one was made without. */
export function lacksErasureOf(earlier: BackupHeader, later: BackupHeader): boolean {
  const { erasure } = later;
  if (logIdOf(earlier.log) !== logIdOf(later.log)) return erasure !== undefined || later.erasedInRestore === true;
  return erasure !== undefined && (erasure.index !== earlier.erasure?.index || erasure.seq !== earlier.erasure.seq);
}
