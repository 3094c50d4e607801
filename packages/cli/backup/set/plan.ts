/**
 * Decides what a run of `rlog backup DIR` adds to a set: nothing, an increment, or the full backup of a new
 * chain. It opens only the first and the last file of the newest chain.
 */
import { RlogError } from '#client/errors';
import { extendsLog, logIdOf } from '#protocol/identity';
import { asBackupFault, BackupError, type BackupFile } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Chain, lastFileOf, linkedFilesOf, readSetFile, type SetFile } from '#storage/backup/set/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { type ChainEnded, chainEndOf } from '../chain-end';

/** The reason why a chain begins. With `damage`, the newest chain has a hole, or one of its ends is damaged. */
export type Reason = ChainEnded['reason'] | 'first' | 'damage' | 'size' | 'asked';

export type Plan = Continuing | Beginning;

interface Continuing {
  readonly add: 'nothing' | 'increment';
  readonly chain: Chain;
  readonly last: BackupFile;
}

interface Beginning {
  readonly add: 'full';
  readonly reason: Reason;
  /** The damage in the newest chain. */
  readonly fault?: string;
  /** The increment that saves the new records if the full backup fails. */
  readonly otherwise?: Continuing;
}

/** The log as the nodes hold it. */
export interface LiveLog {
  /** The header of an empty increment at the last committed record. */
  readonly header: BackupHeader;
  /** No master with a quorum has confirmed that record. */
  readonly isStale: boolean;
}

/**
 * @param chains the chains of the set, oldest first
 * @param wantsFull whether the operator has asked for a new chain
 * @throws RlogError if the set belongs to another log; a system error
 */
export async function planOf(chains: readonly Chain[], live: LiveLog, wantsFull: boolean): Promise<Plan> {
  const chain = chains.at(-1);
  if (chain === undefined) return { add: 'full', reason: 'first' };
  const known = await newestHeaderOf(chains);
  checkOwner(chains, known, live.header);
  if (chain.log !== logIdOf(live.header.log)) return { add: 'full', reason: 'restore' };
  const ends = await endsOf(chain).catch(asBackupFault);
  const isBehind = live.header.last.index < lastFileOf(chain).end;
  if (isBehind && (known?.log ?? live.header.log) === live.header.log) {
    // A restore takes the newest chain, so a chain that ends earlier would hide entries.
    if (!live.isStale || wantsFull || ends instanceof BackupError) throw lostRecords(chain);
    return { add: 'nothing', chain, last: ends.last };
  }
  if (ends instanceof BackupError) return { add: 'full', reason: 'damage', fault: ends.message };
  const { last, isOutweighed } = ends;
  const ended = chainEndOf(last, live.header);
  if (ended !== null) return { add: 'full', reason: ended.reason };
  if (wantsFull) return { add: 'full', reason: 'asked' };
  const { index, epoch, reign } = live.header.after;
  if (index === last.end.index && epoch === last.end.epoch && reign === last.end.reign)
    return { add: 'nothing', chain, last };
  const increment = { add: 'increment', chain, last } as const;
  return isOutweighed ? { add: 'full', reason: 'size', otherwise: increment } : increment;
}

/** Returns the refusal for a log that lacks records of its own backups, without a restore or a force. */
export function lostRecords({ directory }: Chain): RlogError {
  const what = `${directory} has committed records that the nodes lack, although the log was neither restored nor forced`;
  return new RlogError(`${what}. Nothing was written; keep this folder, and back up into another one`, false);
}

async function endsOf(chain: Chain): Promise<{ readonly last: BackupFile; readonly isOutweighed: boolean }> {
  const [full, ...increments] = linkedFilesOf(chain) as [SetFile, ...SetFile[]];
  await readSetFile(nodeFileSystem, chain, full);
  const last = await readSetFile(nodeFileSystem, chain, increments.at(-1) ?? full);
  return { last, isOutweighed: increments.reduce((sum, { bytes }) => sum + bytes, 0) > full.bytes };
}

/** Returns the header of the newest file that can be read, or null if there is none. */
async function newestHeaderOf(chains: readonly Chain[]): Promise<BackupHeader | null> {
  for (const chain of chains.toReversed())
    for (const file of chain.files.toReversed()) {
      const backup = await readSetFile(nodeFileSystem, chain, file).catch(asBackupFault);
      if (!(backup instanceof BackupError)) return backup.header;
    }
  return null;
}

/** Throws an `RlogError` unless the live log is the newest log of the set, or was restored from the set. */
function checkOwner(chains: readonly Chain[], known: BackupHeader | null, live: BackupHeader): void {
  const { directory, log } = chains.at(-1) as Chain;
  const id = logIdOf(live.log);
  const refuse = (what: string): never => {
    throw new RlogError(`${directory} ${what}. Nothing was written; check --url, or name another folder`, false);
  };
  if (known !== null && known.logName !== live.logName)
    refuse(`has the backups of another log, named ${known.logName}. The nodes hold ${live.logName}`);
  // Nodes that have outlived a restore or a force must not make their outdated log the newest of the set.
  if (known !== null && extendsLog(known.log, live.log))
    refuse(`has the log ${known.log}, which has replaced the nodes' log ${live.log}`);
  if (log === id) return;
  if (chains.some((chain) => chain.log === id)) refuse(`has the log ${log}, which has replaced the nodes' log ${id}`);
  if (!chains.some((chain) => live.formerLogs?.includes(chain.log)))
    refuse(`has the backups of another log, ${log}, from which the nodes' log ${id} was not restored`);
}
