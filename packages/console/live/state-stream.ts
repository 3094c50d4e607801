/**
 * Follows the event stream `GET /state` of the node that serves the page, and reconnects when it ends. It
 * uses `fetch`, because an `EventSource` cannot send a token.
 *
 *     connecting ──events──▶ following ──the stream ends──▶ connecting
 *         └──a refusal, no answer, or silence──▶ waiting ──after a growing backoff──▶ connecting
 *
 * A refused token is tried again too, because the node's tokens can change while it runs.
 */
import { createParser } from 'eventsource-parser';
import { pause } from '#client/transport/retries';
import type { StateEvent } from '#node/state/report';
import { Refusal } from '../model/source';
import { type KnownState, withEvent } from './known-state';
import { authorizationOf } from './node-requests';

/** An update from the stream. It is plain data, because it is posted from a worker to a page. */
export interface StateUpdate {
  /** The state of the cluster, or null if there is no connection. `refusal` then says why. */
  readonly state: KnownState | null;
  readonly refusal: { readonly kind: 'token' | 'unreachable'; readonly message: string } | null;
}

interface StreamOptions {
  /** The URL of the page's folder. It ends with a slash. */
  readonly baseUrl: string;
  /** The access token, or null if the user has given none. */
  readonly token: string | null;
  readonly onUpdate: (update: StateUpdate) => void;
}

/**
 * A connection is dropped after this silence. Even an idle node sends a keep-alive about three times a
 * second.
 */
const SILENT_MS_MAX = 3_000;
const RETRY_MS = { first: 250, max: 4_000 };

/** The stream connects as soon as it is constructed. `end` stops it without a final update. */
export class StateStream {
  private readonly ending = new AbortController();
  private retryMs = RETRY_MS.first;

  constructor(private readonly options: StreamOptions) {
    void this.run();
  }

  end(): void {
    this.ending.abort();
  }

  private async run(): Promise<void> {
    const { signal } = this.ending;
    while (!signal.aborted) {
      const ended = await this.follow().catch((error: unknown) => ({ refusal: failureOf(error) }));
      if (signal.aborted) return;
      if (ended.refusal === null) continue;
      this.options.onUpdate({ state: null, refusal: ended.refusal });
      await pause(this.retryMs, signal);
      this.retryMs = Math.min(2 * this.retryMs, RETRY_MS.max);
    }
  }

  /**
   * Reads one connection to its end. The refusal is null if the node closed the stream cleanly after at least
   * one event. A node does that when it changes its role, so the caller reconnects at once without reporting
   * a failure.
   */
  private async follow(): Promise<Pick<StateUpdate, 'refusal'>> {
    const { baseUrl, token } = this.options;
    const connection = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    const disconnect = () => {
      clearTimeout(timer);
      connection.abort();
    };
    timer = setTimeout(disconnect, SILENT_MS_MAX);
    this.ending.signal.addEventListener('abort', disconnect);
    try {
      const headers = { Accept: 'text/event-stream', ...authorizationOf(token) };
      const response = await fetch(`${baseUrl}state`, { headers, signal: connection.signal, cache: 'no-store' });
      if (!response.ok || response.body === null) return { refusal: await refusalOf(response, token) };
      let state: KnownState | null = null;
      for await (const event of eventsOf(response.body)) {
        clearTimeout(timer);
        timer = setTimeout(disconnect, SILENT_MS_MAX);
        if (event === null) continue;
        this.retryMs = RETRY_MS.first;
        state = withEvent(state, event, Date.now());
        this.options.onUpdate({ state, refusal: null });
      }
      return { refusal: state === null ? unreachable('The node closed the connection.') : null };
    } finally {
      clearTimeout(timer);
      this.ending.signal.removeEventListener('abort', disconnect);
    }
  }
}

/** Yields the server-sent events of a body, and null for each keep-alive comment. */
async function* eventsOf(body: ReadableStream<Uint8Array>): AsyncGenerator<StateEvent | null> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  const events: (StateEvent | null)[] = [];
  const parser = createParser({
    onEvent: ({ data }) => events.push(JSON.parse(data) as StateEvent),
    onComment: () => events.push(null),
  });
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    parser.feed(decoder.decode(value, { stream: true }));
    yield* events.splice(0);
  }
}

async function refusalOf(response: Response, token: string | null): Promise<StateUpdate['refusal']> {
  const problem = (await response.json().catch(() => ({}))) as { readonly detail?: string };
  // The page keeps only a token that the node has once accepted.
  if (response.status === 401)
    return {
      kind: 'token',
      message: token === null ? 'This node requires a token.' : 'The token is no longer accepted.',
    };
  const message = problem.detail ?? `The node answered ${response.status}.`;
  return { kind: response.status === 403 ? 'token' : 'unreachable', message };
}

function failureOf(error: unknown): NonNullable<StateUpdate['refusal']> {
  const isBadToken = error instanceof Refusal && error.kind === 'token';
  return isBadToken ? { kind: 'token', message: error.message } : unreachable(String(error));
}

function unreachable(why: string): NonNullable<StateUpdate['refusal']> {
  return { kind: 'unreachable', message: `This node does not answer. ${why}` };
}
