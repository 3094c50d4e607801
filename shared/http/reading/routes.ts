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
import { invalidRequest, PROBLEM_KINDS, ProblemError } from '../problem';
import { parseQuery, readsQuery } from '../query';
import { type Linearize, UnconfirmedRead, withConsistency } from './confirmation';
import { sendEntry, seqParameter } from './entry-route';
import { Slices } from './filters/slices';
import { setPosition } from './headers';
import { createReads, type Reads } from './limits/reads';
import { addListRoutes, type ListParts } from './lists/routes';
import { type LogReader, windowOf } from './log-reader';
import { sendEntries } from './messages-route';
import { EVERYTHING, STREAM_PATH, STREAM_QUERY } from './query';
import { checkLog, positionFor, positionOnceShown, type Reading, waitForRequired } from './shown';
import { sendStreamPages } from './stream-pages';
import { EntryTails } from './tail';

/** Each omitted limit takes its default from `CLIENT_LIMITS`. */
interface ReadingOptions extends Partial<ClientLimits>, Pick<ListParts, 'isActive'>, Pick<Reading, 'commitObstacle'> {
  readonly reader: LogReader;
  /** Aborts when the server stops. Waiting clients then get a problem (503). */
  readonly stopping: AbortSignal;
  /** Without this function, the node refuses `linearizable=true`, and a default query shows what it holds. */
  readonly linearize?: Linearize;
  /** Passes a read that this node cannot confirm on to the master, or returns null if it cannot. */
  readonly forward?: ((ctx: Context) => Promise<void> | null) | undefined;
  /** The value of `Rlog-Role` in finite reads of `GET /messages` and in `GET /stream-pages`. */
  readonly role?: 'master' | 'secondary';
}

/**
 * Adds the routes. Returns the load limits of the tails, so that the caller can apply them to backups too.
 */
export function addReadingRoutes(router: Router, options: ReadingOptions): Reads {
  const limits = { ...CLIENT_LIMITS, ...options };
  const { linearize = refuseLinearizable, forward } = options;
  const waits = new KindLimits(limits.readersMax);
  const slices = new Slices(options.reader);
  const { finite, following } = createReads(limits, options.reader);
  const tails = new EntryTails({ ...limits, slices, reads: following });
  const reading = { ...limits, waits, linearize, slices, tails, reads: finite };
  const get = (path: string, send: (ctx: Context) => Promise<void>): void =>
    void router.get(path, readsQuery(forward === undefined ? send : orForwarded(send, forward)));
  get('/messages', (ctx) => sendEntries(ctx, reading));
  // A request for one entry is not refused by MAX_READERS.
  get('/messages/:seq', (ctx) => sendEntry(ctx, reading, seqParameter(ctx.params.seq)));
  get('/streams/:name', (ctx) => sendStream(ctx, reading));
  const shown: ListParts['shown'] = (ctx, query, route) => positionOnceShown(ctx, query, route, reading);
  const parts = { ...reading, shown };
  get('/stream-pages', (ctx) => sendStreamPages(ctx, parts));
  addListRoutes(get, parts);
  return following;
}

const refuseLinearizable: Linearize = async (_, kind) =>
  kind === 'default' ? null : { kind: PROBLEM_KINDS.noMaster, detail: 'this node serves no linearizable reads' };

function orForwarded(
  send: (ctx: Context) => Promise<void>,
  forward: (ctx: Context) => Promise<void> | null,
): typeof send {
  return (ctx) =>
    send(ctx).catch((error: unknown) => {
      const forwarded = error instanceof UnconfirmedRead ? forward(ctx) : null;
      if (forwarded === null) throw error;
      return forwarded;
    });
}

async function sendStream(ctx: Context, reading: Reading): Promise<void> {
  const { reader } = reading;
  const stream = streamParameter(ctx.params.name);
  permitRead(ctx, { stream });
  const read = parseQuery(STREAM_QUERY, ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  const asked = { ...EVERYTHING, ...read.data };
  checkLog(asked.log, reader);
  const query = await withConsistency(ctx, asked, 'query', reading);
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
