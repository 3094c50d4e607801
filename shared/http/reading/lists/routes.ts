/**
 * Serves `GET /streams` and `GET /consumers`, in the same way on every node.
 *
 * A list shows the log as of one commit, but the log can change while the list is built. A trim *overtakes*
 * the list if it removes entries that the list still needs. The log may also be replaced, which the function
 * that `pinHistory` returns detects.
 *
 * Lists share the node's limits on readers (../limits/reads.ts). `read.admit` takes a reader's slot, or
 * throws 503. A long list leaves in slices (../sending/list-body.ts).
 */

import type { Context } from 'koa';
import type { z } from 'zod';
import { permitRead } from '#http/grants/permit';
import { invalidRequest, PROBLEM_KINDS, ProblemError } from '#http/problem';
import { parseQuery, queryIn } from '#http/query';
import { respondInSlices, type SlicedBody } from '#http/sliced-response';
import { JSON_CONTENT_TYPE } from '#http/text-response';
import { prefixesOf } from '#protocol/consumer-input';
import { tokenAt, tokenText } from '#protocol/resume-token';
import type { ReadWindow, StreamSummary } from '#protocol/stream-lookup';
import { namesNoConsistency } from '../confirmation';
import type { Slices } from '../filters/slices';
import { positionHeaders, setFilterCount, setHeaders } from '../headers';
import { type Pin, pinHistory } from '../history-check';
import type { Read, Reads } from '../limits/reads';
import { isOvertaken, type LogReader, type ReaderPosition, windowOf } from '../log-reader';
import { trimmed } from '../page';
import { CONSUMERS_QUERY, EVERYTHING, type ReadingQuery, STREAMS_LIMIT_MAX, STREAMS_QUERY } from '../query';
import { listBody, RELISTED_MAX, type Relist } from '../sending/list-body';
import { staleNode } from '../staleness';
import { ConsumerList, type ConsumerSummary } from './consumers';
import { NameSearch } from './name-search';
import { StreamLists, type StreamsRequest } from './streams';

/**
 * The time for which `GET /consumers` waits while the log is searched for consumers that the store does not
 * know (name-search.ts). The search of a small log ends within this time.
 */
const SEARCH_WAIT_MS = 500;
/**
 * The maximum number of attempts at a list. A list starts again if a trim removes entries that it still
 * needs. A later page of `GET /streams` cannot start again, and is answered with 410.
 */
const ATTEMPTS_MAX = 3;

export interface ListParts {
  readonly reader: LogReader;
  readonly slices: Slices;
  readonly reads: Reads;
  readonly stopping: AbortSignal;
  /**
   * Returns whether an instance of the consumer is active, that is, holds its lease (`PUT /leases/:name`).
   * Returns null if that is unknown. A node that tracks no leases omits this function.
   */
  readonly isActive?: ((consumer: string) => boolean | null) | undefined;
  /**
   * Waits until the log shows what the query requires, and resolves with its position then. Throws a
   * `ProblemError`.
   */
  readonly shown: (ctx: Context, query: ReadingQuery, route: 'query' | 'at-master') => Promise<ReaderPosition>;
}

/** @param get adds a route for GET */
export function addListRoutes(
  get: (path: string, send: (ctx: Context) => Promise<void>) => void,
  parts: ListParts,
): void {
  const { reader, slices, stopping, isActive = () => null } = parts;
  const streams = new StreamLists(reader, slices);
  const consumers = new ConsumerList(reader, isActive);
  const search = new NameSearch(reader, slices, stopping);
  get('/streams', (ctx) => sendStreams(ctx, streams, parts));
  get('/consumers', (ctx) => sendConsumers(ctx, { consumers, search }, parts));
}

async function sendStreams(ctx: Context, lists: StreamLists, parts: ListParts, attempt = 1): Promise<void> {
  const { reader, stopping } = parts;
  const { prefix, limit, ...asked } = parsed(ctx, STREAMS_QUERY);
  setFilterCount(ctx, { prefix });
  permitRead(ctx, { prefix });
  const minSeq = Math.max(asked.minSeq, asked.at ?? 0);
  const position = await parts.shown(ctx, { ...EVERYTHING, ...asked, minSeq }, 'query');
  // The list shows the streams as of the commit `at`. This page scans the log backwards, starting at `from`.
  const at = asked.at ?? position.commit;
  const from = Math.min(asked.from ?? at, at);
  // A request with `from` or `at` continues a listing, as the `Link` of its previous page does.
  const isContinued = (asked.from ?? asked.at) !== null;
  if (isContinued && from > 0 && from < position.first) throw trimmed(from, position);
  const token = tokenAt(at, { ...position, commit: at }, reader.outline);
  const commitToken = token === null ? '' : tokenText(token);
  const isIntact = pinHistory(reader, at);
  const read = parts.reads.of(ctx);
  read.admit();
  const request = {
    // Under this key, `lists` remembers the streams that earlier pages have met, which saves lookups.
    key: `${commitToken} ${prefix.join()}`,
    at,
    from,
    prefix: prefix.length === 0 ? '' : prefix,
    limit: Math.min(limit, STREAMS_LIMIT_MAX),
    mayContinue: () => isIntact() && !stopping.aborted,
    read,
  };
  await read.untilTaken();
  // If a trim has passed `from` during that wait, `lists.page` would return an empty last page, as if the
  // listing were complete.
  const wasTrimmedMeanwhile = from >= position.first && from < reader.position().first;
  const page = wasTrimmedMeanwhile ? 'overtaken' : await lists.page(request);
  // Null means that `mayContinue` has ended the scan, or that a snapshot is replacing the log.
  if (page === null) throw interrupted(stopping);
  if (page === 'overtaken') {
    if (!isContinued && attempt < ATTEMPTS_MAX) return sendStreams(ctx, lists, parts, attempt + 1);
    const range = reader.position();
    throw trimmed(Math.min(from, range.first - 1), range);
  }
  ctx.set('Rlog-Next', String(page.next));
  if (token !== null) ctx.set('Rlog-Position', commitToken);
  if (page.next > 0) {
    // Any node can serve the next page, because `at` fixes the commit and replaces `linearizable` and
    // `minSeq`. `holds` makes that node check that its log has the same entry at that commit.
    const query = new URLSearchParams(ctx.querystring);
    if (namesNoConsistency(ctx)) query.set('committed', 'true');
    for (const name of ['linearizable', 'minSeq']) query.delete(name);
    for (const [name, value] of Object.entries({ at, from: page.next, holds: commitToken }))
      query.set(name, String(value));
    ctx.set('Link', `</streams?${query.toString()}>; rel="next"`);
  }
  const relist = streamsAgain(lists, { ...request, mayContinue: isIntact, limit: page.streams.length });
  sendList(ctx, { ...position, commit: at }, listBody(page.streams, relist, read));
}

