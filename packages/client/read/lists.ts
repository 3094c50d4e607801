/**
 * Implements `streams()` and `consumers()` with `GET /streams` and `GET /consumers`. A list is complete, or
 * the call fails.
 */
import type { ConsumerInfo, StreamInfo } from '../answers';
import { abortedError, RefusedError, RlogError, TimeoutError, UnreachableError } from '../errors';
import type { Names } from '../options';
import { hasIdentity, type Position } from '../position';
import type { Exchange, RequestOptions } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import type { Iteration } from './abandon';
import { consistencyOf, guardsOf } from './consistency';
import { filterQuery } from './filter';
import { holding } from './holding';
import { numberIn, RESUME_WAIT_MS, type ReadOptions } from './read';
import type { ReadRouter } from './read-router';

/** The options of `consumers()`. Its `timeoutMs` covers the whole call. */
export interface ConsumersOptions extends Pick<ReadOptions, 'linearizable' | 'minSeq' | 'timeoutMs' | 'signal'> {
  /** Called during a long scan, with the number of entries that are still to be scanned. */
  readonly onProgress?: ((entriesLeft: number) => void) | undefined;
}

/** The options of `streams()`. Its `timeoutMs` covers only the wait for the first response. */
export interface StreamsOptions extends ConsumersOptions {
  /** Only the streams whose name begins with this prefix, or with any of up to 32 prefixes. */
  readonly prefix?: string | readonly string[] | undefined;
  /** The maximum number of streams. By default, all are listed. */
  readonly limit?: number | undefined;
}

export const CONSUMERS: Names<ConsumersOptions> = {
  signal: true,
  timeoutMs: true,
  linearizable: true,
  minSeq: true,
  onProgress: true,
};
export const STREAMS: Names<StreamsOptions> = { ...CONSUMERS, prefix: true, limit: true };

/** The number of streams in a page. The first page is small, so that the first streams arrive quickly. */
const PAGE = { first: 100, later: 2_000 };

/**
 * A node may have to scan its log to rebuild the list of consumers. The scan counts as stalled after this
 * many answers without progress, half a second apart.
 */
const STALLED_ANSWERS = 20;

/** The options after the client has resolved `minSeq` to a position. */
type Located<Options> = Omit<Options, 'minSeq'> & { readonly minSeq: Position | undefined };

interface Page<Item> {
  readonly items: readonly Item[];
  readonly reply: Reply;
}

/** @throws RlogError */
export async function* streamsOf(
  router: ReadRouter,
  options: Located<StreamsOptions>,
  iteration: Iteration,
): AsyncGenerator<StreamInfo, void> {
  const { limit, signal, onProgress } = options;
  const { prefix } = filterQuery({ prefix: options.prefix });
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 1))
    throw new TypeError(`limit must be a whole number of 1 or more, not ${limit}`);
  let left = limit ?? Number.POSITIVE_INFINITY;
  try {
    const query = { prefix, limit: Math.min(left, PAGE.first) };
    let page = await firstPage<StreamInfo>(router, { path: '/streams', query }, { ...options, iteration });
    // Every later page shows the log as it was at this commit.
    const at = numberIn(page.reply, 'Rlog-Commit');
    const exchange = resuming(router, page.reply.headers.get('Rlog-Position'));
    for (;;) {
      // The seq at which the next page begins, or 0 after the last page.
      const from = numberIn(page.reply, 'Rlog-Next');
      for (const item of page.items) {
        if (signal?.aborted) throw abortedError(signal, false);
        yield item;
      }
      left -= page.items.length;
      if (from === 0 || left === 0) return;
      onProgress?.(entriesLeft(page.reply));
      const next = { prefix, limit: Math.min(left, PAGE.later), at, from, timeoutMs: RESUME_WAIT_MS };
      page = await pageOf(router, { path: '/streams', query: next }, { signal, iteration, exchange });
    }
  } catch (error) {
    if (!iteration.isAbandoned) throw error;
  }
}

/**
 * Returns the consumers. If the node is still rebuilding its list from the log, this polls until it has
 * finished.
 * @throws RlogError
 */
