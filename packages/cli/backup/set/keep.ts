/**
 * Deletes the chains of a set that `--keep` no longer needs, and finds those that it leaves to the operator.
 *
 * A chain gives the log at every moment from its full backup on. So once a later chain of the same log is as
 * old as `--keep`, the earlier ones serve no moment within that time. They are deleted only after the later
 * chain has been read whole.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { logIdOf } from '#protocol/identity';
import { asBackupFault, BackupError } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Chain, lacksErasureOf, patternOf, readSetFile, type SetFile } from '#storage/backup/set/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { StoreLock } from '#storage/disk/io/lock/lock';
import type { Host } from '../../io/host';
import { verifyChain } from './verify';

export interface Keep {
  /** The time for which every moment must stay restorable. */
  readonly ms: number;
  /** Whether chains from before an erasure are deleted like any others. */
  readonly expiresErased: boolean;
}

export interface Tidied {
  readonly deleted: readonly Chain[];
  /** The chains of the logs from which this log was restored. They may be the only copy of some entries. */
  readonly former: readonly Chain[];
  /** The remaining chains of this log that were made before an erasure. */
  readonly erased: readonly Chain[];
  /** The damage for which nothing was deleted, or null if there is none. */
  readonly fault: string | null;
}

interface Parts {
  /** A current header of the log. */
  readonly live: BackupHeader;
  /** Null deletes nothing. */
  readonly keep: Keep | null;
  readonly lock: StoreLock;
  readonly host: Host;
}

/**
 * @param chains the chains of the set, oldest first
 * @throws a system error, or a `StorageError` if another command has taken the lock over
 */
export async function tidy(chains: readonly Chain[], parts: Parts): Promise<Tidied> {
  const { live, keep, host } = parts;
  const own = chains.filter(({ log }) => log === logIdOf(live.log));
  const former = chains.filter(({ log }) => log !== logIdOf(live.log));
  const erased: Chain[] = [];
  if (live.erasure !== undefined)
    for (const chain of own) {
      const header = await firstHeaderOf(chain);
      if (header === null || lacksErasureOf(header, live)) erased.push(chain);
    }
  const nothing = { deleted: [], former, erased, fault: null };
  // One clock that runs ahead must not make chains look old, so the age counts up to the earlier of two.
  const nowMs = Math.min(Date.now(), Date.parse(live.madeAt));
  const successor = keep === null ? undefined : await newestBy(own, nowMs - keep.ms, nowMs);
  if (successor === undefined) return nothing;
  const deleted = own.slice(0, own.indexOf(successor)).filter((each) => keep?.expiresErased || !erased.includes(each));
  if (deleted.length === 0) return nothing;
  const checked = await verifyChain(successor, host).catch(asBackupFault);
  if (checked instanceof BackupError)
    return { ...nothing, fault: `${checked.message}. Move ${patternOf(successor)} out of the folder` };
  for (const chain of deleted) await remove(chain, parts.lock);
  return { deleted, former, erased: erased.filter((chain) => !deleted.includes(chain)), fault: null };
}

/** Returns the newest chain that was begun by `dueMs`, by the clocks of both its writer and its node. */
async function newestBy(chains: readonly Chain[], dueMs: number, nowMs: number): Promise<Chain | undefined> {
  for (const chain of chains.toReversed()) {
    // A name from the future says nothing: every name follows the previous one, even after a wrong clock.
    if (chain.begunMs > dueMs && chain.begunMs <= nowMs) continue;
    const header = await firstHeaderOf(chain);
    if ((header === null ? chain.begunMs : Date.parse(header.madeAt)) <= dueMs) return chain;
  }
  return undefined;
}

/** Returns the header of the chain's first file, or null if that is damaged. */
async function firstHeaderOf(chain: Chain): Promise<BackupHeader | null> {
  const first = await readSetFile(nodeFileSystem, chain, chain.files[0] as SetFile).catch(asBackupFault);
  return first instanceof BackupError ? null : first.header;
}

/** Deletes the newest file first, so that a kill leaves a shorter chain instead of one with a hole. */
async function remove({ directory, files }: Chain, lock: StoreLock): Promise<void> {
  for (const { name } of files.toReversed()) {
    lock.check();
    await nodeFileSystem.remove(join(directory, name)).catch(nullIfMissing);
  }
  await nodeFileSystem.syncDirectory(directory);
}
