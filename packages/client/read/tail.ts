/**
 * Implements `tail()`: follows the log over server-sent events.
 *
 * The id of each event is a resume token. After a lost connection, the tail continues at any node after the
 * last event that it has yielded, so no entry is skipped or repeated. Before the first event it uses the
 * token of its start, so even an idle tail notices a log with another history.
 *
 * A node that receives no new entries says so in a `stale` comment. The tail then moves as soon as there is a
 * better node.
 */

import type { Entry } from '../answers';
import { cutOffError, errorOf, type Problem } from '../errors';
import { checked, type Names } from '../options';
import { stateIn } from '../transport/cluster';
import type { Contact } from '../transport/outages';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import { Iteration } from './abandon';
import { createParser, type EventSourceMessage } from './event-stream';
import { FILTER, type Filter, filterQuery, ignoredError } from './filter';
import { fromOldest, type Resolved } from './oldest';
import { headerIn } from './read';
import type { ReadRouter } from './read-router';
import { checkStart } from './start';
import { TailContact } from './tail-contact';
import { type Time, timeText } from './time';

/**
 * An event of `tail()`: an entry, or a reset. Pass its `token` as `after` to resume after the event.
 *
 * A reset means that the tail continues at seq `from`. With the reason `cut` or `other-log`, discard what you
 * have read from that seq on; the current entries follow. With `trimmed`, the entries before `from` are no
 * longer available.
 */
export type TailEvent<Read = Entry> =
  | { readonly type: 'entry'; readonly entry: Read; readonly token: string }
  | {
      readonly type: 'reset';
      /**
       * `cut`: entries were truncated, as by a failover. `other-log`: the log was replaced. `trimmed`:
       * entries that the tail has not yielded were trimmed.
       */
      readonly reason: 'cut' | 'other-log' | 'trimmed';
      /** The seq at which the tail continues. */
      readonly from: number;
      /** The last seq of the log, as far as the node knows. */
      readonly head: number;
      /**
       * With the reason `trimmed`, the seq of the last ordinary entry that was trimmed. The trimmed entries
       * after it were only the positions and fences of consumers.
       */
      readonly lastInput?: number;
      readonly token: string;
    };

/**
 * An event that only a tail with a filter yields: every match up to `seq` has been yielded. Pass its `token`
 * as `after` to resume without scanning those entries again.
 */
export interface TailProgress {
  readonly type: 'progress';
  readonly seq: number;
  /**
   * The highest seq that was scanned, not counting the positions and fences of consumers; 0 if there is none
   * yet.
   */
  readonly input: number;
  readonly token: string;
}

