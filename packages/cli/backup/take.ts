/**
 * Downloads a backup into a file and verifies it there, for `rlog backup`.
 *
 * The master names the last committed record, and a node's backup is accepted only if it reaches that record.
 * Indexes are compared instead of seqs, because trims and configurations have no seq. Healthy secondaries are
 * tried first, to spare the master. After a failure, the download starts again from the beginning at the next
 * node.
 *
 * A stale backup (see freshness.ts) has no record to reach, and comes from the node with the highest commit
 * that can send one.
 *
 * A node gives no full backup while it applies an erasure. If no other node gives one, the command waits.
 */
import { realpath } from 'node:fs/promises';
import { copyOf, isRefusal, RefusedError, RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { BackupError, type BackupFile, checkFollows, readBackup, scanFrames } from '#storage/backup/file';
import { type BackupHeader, sinceText } from '#storage/backup/format';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { SeenNode } from '../cluster/nodes';
import type { Context } from '../command-line/command';
import { type Unfinished, writeNewFile } from '../io/new-file';
import { WrongUse } from '../io/outcome';
import { notifyOfWait, sizeOf } from '../io/output';
import { isSink, writeThrough } from '../io/sink';
import { ChainEnded, chainEndIn, chainEndOf, TAKE_A_FULL_BACKUP } from './chain-end';
import { confirmedOrStale, holdersOfLog, warnOfUncommitted } from './freshness';
import { committedHeader, type Download, download } from './remote';
import { spoolTo, withSeekable } from './spool';

/**
 * The time that a node gets to reach the required record. A healthy secondary learns of a commit within a
 * heartbeat.
 */
const CATCH_UP_MS = 2_000;
const POLL_MS = 200;
/** The pause before all nodes are asked again, while they apply an erasure. */
const ERASURE_POLL_MS = 1_000;
/**
 * The number of failovers and erasures that a backup survives. Each of them restarts the download, so a
 * master that keeps crashing would otherwise keep the command running forever.
 */
const FAILOVERS_MAX = 3;

interface Wanted {
  readonly path: string;
  readonly overwrite: boolean;
  readonly allowStale: boolean;
  /** The path of the earlier backup that this one continues, or null for a full backup. */
  readonly since: string | null;
  /** The limit on the download rate, or null if there is none. */
  readonly bytesPerSecond: number | null;
}

export interface Task {
  /** The backup that this one continues, or null for a full backup. */
  readonly earlier: BackupFile | null;
  /** The header whose log and last record the backup must reach, or null if any backup will do. */
  readonly required: BackupHeader | null;
  /** No master with a quorum has confirmed what is committed. */
  readonly isStale: boolean;
  readonly bytesPerSecond: number | null;
  readonly context: Context;
}

/**
 * Takes the backup, and resolves with its description once it is verified and written to `wanted.path`.
 * @throws RlogError, or a file, backup or system error
 */
export async function takeBackup(wanted: Wanted, context: Context): Promise<BackupFile & { readonly stale: boolean }> {
  const { path, since, allowStale, bytesPerSecond } = wanted;
  const { host } = context;
  const earlier = since === null ? null : await earlierBackupAt(since, context);
  const tryToTake = async (unfinished: Unfinished): ReturnType<typeof takeBackup> => {
    // The result is null if no master with a quorum answers and `allowStale` is set.
    const required = await confirmedOrStale((retryMs) => committedHeader(context, retryMs), allowStale, context);
    const isStale = required === null;
    const task = { earlier, required, isStale, bytesPerSecond, context };
    const taken = await takeAcrossFailovers(unfinished, task).catch((error: unknown) => {
      throw error instanceof ChainEnded ? error.forSince() : error;
    });
    return { ...taken, path, stale: isStale };
  };
  const take: typeof tryToTake = (unfinished) => afterErasure(() => tryToTake(unfinished), context);
  // A *sink* is standard output, a pipe or a device. The backup is verified in a temporary file before it
  // goes there.
  if (await isSink(path)) return writeThrough(wanted, host, (write) => spoolTo(write, host, take));
  const replacesEarlier =
    since !== null && (await realpath(since).catch(() => since)) === (await realpath(path).catch(() => null));
  if (replacesEarlier)
    throw new WrongUse('an incremental backup cannot replace the backup that it needs: name another file');
  return writeNewFile(wanted, take);
}

function sinceOf(earlier: BackupFile | null): string | undefined {
  return earlier === null ? undefined : sinceText(earlier.end);
}

async function earlierBackupAt(path: string, { host }: Context): Promise<BackupFile> {
  return { ...(await withSeekable(path, host, (file) => readBackup(nodeFileSystem, file))), path };
}

/** Repeats `take` for `bulkRetryMs` while it fails because of a pending erasure. */
export async function afterErasure<Result>(take: () => Promise<Result>, context: Context): Promise<Result> {
  for (let deadline: number | undefined; ; await pause(ERASURE_POLL_MS)) {
    try {
      return await take();
    } catch (cause) {
      if (!isRefusal(cause, 'erasure-pending')) throw cause;
      const reason = 'the nodes are erasing entries, and give no backup until those are gone';
      if (deadline === undefined && context.bulkRetryMs > 0) notifyOfWait(context, reason);
      deadline ??= performance.now() + context.bulkRetryMs;
      const advice = 'rlog doctor shows what they wait for, and --retry lets this command wait longer';
      if (performance.now() >= deadline)
        throw new RlogError(`${reason}. Nothing was written; ${advice}`, false, { cause });
    }
  }
}

/**
 * Takes the backup, and tries again if it failed while the epoch changed or an erasure was committed. A
 * failover or a restart of the master aborts downloads and stalls the secondaries.
 * @throws ChainEnded if the log cannot continue `task.earlier`
 */
export async function takeAcrossFailovers(
  unfinished: Unfinished,
  task: Task,
  failoversLeft = FAILOVERS_MAX,
): Promise<BackupFile> {
  const { earlier, required, isStale, context } = task;
  const ended = earlier && required && chainEndOf(earlier, required);
  if (ended) throw ended;
  try {
    return await takeFromAny(unfinished, task);
  } catch (error) {
    if (!(error instanceof RlogError) || required === null || isStale || failoversLeft === 0) throw error;
    const current = await committedHeader(context, context.bulkRetryMs);
    const hasChanged = current.last.epoch !== required.last.epoch || current.erasure?.index !== required.erasure?.index;
    if (current.log !== required.log || !hasChanged) throw error;
    return takeAcrossFailovers(unfinished, { ...task, required: current }, failoversLeft - 1);
  }
}

/**
 * Tries one node after another until one delivers a valid backup. If none does, throws a refusal for a
 * pending erasure, or the reason why the chain has ended, or else the last failure.
 */
async function takeFromAny(unfinished: Unfinished, task: Task): Promise<BackupFile> {
  const { earlier, isStale, context } = task;
  const highestCommitFirst = await holdersOfLog(context, isStale);
  const sources = isStale ? highestCommitFirst : [...highestCommitFirst].sort((a, b) => rankOf(a) - rankOf(b));
  let failure = new RlogError('no node sent a backup', false);
  let erasing: RlogError | null = null;
  let ended: RlogError | null = null;
  for (const node of sources) {
    try {
      await save(await upToDateDownload(node, task), unfinished, task);
      const backup = await verified(unfinished.path, node.url, task);
      if (isStale) warnOfUncommitted(node, backup.end.seq, context);
      return backup;
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      failure = error.withStored(false);
      const end = earlier && chainEndIn(failure, isStale || node.health?.role === 'master');
      if (isRefusal(failure, 'erasure-pending')) erasing = failure;
      else if (end) ended = end;
      else context.host.printToStderr(`rlog: no backup from ${node.name}: ${failure.message}`);
      await unfinished.file.truncate();
    }
  }
  if (erasing !== null) throw erasing;
  if (ended !== null) throw ended;
  // Without a master, a node that ends before `earlier` may be lagging, or may hold a restored log.
  if (earlier !== null && task.required === null && isRefusal(failure, 'not-ready'))
    throw copyOf(failure, `${failure.message}. If the log was restored, ${TAKE_A_FULL_BACKUP}`);
  // `lost` means that the index of trimmed entries is damaged. A full backup needs that index, but an export
  // does not.
  if (!isRefusal(failure, 'lost')) throw failure;
  const advice = 'Nothing was written; rlog export still copies the entries';
  throw new RlogError(`${failure.message}. ${advice}`, false, { cause: failure });
}

/** Ranks a node as a source, lowest first: healthy secondaries, then the master, then the others. */
function rankOf({ health }: SeenNode): number {
  if (health?.role === 'secondary') return health.status === 'ok' ? 0 : 2;
  return health?.status === 'standby' ? 2 : 1;
}

/**
 * Starts a download that reaches the required record. A node that is behind or not ready is polled for
 * `CATCH_UP_MS`.
 */
async function upToDateDownload({ url }: SeenNode, { earlier, required, context }: Task): Promise<Download> {
  const deadline = performance.now() + CATCH_UP_MS;
  for (;;) {
    const begun = await download(url, sinceOf(earlier), context).catch((error: unknown) => {
      if (error instanceof RefusedError && error.kind === 'not-ready') return error;
      throw error;
    });
    let failure: RlogError | null;
    if (begun instanceof RlogError) failure = begun;
    else {
      failure = shortfall(begun.header, required);
      if (failure === null) return begun;
      await begun.rest.return();
    }
    if (performance.now() > deadline) throw failure;
    await pause(POLL_MS);
  }
}

/** Returns why a backup with this header does not reach the required record, or null if it is acceptable. */
function shortfall({ log, last, first = 1 }: BackupHeader, required: BackupHeader | null): RlogError | null {
  if (required === null) return null;
  if (log !== required.log) return new RlogError(`it holds log ${log}, and the master holds ${required.log}`, false);
  if (last.index === required.last.index && first < (required.first ?? 1))
    return new RlogError(`it does not know yet that the entries before ${required.first} have expired`, false);
  if (last.index >= required.last.index) return null;
  return new RlogError(`its commit index is ${last.index}, and the master's is ${required.last.index}`, false);
}

/** Writes the download to the file, and pauses as needed to stay within the rate limit. */
async function save({ size, start, rest }: Download, { file }: Unfinished, task: Task): Promise<void> {
  const { bytesPerSecond, context } = task;
  const startedAt = performance.now();
  let bytes = 0;
  const write = async (chunk: Uint8Array): Promise<void> => {
    await file.writeFile(chunk);
    bytes += chunk.length;
    const elapsedMs = performance.now() - startedAt;
    context.host.progress(
      `${sizeOf(bytes)} of about ${sizeOf(Math.max(size, bytes))}, ${sizeOf((1_000 * bytes) / elapsedMs)}/s`,
    );
    const aheadMs = bytesPerSecond === null ? 0 : (1_000 * bytes) / bytesPerSecond - elapsedMs;
    if (aheadMs > 0) await pause(aheadMs);
  };
  try {
    await write(start);
    for await (const chunk of rest) await write(chunk);
  } finally {
    await rest.return();
  }
}

async function verified(path: string, url: string, { earlier, context }: Task): Promise<BackupFile> {
  try {
    const backup = await readBackup(nodeFileSystem, path);
    // A restore of the same log can keep a position, and yet have other entries before it, such as blanks.
    if (
      earlier !== null &&
      backup.header.log !== earlier.header.log &&
      backup.header.after.checksum !== earlier.end.checksum
    )
      throw new ChainEnded('restore', `the log was restored after ${earlier.path} was made`);
    if (earlier !== null) checkFollows(backup, earlier);
    await scanFrames(nodeFileSystem, backup, async (offset) =>
      context.host.progress(`${sizeOf(offset)} of ${sizeOf(backup.framesTo)} verified`),
    );
    return backup;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw new RlogError(`the backup from ${url} is incomplete or damaged: ${error.message}`, false);
  }
}
