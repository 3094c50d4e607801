/**
 * Decides what a run of `rlog backup DIR` adds to a set: nothing, an increment, or the full backup of a new
 * chain. It opens only the first and the last file of the newest chain, and one file of each other log.
 */
import { RlogError } from '#client/errors';
import { extendsLog, logIdOf } from '#protocol/identity';
import { asBackupFault, BackupError, type BackupFile } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Chain, lastFileOf, linkedFilesOf, readSetFile, type SetFile } from '#storage/backup/set/files';
import { areRelated, newestHeadersOf } from '#storage/backup/set/history';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { type ChainEnded, chainEndOf } from '../chain-end';

/**
 * The reason why a chain begins. With `damage`, the newest chain has a hole, or one of its ends is damaged.
 */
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
  if (chains.length === 0) return { add: 'full', reason: 'first' };
  const headers = await newestHeadersOf(nodeFileSystem, chains);
  const chain = newestOwnChain(chains, headers, live.header);
  const known = headers.get(chain.log);
  if (chain.log !== logIdOf(live.header.log)) return { add: 'full', reason: 'restore' };
  const ends = await tipOf(chain).catch(asBackupFault);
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
  const hasNewRecords = index !== last.end.index || epoch !== last.end.epoch || reign !== last.end.reign;
  // Retention can expire entries without a record, and a restore must not bring those back.
  const hasExpired = (live.header.first ?? 1) > (last.header.first ?? 1);
  if (!hasNewRecords && !hasExpired) return { add: 'nothing', chain, last };
  const increment = { add: 'increment', chain, last } as const;
  return isOutweighed ? { add: 'full', reason: 'size', otherwise: increment } : increment;
}

/** Returns the refusal for a log that lacks records of its own backups, without a restore or a force. */
export function lostRecords({ directory }: Chain): RlogError {
  const what = `${directory} has committed records that the nodes lack, although the log was neither restored nor forced`;
  return new RlogError(`${what}. Nothing was written; keep this folder, and back up into another one`, false);
}

async function tipOf(chain: Chain): Promise<{ readonly last: BackupFile; readonly isOutweighed: boolean }> {
  const [full, ...increments] = linkedFilesOf(chain) as [SetFile, ...SetFile[]];
  await readSetFile(nodeFileSystem, chain, full);
  const last = await readSetFile(nodeFileSystem, chain, increments.at(-1) ?? full);
  return { last, isOutweighed: increments.reduce((sum, { bytes }) => sum + bytes, 0) > full.bytes };
}

/**
 * Returns the newest chain of the live log, or of the logs that restores connect it with. The chains of other
 * logs are ignored.
 * @param headers the newest header of each log in the set
 * @throws RlogError unless the live log is the log of that chain, or was restored from the set
 */
function newestOwnChain(
  chains: readonly Chain[],
  headers: ReadonlyMap<string, BackupHeader>,
  live: BackupHeader,
): Chain {
  const id = logIdOf(live.log);
  const refusal = (what: string): RlogError =>
    new RlogError(`${chains[0]?.directory} ${what}. Nothing was written; check --url, or name another folder`, false);
  const lineage = [id, ...(live.formerLogs ?? [])];
  const related = chains.filter(({ log }) => {
    const header = headers.get(log);
    return header === undefined ? lineage.includes(log) : areRelated(header, live);
  });
  const newest = related.at(-1);
  if (newest === undefined || !related.some(({ log }) => lineage.includes(log))) {
    const { log } = chains.at(-1) as Chain;
    const { logName = live.logName } = headers.get(log) ?? {};
    if (logName !== live.logName)
      throw refusal(`has the backups of another log, named ${logName}. The nodes hold ${live.logName}`);
    throw refusal(
      `has the backups of another log, ${log}. The nodes do not report that their log ${id} was restored from it`,
    );
  }
  // Nodes that have outlived a restore or a force must not make their outdated log the newest of the set.
  const identity = headers.get(newest.log)?.log ?? newest.log;
  const isReplaced = newest.log === id ? extendsLog(identity, live.log) : related.some(({ log }) => log === id);
  if (isReplaced) throw refusal(`has the log ${identity}, which has replaced the nodes' log ${live.log}`);
  return newest;
}
