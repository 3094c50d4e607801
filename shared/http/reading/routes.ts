/**
 * Serves the routes that read the log, in the same way on every node: `GET /messages`, `GET /messages/:seq`,
 * `GET /streams/:name`, `GET /stream-pages` and the lists (lists/routes.ts).
 *
 * A request first waits for what its query requires (shown.ts). It then reads one state of the log, which the
 * headers (`Rlog-Head`, `Rlog-Commit` and others) describe. A *finite read* ends there (finite-read.ts). A
 * *tail* continues with new entries, as server-sent events (tail.ts).
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { CLIENT_LIMITS, type ClientLimits } from '#process/node-settings';
import { KindLimits } from '../concurrency-limit';
import { permitRead } from '../grants/permit';
import { invalidRequest, ProblemError } from '../problem';
import { parseQuery, readsQuery } from '../query';
import { sendEntry, seqParameter } from './entry-route';
import { Slices } from './filters/slices';
import { setPosition } from './headers';
import { createReads, type Reads } from './limits/reads';
import { addListRoutes, type ListParts } from './lists/routes';
import { type LogReader, windowOf } from './log-reader';
import { sendEntries } from './messages-route';
import { EVERYTHING, type ReadingQuery, STREAM_PATH, STREAM_QUERY } from './query';
import {
  checkLog,
  type Linearize,
  linearized,
  positionFor,
  positionOnceShown,
  type Reading,
  refuseLinearizable,
  waitForRequired,
} from './shown';
import { sendStreamPages } from './stream-pages';
import { EntryTails } from './tail';

/** Each omitted limit takes its default from `CLIENT_LIMITS`. */
interface ReadingOptions extends Partial<ClientLimits>, Pick<ListParts, 'isActive'>, Pick<Reading, 'commitObstacle'> {
  readonly reader: LogReader;
  /** Aborts when the server stops. Waiting clients then get a problem (503). */
  readonly stopping: AbortSignal;
  /** Without this function, the node refuses linearizable reads. */
  readonly linearize?: Linearize;
  /** The value of `Rlog-Role` in finite reads of `GET /messages` and in `GET /stream-pages`. */
  readonly role?: 'master' | 'secondary';
}

/**
 * Adds the routes. Returns the load limits of the tails, so that the caller can apply them to backups too.
 */
export function addReadingRoutes(router: Router, options: ReadingOptions): Reads {
  const limits = { ...CLIENT_LIMITS, ...options };
  const { linearize = refuseLinearizable } = options;
  const waits = new KindLimits(limits.readersMax);
  const slices = new Slices(options.reader);
  const { finite, following } = createReads(limits, options.reader);
  const tails = new EntryTails({ ...limits, slices, reads: following });
  const reading = { ...limits, waits, linearize, slices, tails, reads: finite };
  router.get(
    '/messages',
    readsQuery((ctx) => sendEntries(ctx, reading)),
  );
  // A request for one entry is not refused by MAX_READERS.
  router.get(
    '/messages/:seq',
    readsQuery((ctx) => sendEntry(ctx, reading, seqParameter(ctx.params.seq))),
  );
  router.get(
    '/streams/:name',
    readsQuery((ctx) => sendStream(ctx, reading)),
  );
  const parts = { ...reading, shown: (ctx: Context, query: ReadingQuery) => positionOnceShown(ctx, query, reading) };
  router.get(
    '/stream-pages',
    readsQuery((ctx) => sendStreamPages(ctx, parts)),
  );
  addListRoutes(router, parts);
  return following;
}

async function sendStream(ctx: Context, reading: Reading): Promise<void> {
  const { reader } = reading;
  const stream = streamParameter(ctx.params.name);
  permitRead(ctx, { stream });
  const read = parseQuery(STREAM_QUERY, ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  const asked = { ...EVERYTHING, ...read.data };
  checkLog(asked.log, reader);
  const query = asked.linearizable ? await linearized(ctx, asked, reading) : asked;
  const isStillHeld = await waitForRequired(ctx, query, reading);
  const summary = await reader.lookUp(() => {
    if (!isStillHeld()) return null;
    const position = positionFor(ctx, query, reader);
    setPosition(ctx, position);
    return reader.streams.summary(stream, windowOf(position, query));
  });
  if (summary === null) return sendStream(ctx, reading);
  ctx.set('Cache-Control', 'no-cache');
  ctx.body = summary;
}

/** Parses the stream name in a path. Throws a `ProblemError` (400) if the name is invalid. */
export function streamParameter(name: string | undefined): string {
  const read = parseQuery(STREAM_PATH, { name });
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.data.name;
}
