/**
 * Follows the log over server-sent events. The id of an event is a resume token: after a lost
 * connection the tail goes on behind the last event that was handed over, at any node, so that no
 * entry is skipped or repeated.
 */
import type { Entry } from './answers';
import { abortedError, cutOffError, errorOf, type Problem, RlogError, refusalOf } from './errors';
import { linesOf } from './lines';
import type { Nodes } from './nodes';
import { checked, type Names } from './options';
import { isPassing, pause } from './retries';

/** What a tail hands over. `token` resumes behind it: `tail({ after: token })`. */
export type TailEvent =
  | { readonly type: 'entry'; readonly entry: Entry; readonly token: string }
  /** Drop every entry from seq `from` on; the entries that replace them follow. */
  | {
      readonly type: 'reset';
      readonly reason: 'cut' | 'other-log' | 'trimmed';
      readonly from: number;
      readonly head: number;
      readonly token: string;
    };

export interface TailOptions {
  /** First seq; the first one that is kept, when left out. */
  readonly from?: number | undefined;
  /** Token of the last event that was seen, or a seq; takes precedence over `from`. */
  readonly after?: string | number | undefined;
  /** Only entries that are known to be committed. */
  readonly committed?: boolean | undefined;
  /** Ends the tail without an error. */
  readonly signal?: AbortSignal | undefined;
}

const TAIL: Names<TailOptions> = { from: true, after: true, committed: true, signal: true };

/** A node sends a comment every 15 s. */
const SILENT_MS_MAX = 45_000;

/**
 * Goes on until the signal aborts or the iteration is ended.
 * @throws RlogError when a node refuses it, or none answers within the budget
 */
export async function* tailOf(nodes: Nodes, options: TailOptions): AsyncGenerator<TailEvent, void> {
  const { signal } = checked('tail', options, TAIL);
  let token = options.after === undefined ? null : String(options.after);
  let retries = nodes.retries();
  while (!signal?.aborted) {
    let failure: RlogError;
    const { turns } = nodes;
    try {
      for await (const event of eventsOf(nodes, options, token)) {
        if (signal?.aborted) return;
        retries = nodes.retries();
        token = event.token;
        yield event;
      }
      failure = cutOffError('the node', new Error('the stream ended'));
    } catch (error) {
      if (signal?.aborted) return;
      if (!(error instanceof RlogError)) throw error;
      failure = error;
    }
    const pauseMs = isPassing(failure) ? retries.afterFailure(failure) : null;
    if (pauseMs === null) throw failure.withStored(false);
    nodes.turn(turns);
    await pause(pauseMs, signal);
  }
}

/** The events of one connection. */
async function* eventsOf(nodes: Nodes, options: TailOptions, token: string | null): AsyncGenerator<TailEvent> {
  const { from, committed = false, signal } = options;
  const response = await nodes.ask({
    path: `/messages?${token === null && from !== undefined ? `from=${from}&` : ''}committed=${committed}`,
    headers: { Accept: 'text/event-stream', ...(token !== null && { 'Last-Event-ID': token }) },
    signal,
  });
  if (!response.ok) throw await refusalOf(response);
  const event = { type: '', id: '', data: '' };
  for await (const line of linesOf(response, SILENT_MS_MAX)) {
    if (line !== '') take(line, event);
    else if (event.data !== '') {
      yield tailEventOf(event);
      event.type = '';
      event.data = '';
    }
  }
  if (signal?.aborted) throw abortedError(signal, false);
}

interface SentEvent {
  type: string;
  id: string;
  data: string;
}

/** Nodes write each field in one line, with a space behind the colon. */
function take(line: string, event: SentEvent): void {
  const value = line.slice(line.indexOf(':') + 2);
  if (line.startsWith('data:')) event.data = value;
  else if (line.startsWith('id:')) event.id = value;
  else if (line.startsWith('event:')) event.type = value;
}

function tailEventOf({ type, id: token, data }: SentEvent): TailEvent {
  const value: unknown = JSON.parse(data);
  if (type === 'error') throw errorOf(value as Problem);
  if (type === 'reset') return { ...(value as Omit<TailEvent & { type: 'reset' }, 'type' | 'token'>), type, token };
  return { type: 'entry', entry: value as Entry, token };
}
