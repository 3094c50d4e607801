/**
 * Deletes the chains of a set that `--keep` no longer needs, and finds those that it leaves to the operator.
 *
 * A chain gives the log at every moment from its full backup on. So once a later chain of the same history is
 * as old as `--keep`, the earlier ones serve no moment within that time. They are deleted only after the
 * later chain has been read whole. No command writes to such chains, so deleting them needs no lock.
 */
import { join } from 'node:path';
import type { Host } from '#cli/io/host';
import { nullIfMissing } from '#process/system-error';
import { logIdOf } from '#protocol/identity';
import { asBackupFault, BackupError } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Chain, listSet, patternOf } from '#storage/backup/set/files';
import {
  areRelated,
  type Ends,
  endsOf,
  isReadable,
  lacksErasureOf,
  type Unreadable,
} from '#storage/backup/set/history';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { verifyChain } from './verify';

export interface Keep {
  /** The time for which every moment must stay restorable. */
  readonly ms: number;
  /** Whether chains from before an erasure are deleted like any others. */
  readonly expiresErased: boolean;
}

/** Each list has its oldest chain first. */
export interface Tidied {
  readonly deleted: readonly Chain[];
  /** The chains from before a restore or a force, and of other logs. They may be the only copy of entries. */
  readonly former: readonly Chain[];
  /** The remaining chains that were made before an erasure. */
  readonly erased: readonly Chain[];
  /** The damage for which nothing was deleted, with advice. It is null if there is none. */
  readonly fault: string | null;
}

/**
 * @param live a current header of the log
 * @param keep null deletes nothing
 * @throws a system error
 */
export async function tidy(directory: string, live: BackupHeader, keep: Keep | null, host: Host): Promise<Tidied> {
  const { chains } = await listSet(nodeFileSystem, directory);
  const ofLog = chains.filter(({ log }) => log === logIdOf(live.log));
  const others = chains.filter((chain) => !ofLog.includes(chain));
  // The other logs count as earlier, even if their files are newer.
  const all = await endsOf(nodeFileSystem, [...others, ...ofLog]);
  const own = all.filter(({ chain, history }) => history === 0 && ofLog.includes(chain));
  const former = chainsOf(all.filter((ends) => !own.includes(ends)));
  const erased = chainsOf(beforeErasures(all, live));
  const nothing = { deleted: [], former, erased, fault: null };
  // One clock that runs ahead must not make chains look old, so the age counts up to the earlier of two.
  const nowMs = Math.min(Date.now(), Date.parse(live.madeAt));
  const successor = keep === null ? undefined : own.find((ends) => nowMs - begunMsOf(ends, nowMs) >= keep.ms);
  if (successor === undefined) return nothing;
  const replaced = chainsOf(own.slice(own.indexOf(successor) + 1));
  const deleted = replaced.filter((chain) => keep?.expiresErased || !erased.includes(chain));
  if (deleted.length === 0) return nothing;
  const checked = await verifyChain(successor.chain, host).catch(asBackupFault);
  if (checked instanceof BackupError) {
    const first =
      successor === own[0] ? 'That is the newest chain, so run this command with --full. Then move' : 'Move';
    return { ...nothing, fault: `${checked.message}. ${first} ${patternOf(successor.chain)} out of the folder` };
  }
  for (const chain of deleted) await remove(chain);
  return { deleted, former, erased: erased.filter((chain) => !deleted.includes(chain)), fault: null };
}

function chainsOf(newestFirst: readonly (Ends | Unreadable)[]): Chain[] {
  return newestFirst.map(({ chain }) => chain).reverse();
}

/** Returns the chains that lack an erasure of the live log or of a later chain. An unreadable one may. */
function beforeErasures(newestFirst: readonly (Ends | Unreadable)[], live: BackupHeader): (Ends | Unreadable)[] {
  const isErased = ({ erasure, erasedInRestore }: BackupHeader) => erasure !== undefined || erasedInRestore;
  const later = [live].filter(isErased);
  return newestFirst.filter((ends) => {
    if (!isReadable(ends)) return later.length > 0;
    const { header } = ends.last;
    if (!areRelated(header, live)) return false;
    const lacksErasure = later.some((each) => lacksErasureOf(header, each));
    if (isErased(header)) later.push(header);
    return lacksErasure;
  });
}

/** Returns when the chain was begun, by the later of two clocks: that of its writer and that of its node. */
function begunMsOf(ends: Ends | Unreadable, nowMs: number): number {
  const { begunMs } = ends.chain;
  if (!isReadable(ends)) return begunMs;
  // A name from the future says nothing: every name follows the previous one, even after a wrong clock.
  return Math.max(Date.parse(ends.full.header.madeAt), begunMs > nowMs ? 0 : begunMs);
}

/** Deletes the newest file first, so that a kill leaves a shorter chain instead of one with a hole. */
async function remove({ directory, files }: Chain): Promise<void> {
  for (const { name } of files.toReversed()) await nodeFileSystem.remove(join(directory, name)).catch(nullIfMissing);
  await nodeFileSystem.syncDirectory(directory);
}
