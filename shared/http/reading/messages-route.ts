/** Serves `GET /messages`, as a finite read (finite-read.ts) or as a tail (tail-start.ts). */
import type { Context } from 'koa';
import { permitRead } from '../grants/permit';
import { invalidRequest, PROBLEM_KINDS, ProblemError } from '../problem';
import { queryIn } from '../query';
import { withConsistency } from './confirmation';
import { filterOf } from './filters/filter';
import { isLookup, sendPage, viewOf } from './finite-read';
import { setFilterCount } from './headers';
import { queuedLookups } from './limits/queued-lookups';
import { EVERYTHING, parseReadingQuery, type ReadingQuery, refusedByTails } from './query';
import { checkLog, positionFor, type Reading, waitForRequired } from './shown';
import { type ReadRequest, withTimeStart } from './start';
import { type EntryFormat, JSON_ARRAY, JSON_LINES } from './stream';
import { EVENT_STREAM } from './tail';
import { resumePoint, sendTail } from './tail-start';

const FORMATS: readonly EntryFormat[] = [JSON_ARRAY, JSON_LINES];
const CONTENT_TYPES = [...FORMATS.map(({ mediaType }) => mediaType), EVENT_STREAM];
/** The content types without their charset, which is how most clients ask for them. */
const MEDIA_TYPES = CONTENT_TYPES.map((type) => type.replace(/;.*/, ''));

/**
 * Serves `GET /messages`, and starts again if the log changes before the response begins.
 * @param attempt counts the starts, so that a filtered read can give up if trims keep overtaking its scan
 */
export async function sendEntries(ctx: Context, reading: Reading, attempt = 1): Promise<void> {
  const { reader } = reading;
  const format = formatFor(ctx);
  const asked = queryOf(ctx);
  const faults = format === 'events' ? refusedByTails(asked) : [];
  if (faults.length > 0) throw new ProblemError(invalidRequest(faults));
  // A *lookup* selects at most one entry, by id or seq. The caller's grant has to cover only that entry, so
  // it is checked later, when the entry has been found.
  if (format === 'events' || !isLookup(asked)) permitRead(ctx, asked);
  checkLog(asked.log, reader);
  const isQuery = format !== 'events' && (asked.stream !== null || asked.id !== null || filterOf(asked) !== null);
  const query = await withConsistency(ctx, asked, isQuery ? 'query' : 'plain', reading);
  const isStillHeld = await waitForRequired(ctx, query, reading);
  const waited = { asked, query, isStillHeld, attempt };
  // A tail that resumes ignores `fromTime`.
  const isTimed = query.fromTime !== null && (format !== 'events' || resumePoint(ctx) === null);
  const request = isTimed
    ? await withTimeStart(waited, format === 'events', queuedLookups(reader, reading.reads.of(ctx)))
    : waited;
  const isSent =
    format === 'events' ? sendTail(ctx, request, reading) : await sendFinite(ctx, request, format, reading);
  if (isSent) return;
  return sendEntries(ctx, reading, attempt + 1);
}

/** Resolves with false when the log has changed under the read, which must then start again. */
async function sendFinite(ctx: Context, request: ReadRequest, format: EntryFormat, reading: Reading): Promise<boolean> {
  const { reader } = reading;
  // `lookUp` may run the callback several times while it loads index blocks, and the log can change in
  // between. The check and the position therefore belong inside the callback.
  const view = await reader.lookUp(() =>
    request.isStillHeld() ? viewOf(request, positionFor(ctx, request.query, reader), reader) : null,
  );
  return view !== null && sendPage(ctx, view, format, reading);
}

function formatFor(ctx: Context): EntryFormat | 'events' {
  const { accept = JSON_ARRAY.mediaType } = ctx.headers;
  const exactMatch = CONTENT_TYPES[MEDIA_TYPES.indexOf(accept)];
  const accepted = exactMatch ?? ctx.accepts(CONTENT_TYPES);
  if (accepted === EVENT_STREAM) return 'events';
  const format = FORMATS.find(({ mediaType }) => mediaType === accepted);
  if (format !== undefined) return format;
  const detail = `entries are available as ${MEDIA_TYPES.join(' or ')}, not as ${ctx.get('Accept')}`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notAcceptable, detail });
}

function queryOf(ctx: Context): ReadingQuery {
  if (ctx.querystring === '') return EVERYTHING;
  const given = queryIn(ctx);
  setFilterCount(ctx, given);
  const read = parseReadingQuery(given);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.query;
}