export async function consumersOf(router: ReadRouter, options: Located<ConsumersOptions>): Promise<ConsumerInfo[]> {
  const deadline = performance.now() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
  let { timeoutMs } = options;
  let previousLeft = 0;
  let answersWithSameLeft = 0;
  for (;;) {
    // A node that is searching answers after half a second, which paces this loop.
    const { items, reply } = await firstPage<ConsumerInfo>(router, { path: '/consumers' }, { ...options, timeoutMs });
    const incomplete = reply.headers.get('Rlog-Incomplete');
    if (incomplete === null) return [...items];
    if (incomplete !== 'rebuilding')
      throw new RlogError(`the log has more consumers than a node lists; GET /consumers shows ${items.length}`, false);
    const left = entriesLeft(reply);
    answersWithSameLeft = left === previousLeft ? answersWithSameLeft + 1 : 1;
    previousLeft = left;
    if (answersWithSameLeft === STALLED_ANSWERS) {
      // Every node passes a linearizable request on to the master.
      const remedy = `try another node${consistencyOf(options).linearizable ? ', with linearizable: false' : ''}`;
      throw new UnreachableError(`${reply.baseUrl} makes no progress in its search for consumers; ${remedy}`, false);
    }
    options.onProgress?.(left);
    if (performance.now() >= deadline)
      throw new TimeoutError(`${reply.baseUrl} still has to search ${left} entries for consumers`, false, null);
    if (timeoutMs !== undefined) timeoutMs = Math.max(1, Math.ceil(deadline - performance.now()));
  }
}

/**
 * Returns one consumer from the master's list. Returns null if the list lacks it, if the grant does not cover
 * its input, or if a proxy does not pass the path.
 * @throws RlogError
 */
export async function consumerOf(router: ReadRouter, name: string, signal: AbortSignal): Promise<ConsumerInfo | null> {
  try {
    const options = { linearizable: true, minSeq: undefined, signal };
    const { items } = await firstPage<ConsumerInfo>(router, { path: '/consumers', query: { name } }, options);
    return items.find((each) => each.name === name) ?? null;
  } catch (error) {
    if (error instanceof RefusedError && (error.status === 403 || error.status === 404)) return null;
    throw error;
  }
}

function firstPage<Item>(
  router: ReadRouter,
  { path, query }: RequestSpec,
  options: Located<ConsumersOptions> & Pick<RequestOptions, 'iteration'>,
): Promise<Page<Item>> {
  const { minSeq, signal, timeoutMs, iteration } = options;
  const consistency = consistencyOf(options);
  const { linearizable } = consistency;
  const required = { committed: true, linearizable: linearizable || undefined, minSeq: minSeq?.seq };
  // If `minSeq` identifies its entry, the node's log must hold that very entry, and not just reach its seq.
  const holds = minSeq !== undefined && hasIdentity(minSeq) ? [minSeq] : [];
  const exchange = router.route(holding(router.nodes, holds), timeoutMs);
  const spec = { path, query: { ...query, ...required }, isForMaster: linearizable };
  const guards = guardsOf(router.nodes, { ...consistency, isList: true });
  return pageOf(router, spec, { ...guards, signal, timeoutMs, iteration, exchange, wait: 'bounded' });
}

/**
 * Returns the exchange for the later pages, which need a node that has the listing's commit. If a node lags
 * behind that commit, its timeout becomes a retriable error, so that the next node is tried.
 */
function resuming(router: ReadRouter, token: string | null): Exchange {
  const send = router.route(holding(router.nodes, [], token));
  return (spec, attempt) =>
    send(spec, attempt).catch((error: unknown) => {
      if (!(error instanceof TimeoutError)) throw error;
      throw new UnreachableError(`the listing cannot resume: ${error.message}`, false, { cause: error });
    });
}

async function pageOf<Item>({ nodes }: ReadRouter, spec: RequestSpec, options: RequestOptions): Promise<Page<Item>> {
  async function* read(reply: Reply): AsyncGenerator<Page<Item>, void> {
    // This throws a retriable error if a proxy has dropped the header.
    numberIn(reply, 'Rlog-Commit');
    yield { items: await reply.json<Item[]>(), reply };
  }
  for await (const page of nodes.stream(() => spec, read, options)) return page;
  throw new Error('an answer has one page');
}

function entriesLeft(reply: Reply): number {
  return numberIn(reply, 'Rlog-Next') - numberIn(reply, 'Rlog-First') + 1;
}
