/**
 * Requests backups and commit positions from nodes. It uses the client's transport directly, so the client's
 * rules for retries and silent nodes apply.
 */

import { cutOffError, RlogError } from '#client/errors';
import { baseUrlsOf } from '#client/transport/address';
import { Attempt } from '#client/transport/attempt';
import { Nodes } from '#client/transport/nodes';
import type { Reply } from '#client/transport/reply';
import { type BackupHeader, decodeHeader, LINE_BYTES_MAX, SIZE_HEADER } from '#storage/backup/format';
import type { Context } from '../command-line/command';
import { isDenial } from '../io/outcome';

/**
 * The time that a request allows a master to confirm its quorum. The master itself gives up after
 * UNHEALTHY_AFTER_MS.
 */
export const CONFIRM_MS = 15_000;

/** A read that is sent only for its response headers. It returns no entry, so every grant permits it. */
const EMPTY_READ = { path: '/messages', query: { from: Number.MAX_SAFE_INTEGER } };

/** A backup whose header has arrived. */
export interface Download {
  readonly header: BackupHeader;
  /** The node's estimate of the backup's size, in bytes. */
  readonly size: number;
  /** The bytes that were read to decode the header. */
  readonly start: Buffer;
  /**
   * The remaining bytes. The caller must read them to the end or call `return`, which releases the
   * connection.
   */
  readonly rest: AsyncGenerator<Uint8Array, void>;
}

/**
 * Starts to download a backup from one node, and resolves when its header has arrived.
 * @param since the position after which an incremental backup begins, or undefined for a full backup
 * @throws RlogError
 */
export async function download(url: string, since: string | undefined, context: Context): Promise<Download> {
  return opened(await nodesAt([url], context).exchange({ path: '/backup', query: { since } }, new Attempt()));
}

/**
 * Returns a backup header from the master, which names the last committed record.
 * @throws RlogError if no master with a quorum answers
 */
export async function committedHeader(context: Context, retryMs: number): Promise<BackupHeader> {
  const nodes = nodesAt(context.urls, { ...context, retryMs });
  const options = { timeoutMs: retryMs + CONFIRM_MS };
  // This read confirms that the master has a quorum. It also waits until appends that were acknowledged with
  // w=1 are committed.
  await nodes.json(
    { path: '/messages', query: { ...EMPTY_READ.query, linearizable: true }, isForMaster: true },
    options,
  );
  // `since=commit` asks for a backup without records.
  const request = { path: '/backup', query: { linearizable: true, since: 'commit' }, isForMaster: true };
  for await (const header of nodes.stream(() => request, headerIn, options)) return header;
  // This line is unreachable, because `headerIn` either yields or throws.
  throw new Error('a backup has a header');
}

/**
 * Returns a backup header that names the last record which one node knows to be committed.
 * @throws RlogError
 */
export async function headerAt(url: string, context: Context): Promise<BackupHeader> {
  const { header, rest } = await download(url, 'commit', context);
  await rest.return();
  return header;
}

/**
 * Returns the last seq that a node knows to be committed, or 0 if the request fails.
 * @throws RefusedError if the node refuses the token
 */
export async function commitAt(url: string, context: Context): Promise<number> {
  try {
    const reply = await nodesAt([url], context).exchange(EMPTY_READ, new Attempt());
    await reply.discard();
    return Number(reply.headers.get('Rlog-Commit'));
  } catch (error) {
    if (error instanceof RlogError && !isDenial(error)) return 0;
    throw error;
  }
}

function nodesAt(urls: readonly string[], { token, retryMs }: Context): Nodes {
  return new Nodes({ urls: baseUrlsOf(urls), token, retryMs, fetch });
}

async function* headerIn(reply: Reply): AsyncGenerator<BackupHeader> {
  const { header, rest } = await opened(reply);
  await rest.return();
  yield header;
}

/** Reads the response until the backup's header can be decoded. */
async function opened(reply: Reply): Promise<Download> {
  const rest = reply.chunks();
  for (let start = Buffer.alloc(0); start.length < LINE_BYTES_MAX;) {
    const { done, value } = await rest.next();
    if (done) break;
    start = Buffer.concat([start, value]);
    const found = decodeHeader(start);
    if (found === null) continue;
    if ('header' in found) return { header: found.header, size: Number(reply.headers.get(SIZE_HEADER)), start, rest };
    await rest.return();
    throw new RlogError(`${reply.baseUrl} sends backup version ${found.version}: upgrade rlog`, false);
  }
  await rest.return();
  throw cutOffError(reply.baseUrl, new Error('the answer has no backup header'));
}
