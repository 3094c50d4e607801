/**
 * Gets a backup from a node into a file, and verifies it there. Secondaries are asked first: a master
 * has the appends to do. It learns a moment later than the master what is committed, and is waited for:
 * an append that a majority has acknowledged before the backup is in it. When a node refuses, or its answer
 * is cut off, the next one is asked, from the beginning.
 */
import { access } from 'node:fs/promises';
import { cutOffError, lostError, RlogError, refusalOf, UnreachableError } from '#client/errors';
import { pause } from '#client/retries';
import { BackupError, type BackupFile, checkFollows, readBackup, scanBackup } from '#storage/backup/file';
import { SIZE_HEADER, sinceText } from '#storage/backup/format';
import { nodeFileSystem } from '#storage/disk/file-system';
import type { Context } from '../command';
import { findNodes, type SeenNode } from '../nodes';
import { sizeOf } from '../output';
import { nameTaken, type Unfinished, writeNewFile } from './new-file';

const PROGRESS_MS = 200;
/** A secondary that is well learns of it within a heartbeat. */
const COMMITTED_MS_MAX = 5_000;

interface Wanted {
  readonly path: string;
  readonly overwrite: boolean;
  /** An earlier backup, after which this one begins; null: the whole log. */
  readonly since: string | null;
  /** Null: as fast as it comes. */
  readonly bytesPerSecond: number | null;
}

/** Resolves with the backup, under its name. Rejects with an `RlogError` or a system error. */
export async function takeBackup(wanted: Wanted, context: Context): Promise<BackupFile> {
  const { path, overwrite, since } = wanted;
  if (!overwrite && (await exists(path))) throw nameTaken(path);
  let last: RlogError = new UnreachableError('no node answers', false);
  const before = since === null ? null : await readBackup(nodeFileSystem, since);
  const nodes = await findNodes(context);
  const commit = Math.max(0, ...nodes.map(({ health }) => Number(health?.commit ?? 0)));
  for (const node of inOrder(nodes)) {
    try {
      await untilCommitted(node, commit, context);
      const taken = await writeNewFile(wanted, (unfinished) => takeFrom(node, unfinished, { wanted, before, context }));
      return { ...taken, path };
    } catch (error) {
      context.host.progress(null);
      if (!(error instanceof NotFromHere)) throw error;
      last = error.reason;
      context.host.complain(`rlog: no backup from ${node.name}: ${last.message}`);
    }
  }
  throw last;
}

/** This node gives no backup, and another one may. */
class NotFromHere extends Error {
  readonly reason: RlogError;

  constructor(reason: RlogError) {
    super(reason.message);
    this.reason = reason.withStored(false);
  }
}

/** Rejects with a `NotFromHere` when the node does not know in time that the log is committed up to there. */
async function untilCommitted({ url }: SeenNode, seq: number, { connect }: Context): Promise<void> {
  if (seq === 0) return;
  const wait = { from: seq, limit: 1, committed: true, minSeq: seq, timeoutMs: COMMITTED_MS_MAX };
  try {
    const entries = connect([url], 0).read(wait);
    await entries.next();
    await entries.return();
  } catch (error) {
    throw error instanceof RlogError ? new NotFromHere(error) : error;
  }
}

/** Secondaries that are well, masters, and then any that answers and holds the log. */
function inOrder(nodes: readonly SeenNode[]): readonly SeenNode[] {
  const rankOf = ({ health }: SeenNode) => {
    if (health === null || health.status === 'foreign' || health.status === 'differs') return null;
    if (health.role === 'secondary') return health.status === 'ok' ? 0 : 2;
    return health.status === 'standby' ? 2 : 1;
  };
  const ranked = nodes.flatMap((node) => {
    const rank = rankOf(node);
    return rank === null ? [] : [{ node, rank }];
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ node }) => node);
}

interface Task {
  readonly wanted: Wanted;
  readonly before: BackupFile | null;
  readonly context: Context;
}

async function takeFrom(
  { url }: SeenNode,
  { path, file }: Unfinished,
  { wanted, before, context }: Task,
): Promise<BackupFile> {
  const { token, host } = context;
  const headers = token === null ? {} : { Authorization: `Bearer ${token}` };
  const query = before === null ? '' : `?since=${sinceText(before.end)}`;
  const address = `${url.replace(/\/+$/, '')}/backup${query}`;
  const response = await fetch(address, { headers, redirect: 'error' }).catch((error: unknown) => {
    throw new NotFromHere(lostError(url, error));
  });
  if (!response.ok) throw new NotFromHere(await refusalOf(response));
  const show = progressOf(Number(response.headers.get(SIZE_HEADER)), host);
  const startedAt = performance.now();
  let bytes = 0;
  for await (const chunk of chunksOf(response, url)) {
    await file.writeFile(chunk);
    bytes += chunk.length;
    show(bytes);
    if (wanted.bytesPerSecond === null) continue;
    const aheadMs = (1_000 * bytes) / wanted.bytesPerSecond - (performance.now() - startedAt);
    if (aheadMs > 0) await pause(aheadMs);
  }
  host.progress('verifying it');
  const backup = await verified(path, url, before);
  host.progress(null);
  return backup;
}

async function* chunksOf(response: Response, url: string): AsyncGenerator<Uint8Array> {
  const reader = response.body?.getReader();
  for (;;) {
    const read = await reader?.read().catch((error: unknown) => {
      throw new NotFromHere(cutOffError(url, error));
    });
    if (read === undefined || read.done) return;
    yield read.value;
  }
}

async function verified(path: string, url: string, before: BackupFile | null): Promise<BackupFile> {
  try {
    const backup = await readBackup(nodeFileSystem, path);
    if (before !== null) checkFollows(backup, before);
    await scanBackup(nodeFileSystem, backup);
    return backup;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw new NotFromHere(new RlogError(`what ${url} sent is no whole backup: ${error.message}`, false));
  }
}

/** Tells people how far it is, a few times a second. `size` is an estimate. */
function progressOf(size: number, host: Context['host']): (bytes: number) => void {
  const startedAt = performance.now();
  let saidAt = startedAt;
  return (bytes) => {
    const now = performance.now();
    if (now - saidAt < PROGRESS_MS) return;
    saidAt = now;
    const speed = sizeOf((1_000 * bytes) / (now - startedAt));
    host.progress(`${sizeOf(bytes)} of about ${sizeOf(Math.max(size, bytes))}, ${speed}/s`);
  };
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
