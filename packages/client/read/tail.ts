/**
 * Follows the log over server-sent events. The id of an event is a resume token: after a lost
 * connection the tail goes on behind the last event that was handed over, at any node, so that no
 * entry is skipped or repeated. Before the first event it has the token of its start, so an idle tail
 * notices another history too. A node that new entries do not reach says so in a comment, and the
 * tail moves as soon as there is a better one.
 */

import { createParser, type EventSourceMessage } from 'eventsource-parser';
import type { Entry } from '../answers';
import { cutOffError, errorOf, type Problem, RlogError } from '../errors';
import { checked, type Names } from '../options';
import { stateIn } from '../transport/cluster';
import type { Contact } from '../transport/outages';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import { Iteration } from './abandon';
import { explainOldNode, FILTER, type Filter, filterQuery, ignoredError } from './filter';
import { fromOldest, type Resolved } from './oldest';
import { headerIn } from './read';
import type { ReadRouter } from './read-router';
import { checkStart } from './start';
import { TailContact } from './tail-contact';

/** What a tail hands over. `token` resumes behind it: `tail({ after: token })`. */
export type TailEvent<Read = Entry> =
  | { readonly type: 'entry'; readonly entry: Read; readonly token: string }
  /** Drop every entry from seq `from` on; the entries that replace them follow. */
  | {
      readonly type: 'reset';
      readonly reason: 'cut' | 'other-log' | 'trimmed';
      readonly from: number;
      readonly head: number;
      /** With `trimmed`: the trimmed entries after this seq were only the positions and fences of consumers. */
      readonly lastInput?: number;
      readonly token: string;
    };

/** Only from a tail with a filter: it has handed over every match up to `seq`. */
export interface TailProgress {
  readonly type: 'progress';
  readonly seq: number;
  /** The highest seq that it has passed, but for the positions and fences of consumers; 0: none yet. */
  readonly input: number;
  readonly token: string;
}

