/** Requests backups and commit positions with the client's retry and liveness rules. */

import { cutOffError, RefusedError, RlogError } from '#client/errors';
import { baseUrlsOf } from '#client/transport/address';
import { Attempt } from '#client/transport/attempt';
import { Nodes } from '#client/transport/nodes';
import type { Reply } from '#client/transport/reply';
import type { RequestSpec } from '#client/transport/request-spec';
import { type BackupHeader, decodeHeader, LINE_BYTES_MAX, SIZE_HEADER } from '#storage/backup/format';
import type { Context } from '../command';
import { isDenial } from '../outcome';

/** Time for a master to confirm its quorum, which it stops trying after UNHEALTHY_AFTER_MS. */
export const CONFIRM_MS = 15_000;
/** Waits for that confirmation. It reads no entry, so every grant permits it. */
export const CONFIRMING_READ = `/messages?linearizable=true&from=${Number.MAX_SAFE_INTEGER}`;

/** For its headers. Every grant permits it too. */
const EMPTY_READ = { path: '/messages', query: { from: Number.MAX_SAFE_INTEGER } };

/** A backup whose header has arrived. */
export interface Download {
  readonly header: BackupHeader;
  /** An estimate, in bytes. */
  readonly size: number;
  /** The bytes that were read to decode the header. */
  readonly start: Buffer;
  /** Read it to its end or call `return`: it holds the connection. */
  readonly rest: AsyncGenerator<Uint8Array, void>;
}

/** @throws RlogError */
export async function download(url: string, since: string | undefined, context: Context): Promise<Download> {
  return opened(await nodesAt([url], context).exchange({ path: '/backup', query: { since } }, new Attempt()));
}

/**
 * The header of a backup that ends with the last committed record, from the master.
 * @param since where an increment begins, which needs no snapshot
 * @throws RlogError without a master that a quorum confirms
 */
export async function committedHeader(context: Context, retryMs: number, since?: string): Promise<BackupHeader> {
  const nodes = nodesAt(context.urls, { ...context, retryMs });
  const options = { timeoutMs: retryMs + CONFIRM_MS };
  const headerFor = async (query: NonNullable<RequestSpec['query']>): Promise<BackupHeader> => {
    for await (const header of nodes.stream(() => ({ path: '/backup', query, isForMaster: true }), headerIn, options))
      return header;
    throw new Error('a backup has a header');
  };
  // This read also waits until appends that were acknowledged with w=1 are committed.
  await nodes.json({ path: '/messages', query: { linearizable: true, limit: 1 }, isForMaster: true }, options);
  const orElse = (kind: string, query: NonNullable<RequestSpec['query']>) => (error: unknown) => {
    if (error instanceof RefusedError && error.kind === kind) return headerFor(query);
    throw error;
  };
  // A master up to 0.4.0 has to begin a full backup. One without `linearizable` was confirmed by the read.
  return headerFor({ linearizable: true, since: 'commit' })
    .catch(orElse('invalid-request', { linearizable: true }))
    .catch(orElse('invalid-request', {}))
    .catch(orElse('lost', { linearizable: true, since }));
}

/** The last seq that a node knows to be committed; 0 if it does not answer. @throws RefusedError for the token */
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

async function opened(reply: Reply): Promise<Download> {
  const rest = reply.chunks();
  for (let start = Buffer.alloc(0); start.length < LINE_BYTES_MAX; ) {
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
