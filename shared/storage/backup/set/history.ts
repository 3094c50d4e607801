/**
 * Relates the chains of a backup set (files.ts) to each other, by the headers of their first and last files.
 *
 * Chains are of one *history* while each continues the log of the previous one. A restore begins another
 * history, and so does a force that the previous chain has not seen. The same seq or time can then stand for
 * two different states.
 */
import { logIdOf } from '#protocol/identity';
import type { FileSystem } from '#storage/disk/io/file-system';
import { asBackupFault, BackupError, type BackupFile } from '../file';
import type { BackupHeader } from '../format';
import { type Chain, lastFileOf, linkedFilesOf, readSetFile, type SetFile } from './files';

/** A chain whose first and last file have been read. */
export interface Ends {
  readonly chain: Chain;
  readonly full: BackupFile;
  readonly last: BackupFile;
  /** The chains of one history have the same number. The newest history has 0. */
  readonly history: number;
}

/** A chain that lacks its full backup, or whose first or last file cannot be read. */
export interface Unreadable extends Pick<Ends, 'chain' | 'history'> {
  readonly fault: BackupError;
}

/**
 * Reads the ends of the chains, and returns them newest first. Rejects with a system error.
 * @param chains oldest first
 */
export async function endsOf(fileSystem: FileSystem, chains: readonly Chain[]): Promise<(Ends | Unreadable)[]> {
  const all: (Ends | Unreadable)[] = [];
  let next: Ends | undefined;
  for (const chain of chains.toReversed()) {
    const files = await firstAndLastOf(fileSystem, chain).catch(asBackupFault);
    // The name of an unreadable chain has only the log id. That equals the identity of a log without a force.
    const identity = files instanceof BackupError ? chain.log : files.last.header.log;
    const history = next === undefined ? 0 : next.history + (next.full.header.log === identity ? 0 : 1);
    if (files instanceof BackupError) all.push({ chain, history, fault: files });
    else {
      next = { chain, history, ...files };
      all.push(next);
    }
  }
  return all;
}

export function isReadable(ends: Ends | Unreadable): ends is Ends {
  return !('fault' in ends);
}

async function firstAndLastOf(fileSystem: FileSystem, chain: Chain): Promise<Pick<Ends, 'full' | 'last'>> {
  // A hole does not matter here. `linkedFilesOf` reports a missing full backup.
  const [first = lastFileOf(chain)] = chain.files[0]?.after === null ? chain.files : linkedFilesOf(chain);
  const full = await readSetFile(fileSystem, chain, first);
  return { full, last: await readSetFile(fileSystem, chain, lastFileOf(chain)) };
}

/** Whether the `later` backup records an erasure that the chain of the `earlier` one was made without. */
export function lacksErasureOf(earlier: BackupHeader, later: BackupHeader): boolean {
  const { erasure } = later;
  if (logIdOf(earlier.log) !== logIdOf(later.log)) return erasure !== undefined || later.erasedInRestore === true;
  return erasure !== undefined && (erasure.index !== earlier.erasure?.index || erasure.seq !== earlier.erasure.seq);
}

/**
 * Returns the header of the newest readable file of each log, by the log's id. The log of the newest chain
 * comes first. Rejects with a system error.
 */
export async function newestHeadersOf(
  fileSystem: FileSystem,
  chains: readonly Chain[],
): Promise<ReadonlyMap<string, BackupHeader>> {
  const headers = new Map<string, BackupHeader>();
  for (const chain of chains.toReversed())
    for (let at = chain.files.length - 1; at >= 0 && !headers.has(chain.log); at -= 1) {
      const backup = await readSetFile(fileSystem, chain, chain.files[at] as SetFile).catch(asBackupFault);
      if (!(backup instanceof BackupError)) headers.set(chain.log, backup.header);
    }
  return headers;
}

/** Whether two logs have the same name, and are the same log or are connected by restores. */
export function areRelated(a: BackupHeader, b: BackupHeader): boolean {
  const lineageOf = ({ log, formerLogs = [] }: BackupHeader) => new Set([logIdOf(log), ...formerLogs]);
  return a.logName === b.logName && !lineageOf(a).isDisjointFrom(lineageOf(b));
}

/**
 * Returns a fault if the set has logs that no restore connects, as after files were copied into it. Its
 * newest chain may then be of the wrong log. Returns null otherwise.
 */
export async function mixtureIn(fileSystem: FileSystem, chains: readonly Chain[]): Promise<BackupError | null> {
  const [newest, ...others] = (await newestHeadersOf(fileSystem, chains)).values();
  const stranger = newest && others.find((header) => !areRelated(header, newest));
  if (newest === undefined || stranger === undefined) return null;
  const logs = [stranger, newest].map(({ log, logName }) => `${log} (${logName})`).join(' and ');
  return new BackupError((chains[0] as Chain).directory, `has the chains of unrelated logs: ${logs}`);
}
