/**
 * Brings a backup set up to date, for `rlog backup DIR`. It adds at most one file (plan.ts), and then deletes
 * the chains that `--keep` no longer needs (keep.ts).
 */
import { realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Context } from '#cli/command-line/command';
import { fileFailure } from '#cli/io/explained';
import { type Unfinished, writeThenName } from '#cli/io/new-file';
import { RlogError } from '#client/errors';
import { logIdOf } from '#protocol/identity';
import type { BackupFile } from '#storage/backup/file';
import { type Chain, fileNameOf, listSet, newChainName, patternOf } from '#storage/backup/set/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { StoreLock } from '#storage/disk/io/lock/lock';
import { giveToFolderOwner } from '#storage/folder-owner';
import { ChainEnded } from '../chain-end';
import { confirmedOrStale, holdersOfLog } from '../freshness';
import { committedHeader, headerAt } from '../remote';
import { afterErasure, takeAcrossFailovers } from '../take';
import { isDiskFull, WORK, withLockedSet } from './folder';
import { type Keep, type Tidied, tidy } from './keep';
import { type LiveLog, lostRecords, type Plan, planOf } from './plan';

interface Wanted {
  readonly directory: string;
  readonly allowStale: boolean;
  /** Begins a new chain, even if an increment would do. */
  readonly wantsFull: boolean;
  /** Null deletes nothing. */
  readonly keep: Keep | null;
  /** The limit on the download rate, or null if there is none. */
  readonly bytesPerSecond: number | null;
}

interface Added {
  readonly plan: Plan;
  /** The name of the newest chain. */
  readonly chain: string;
  /** The last file of the set, which this run has written unless it added nothing. */
  readonly backup: BackupFile;
  /** Why a full backup that was due has failed. The run has then added an increment instead. */
  readonly fullFailure?: RlogError;
}

export interface Updated extends Added {
  readonly isStale: boolean;
  /** The state of the earlier chains, or null if the run had no reason to look at them. */
  readonly tidied: Tidied | null;
}

interface Run {
  readonly wanted: Wanted;
  /** The chains before the run, oldest first. */
  readonly chains: readonly Chain[];
  readonly live: LiveLog;
  readonly lock: StoreLock;
  readonly context: Context;
}

/** @throws RlogError, or a file, backup, storage or system error */
export async function updateSet(wanted: Wanted, context: Context): Promise<Updated> {
  const { directory, keep } = wanted;
  const update = async (lock: StoreLock): Promise<Updated> => {
    const { chains, live, plan } = await survey(wanted, context);
    const added = await carryOut(plan, { wanted, chains, live, lock, context });
    const isTidyDue = keep !== null || added.plan.add === 'full';
    const tidied = isTidyDue ? await tidy(directory, live.header, keep, context.host) : null;
    return { ...added, isStale: live.isStale, tidied };
  };
  try {
    return await withLockedSet(directory, context, (lock) => afterErasure(() => update(lock), context));
  } catch (cause) {
    if (keep === null || !isDiskFull(cause)) throw cause;
    // The disk would otherwise stay full, although chains have become due for deletion.
    const { live } = await survey(wanted, context);
    const { deleted, fault } = await tidy(directory, live.header, keep, context.host);
    const outcome =
      deleted.length > 0
        ? `--keep has now deleted ${deleted.map(patternOf).join(' ')}: run the command again`
        : `--keep deletes nothing: ${fault ?? 'no chain is due'}`;
    throw new RlogError(`the disk of ${directory} is full, so nothing was written. ${outcome}`, false, { cause });
  }
}

/** Lists the set and asks the nodes. Throws an `RlogError` if the set belongs to another log. */
async function survey(wanted: Wanted, context: Context): Promise<Pick<Run, 'chains' | 'live'> & { plan: Plan }> {
  const { chains } = await listSet(nodeFileSystem, wanted.directory);
  const live = await liveLogOf(wanted.allowStale, context);
  return { chains, live, plan: await planOf(chains, live, wanted.wantsFull) };
}

async function liveLogOf(allowStale: boolean, context: Context): Promise<LiveLog> {
  const header = await confirmedOrStale((retryMs) => committedHeader(context, retryMs), allowStale, context);
  if (header !== null) return { header, isStale: false };
  const [best] = await holdersOfLog(context, true);
  return { header: await headerAt(best.url, context), isStale: true };
}

async function carryOut(plan: Plan, run: Run): Promise<Added> {
  const { chains, live } = run;
  if (plan.add === 'full') {
    const chain = newChainName(chains, logIdOf(live.header.log), Date.now());
    try {
      return { plan, chain, backup: await addFile(chain, null, run) };
    } catch (error) {
      // An increment needs neither the old records, which may be damaged, nor much room on the disk.
      const fullFailure = fileFailure(run.wanted.directory, error);
      if (plan.otherwise === undefined || !(fullFailure instanceof RlogError)) throw error;
      return { ...(await carryOut(plan.otherwise, run)), fullFailure };
    }
  }
  const { chain, last } = plan;
  try {
    return { plan, chain: chain.name, backup: plan.add === 'nothing' ? last : await addFile(chain.name, last, run) };
  } catch (error) {
    if (!(error instanceof ChainEnded)) throw error;
    if (error.reason === 'restore' && last.header.log === live.header.log) throw lostRecords(chain);
    return carryOut({ add: 'full', reason: error.reason }, run);
  }
}

async function addFile(chain: string, earlier: BackupFile | null, run: Run): Promise<BackupFile> {
  const { wanted, live, lock, context } = run;
  const { directory, bytesPerSecond } = wanted;
  const task = { earlier, required: live.header, isStale: live.isStale, bytesPerSecond, context };
  const take = async (unfinished: Unfinished): Promise<BackupFile> => {
    const backup = await takeAcrossFailovers(unfinished, task);
    await giveToFolderOwner(await realpath(directory), [basename(unfinished.path)]);
    lock.check();
    return { ...backup, path: join(directory, fileNameOf(chain, backup)) };
  };
  return writeThenName(join(directory, WORK), take, ({ path }) => ({ path, overwrite: false }));
}