/** @param request has the number of the page's streams as its `limit` */
function streamsAgain(lists: StreamLists, request: StreamsRequest): Relist<StreamSummary> {
  return async ({ seq }, sentCount) => {
    const limit = Math.min(request.limit - sentCount, RELISTED_MAX);
    return limit === 0 ? [] : lists.relist({ ...request, from: seq - 1, limit });
  };
}

async function sendConsumers(
  ctx: Context,
  { consumers, search }: { readonly consumers: ConsumerList; readonly search: NameSearch },
  parts: ListParts,
  attempt = 1,
): Promise<void> {
  const { reader, stopping } = parts;
  const { name, ...asked } = parsed(ctx, CONSUMERS_QUERY);
  permitRead(ctx, { stream: name });
  const query = { ...EVERYTHING, ...asked };
  if (name === null) await search.advance(SEARCH_WAIT_MS);
  // Only the master knows which consumers are active.
  const position = await parts.shown(ctx, query, 'at-master');
  // The slot is taken only after the wait, or lists that wait during an outage would lock out all reads.
  const read = parts.reads.of(ctx);
  read.admit();
  const isIntact = pinHistory(reader, position.commit);
  const unsearchedCount = name === null ? search.left : 0;
  const window = windowOf(position, query);
  await read.untilTaken();
  const list = await consumers.list(window, read, name === null ? null : [name]);
  if (!isIntact()) throw interrupted(stopping);
  // A lag reveals how many entries the input has. An unknown input counts as the whole log.
  if (name !== null)
    for (const { input } of list) permitRead(ctx, { stream: input?.stream ?? null, prefix: prefixesOf(input ?? {}) });
  // Once a trim has passed the list's commit, the index cannot tell the streams' versions at that commit. The
  // list of the last attempt is sent even so.
  if (isOvertaken(position, reader) && attempt < ATTEMPTS_MAX)
    return sendConsumers(ctx, { consumers, search }, parts, attempt + 1);
  const lastUnsearchedSeq = position.first + unsearchedCount - 1;
  if (unsearchedCount > 0) ctx.set({ 'Rlog-Incomplete': 'rebuilding', 'Rlog-Next': String(lastUnsearchedSeq) });
  // The node keeps a limited number of consumers' names. `omittedTo` is the seq of the last entry whose name
  // did not fit, which no longer matters once that entry is trimmed.
  else if (name === null && reader.consumers.omittedTo >= position.first) ctx.set('Rlog-Incomplete', 'too-many');
  const relist = consumersAgain(consumers, window, read, () => isIntact() && !isOvertaken(position, reader));
  sendList(ctx, position, listBody(list, relist, read));
}

function consumersAgain(
  consumers: ConsumerList,
  window: ReadWindow,
  read: Read,
  isShown: Pin,
): Relist<ConsumerSummary> {
  return async ({ name }) => {
    const list = await consumers.listAfter(name, window, read);
    if (isShown()) return list;
    throw new Error(`the entries up to ${window.end} were trimmed or replaced while their consumers were sent`);
  };
}

function parsed<Schema extends z.ZodObject>(ctx: Context, schema: Schema): z.output<Schema> {
  const read = parseQuery(schema, queryIn(ctx));
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.data;
}

/**
 * Returns the error (503) for a list that could not be completed. Either the node is stopping, or a snapshot
 * or a force has replaced the log. Nothing else changes the committed entries that a list reads.
 */
function interrupted(stopping: AbortSignal): ProblemError {
  const detail = 'this node is shutting down; read at another node';
  return new ProblemError(stopping.aborted ? { kind: PROBLEM_KINDS.shuttingDown, detail } : staleNode('catching-up'));
}

function sendList(ctx: Context, position: ReaderPosition, body: Buffer | SlicedBody): void {
  setHeaders(ctx, positionHeaders(position));
  ctx.set({ 'Cache-Control': 'no-cache', 'Content-Type': JSON_CONTENT_TYPE });
  if (Buffer.isBuffer(body)) ctx.body = body;
  else respondInSlices(ctx, body);
}