export interface TailOptions {
  /** First seq; the first one that is kept, when left out. */
  readonly from?: number | undefined;
  /** With `stream`, in place of `from`: the version to begin at, or the oldest one that is retained. */
  readonly fromVersion?: number | 'oldest' | undefined;
  /** In place of `from`: begin with the first entry whose `ts` is not earlier. */
  readonly fromTime?: Date | undefined;
  /** Token of the last event that was seen, or a seq; takes precedence over `from` and `fromTime`. */
  readonly after?: string | number | undefined;
  /** Only the entries of this stream. `from` then defaults to 1. */
  readonly stream?: string | undefined;
  /** Only entries that are known to be committed. The default is true with `stream` or `prefix`. */
  readonly committed?: boolean | undefined;
  /** Ends the tail without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a tail that reports no progress. */
export type UnfilteredTailOptions = TailOptions & { readonly [Name in keyof Filter]?: undefined };

export interface FilteredTailOptions extends TailOptions, Filter {}

/** How a tail that has no token yet is tied to its log. */
export interface TailStart {
  /** A position, as in `holds`, that the log must hold. */
  readonly anchor?: string | undefined;
  /** Gets the token of the start, if the node sends one. */
  readonly onStart?: ((token: string) => void) | undefined;
  /** Called when the tail continues on another connection. */
  readonly onResume?: (() => void) | undefined;
}

const TAIL: Names<FilteredTailOptions> = {
  from: true,
  fromVersion: true,
  fromTime: true,
  after: true,
  committed: true,
  signal: true,
  stream: true,
  ...FILTER,
};

/** A node of 0.3.0 sends a comment only every 15 s. */
const SILENT_MS_MAX = 45_000;

/** Whether a position to resume at names an entry and its log, which a seq does not. */
export function isToken(text: string): boolean {
  return /^\d+-\w+\.\w+\.[\w~]*\.[\w~]*$/.test(text);
}

/** The resume token in a subscription's token, which ends with a digest of its input. */
export function withoutInput(token: string): string {
  return token.replace(/@\w+$/, '');
}

/**
 * Goes on until the signal aborts or the iteration is ended.
 * @throws RlogError when a node refuses it, or none answers within the budget
 */
export function tailOf(
  router: ReadRouter,
  options: FilteredTailOptions,
  start: TailStart = {},
): AsyncGenerator<TailEvent | TailProgress, void> {
  return Iteration.of((iteration) => fromOldest(options, (tail) => follow(router, tail, start, iteration)));
}

async function* follow(
  router: ReadRouter,
  options: Resolved<FilteredTailOptions>,
  { anchor, onStart, onResume }: TailStart,
  iteration: Iteration,
): AsyncGenerator<TailEvent | TailProgress, void> {
  const { from, fromVersion, after, stream, prefix, signal } = checked('tail', options, TAIL);
  const { committed = stream !== undefined || prefix !== undefined } = options;
  checkStart(options);
  const fromTime = options.fromTime?.toISOString();
  const recent = { ...filterQuery(options), ...(fromVersion !== undefined && { fromVersion }) };
  let token = after === undefined ? null : withoutInput(String(after));
  // The token of the start is never beyond the commit, so it may lead to earlier entries than were asked for.
  let firstSeq = token === null ? (from ?? 0) : Number.parseInt(token, 10) + 1;
  const spec = (): RequestSpec => ({
    path: '/messages',
    query: {
      ...(token === null && { from, fromTime }),
      ...(!isToken(token ?? '') && { holds: anchor }),
      committed,
      stream,
      ...recent,
    },
    headers: { Accept: 'text/event-stream', ...(token !== null && { 'Last-Event-ID': token }) },
  });
  const { nodes } = router;
  let baseUrl = '';
  const exchange = router.route((each, attempt) => nodes.exchange(each, attempt).catch(explainOldNode));
  const read = (reply: Reply, contact: Contact | undefined): AsyncIterable<TailEvent | TailProgress> => {
    const isTimed = token === null && fromTime !== undefined;
    const names = [...Object.keys(recent), ...(isTimed ? ['fromTime'] : [])];
    if (names.length > 0 && !reply.headers.has('Rlog-First')) throw ignoredError(reply.baseUrl, names);
    // Without the token, a reconnect would resolve the time again. Only a blank node has none.
    if (isTimed && reply.headers.get('Rlog-Head') !== '0') headerIn(reply, 'Rlog-Position');
    // The tail of a stream omits other entries, and one that starts beyond the node's head omits those
    // before.
    const omitsEntries = stream !== undefined || stateIn(reply.headers).head < Number.parseInt(token ?? '0', 10);
    const start = isToken(token ?? '') ? null : reply.headers.get('Rlog-Position');
    if (start !== null) onStart?.(start);
    token = start ?? token;
    if (baseUrl !== '') onResume?.();
    baseUrl = reply.baseUrl;
    const headOf = omitsEntries ? () => router.headOf(reply.baseUrl, signal) : null;
    const report = contact && new TailContact(reply, contact, headOf);
    return eventsOf(reply, (stale) => router.leave(reply.baseUrl, stale, { signal }), report);
  };
  const call = { signal, iteration, exchange, wait: anchor ? 'unbounded' : undefined } as const;
  try {
    for (;;) {
      for await (const event of nodes.stream(spec, read, call)) {
        if (stream !== undefined && event.type === 'entry' && event.entry.stream !== stream)
          throw new RlogError(`${baseUrl} ignores the parameter stream: upgrade it`, false);
        if (isBefore(event, firstSeq)) continue;
        firstSeq = 0;
        token = event.token;
        yield event;
      }
    }
  } catch (error) {
    if (!signal?.aborted && !iteration.isAbandoned) throw error;
  }
}

/** Whether the event concerns only entries below this seq. */
function isBefore(event: TailEvent | TailProgress, seq: number): boolean {
  if (event.type === 'reset') return event.reason === 'trimmed' && event.from <= seq;
  return (event.type === 'entry' ? event.entry.seq : event.seq) < seq;
}

/** The events of one connection. Ends when the node is stale and `leave` has found another one. */
async function* eventsOf(
  reply: Reply,
  leave: (stale: string) => Promise<boolean>,
  report: TailContact | undefined,
): AsyncGenerator<TailEvent | TailProgress, void> {
  const events: EventSourceMessage[] = [];
  const comments: string[] = [];
  const parser = createParser({ onEvent: (event) => events.push(event), onComment: (text) => comments.push(text) });
  report?.expectBytes();
  for await (const text of reply.texts(SILENT_MS_MAX)) {
    parser.feed(text);
    const stale = comments
      .splice(0)
      .find((comment) => comment.startsWith('stale '))
      ?.slice('stale '.length);
    report?.record(events.length > 0, stale);
    for (const event of events.splice(0)) yield tailEventOf(event);
    if (stale !== undefined && (await leave(stale))) return;
    if (stale === 'lagging') await report?.checkHead();
    report?.expectBytes();
  }
  throw cutOffError(reply.baseUrl, new Error('the stream ended'));
}

function tailEventOf({ event: type, id: token = '', data }: EventSourceMessage): TailEvent | TailProgress {
  const value: unknown = JSON.parse(data);
  if (type === 'error') throw errorOf(value as Problem);
  if (type === 'reset' || type === 'progress') return { ...(value as object), type, token } as TailEvent | TailProgress;
  return { type: 'entry', entry: value as Entry, token };
}