/** The options of `tail()`, apart from the filters. */
export interface TailOptions {
  /** The seq to begin at. The default is the first retained seq, or 1 with `stream`. */
  readonly from?: number | undefined;
  /**
   * The version of `stream` to begin at, or `'oldest'` for its oldest retained version. It needs `stream`,
   * and cannot be combined with `from` or `fromTime`.
   */
  readonly fromVersion?: number | 'oldest' | undefined;
  /**
   * Begins with the first entry whose `ts` is not earlier than this time. It cannot be combined with `from`
   * or `fromVersion`. The start is exact only where the timestamps ascend.
   */
  readonly fromTime?: Time | undefined;
  /**
   * Resumes after the event with this `token`, or after this seq. It takes precedence over `from` and
   * `fromTime`. Prefer a token, with which the tail also notices entries that were replaced meanwhile.
   */
  readonly after?: string | number | undefined;
  /** Selects the entries of this stream. `from` then defaults to 1. */
  readonly stream?: string | undefined;
  /**
   * If false, the tail also yields uncommitted entries, which a failover can discard with a `reset`. The
   * default is true.
   */
  readonly committed?: boolean | undefined;
  /** Aborting this signal ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a tail without a filter, which yields no `progress` events. */
export type UnfilteredTailOptions = TailOptions & { readonly [Name in keyof Filter]?: undefined };

/** The options of a tail that may have a filter. With a filter, it also yields `progress` events. */
export interface FilteredTailOptions extends TailOptions, Filter {}

/**
 * The internal options with which consumers and subscriptions tie a tail to one log before it has a resume
 * token.
 */
export interface TailStart {
  /** A position or token that the log must hold. It is sent as `holds` until the tail has a resume token. */
  readonly anchor?: string | undefined;
  /** Receives the resume token of the tail's start, if the node sends one. */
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

/** The longest silence that a tail's connection may have. A node sends keep-alives far more often. */
const SILENT_MS_MAX = 45_000;

/** Returns whether the text is a resume token, which names an entry and its log, and not a bare seq. */
export function isToken(text: string): boolean {
  return /^\d+-\w+\.\w+\.[\w~]*\.[\w~]*$/.test(text);
}

/**
 * Returns the resume token within a subscription's token. A subscription appends `@` and hashes of its input
 * (its stream, prefixes or types), to notice when it is resumed with another input.
 */
export function withoutInput(token: string): string {
  return token.replace(/@\w+$/, '');
}

/**
 * Yields the events of a tail until the signal aborts or the caller ends the iteration.
 * @throws RlogError if a node refuses the tail, or no node answers within the retry budget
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
  const { from, fromVersion, after, stream, committed = true, signal } = checked('tail', options, TAIL);
  checkStart(options);
  const fromTime = options.fromTime && timeText(options.fromTime);
  const selection = { ...filterQuery(options), ...(fromVersion !== undefined && { fromVersion }) };
  let token = after === undefined ? null : withoutInput(String(after));
  // If the requested start is beyond the commit, the node sends the commit's token as the start token. A
  // reconnect with that token delivers entries before the requested start. Events below `firstSeq` are
  // therefore dropped, until the first event has been yielded.
  let firstSeq = token === null ? (from ?? 0) : Number.parseInt(token, 10) + 1;
  const spec = (): RequestSpec => ({
    path: '/messages',
    query: {
      ...(token === null && { from, fromTime }),
      ...(!isToken(token ?? '') && { holds: anchor }),
      committed,
      stream,
      ...selection,
    },
    headers: { Accept: 'text/event-stream', ...(token !== null && { 'Last-Event-ID': token }) },
  });
  const { nodes } = router;
  let baseUrl = '';
  const exchange = router.route((each, attempt) => nodes.exchange(each, attempt));
  const read = (reply: Reply, contact: Contact | undefined): AsyncIterable<TailEvent | TailProgress> => {
    const startsAtTime = token === null && fromTime !== undefined;
    const names = [...Object.keys(selection), ...(startsAtTime ? ['fromTime'] : [])];
    // The events do not show whether these parameters were applied, so a node's headers are required.
    if (names.length > 0 && !reply.headers.has('Rlog-First')) throw ignoredError(reply.baseUrl, names);
    // `headerIn` throws if the start token is missing, because a reconnect without it would resolve the time
    // again. Only a blank node, whose head is 0, has no token.
    if (startsAtTime && reply.headers.get('Rlog-Head') !== '0') headerIn(reply, 'Rlog-Position');
    // `TailContact` reports an outage to a consumer or a subscription if the node stops receiving entries.
    // Some tails do not show every entry that their node receives, so `TailContact` must ask for the node's
    // head. The tail of a stream omits other streams, and a tail that starts beyond the head omits the
    // entries before its start.
    const omitsEntries = stream !== undefined || stateIn(reply.headers).head < Number.parseInt(token ?? '0', 10);
    const start = isToken(token ?? '') ? null : reply.headers.get('Rlog-Position');
    if (start !== null) onStart?.(start);
    token = start ?? token;
    const isReconnect = baseUrl !== '';
    if (isReconnect) onResume?.();
    baseUrl = reply.baseUrl;
    const headOf = omitsEntries ? () => router.headOf(reply.baseUrl, signal) : null;
    const tailContact = contact && new TailContact(reply, contact, headOf);
    return eventsOf(reply, (stale) => router.leave(reply.baseUrl, stale, { signal }), tailContact);
  };
  // A node may hold the request until it has the anchor's entry. If that wait times out, the tail asks again.
  const call = { signal, iteration, exchange, wait: anchor ? 'unbounded' : undefined } as const;
  try {
    // The inner loop ends normally when the tail leaves a stale node. The next round connects again, and
    // `spec` then sends the latest token.
    for (;;) {
      for await (const event of nodes.stream(spec, read, call)) {
        if (stream !== undefined && event.type === 'entry' && event.entry.stream !== stream)
          throw ignoredError(baseUrl, ['stream']);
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

/** Returns whether the event concerns only entries below this seq. */
function isBefore(event: TailEvent | TailProgress, seq: number): boolean {
  if (event.type === 'reset') return event.reason === 'trimmed' && event.from <= seq;
  return (event.type === 'entry' ? event.entry.seq : event.seq) < seq;
}

/**
 * Yields the events of one connection. It returns when the node is stale and `leave` has found a better node.
 */
async function* eventsOf(
  reply: Reply,
  leave: (stale: string) => Promise<boolean>,
  tailContact: TailContact | undefined,
): AsyncGenerator<TailEvent | TailProgress, void> {
  const events: EventSourceMessage[] = [];
  const comments: string[] = [];
  const parser = createParser({ onEvent: (event) => events.push(event), onComment: (text) => comments.push(text) });
  tailContact?.expectBytes();
  for await (const text of reply.texts(SILENT_MS_MAX)) {
    parser.feed(text);
    const stale = comments
      .splice(0)
      .find((comment) => comment.startsWith('stale '))
      ?.slice('stale '.length);
    tailContact?.record(events.length > 0, stale);
    for (const event of events.splice(0)) yield tailEventOf(event);
    if (stale !== undefined && (await leave(stale))) return;
    if (stale === 'lagging') await tailContact?.checkHead();
    tailContact?.expectBytes();
  }
  throw cutOffError(reply.baseUrl, new Error('the stream ended'));
}

function tailEventOf({ event: type, id: token = '', data }: EventSourceMessage): TailEvent | TailProgress {
  const value: unknown = JSON.parse(data);
  if (type === 'error') throw errorOf(value as Problem);
  if (type === 'reset' || type === 'progress') return { ...(value as object), type, token } as TailEvent | TailProgress;
  return { type: 'entry', entry: value as Entry, token };
}
