/**
 * Sends requests to the nodes of a log: to one that answers, and what only the master does to the
 * master. A node that is not the master redirects (307); the address is remembered until the master
 * fails.
 */
import { abortedError, lostError, RlogError, refusalOf } from './errors';
import { Liveness } from './liveness';
import { isPassing, pause, Retries } from './retries';

const REDIRECTS_MAX = 5;

interface NodesOptions {
  /** Without a slash at the end. */
  readonly urls: readonly string[];
  readonly token: string | null;
  readonly retryMs: number;
  readonly fetch: typeof fetch;
}

export interface Ask {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With the query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal | undefined;
  readonly isForMaster?: boolean;
  /** Sent twice it does the same as sent once; left out: GET and PUT do. */
  readonly isRepeatable?: boolean;
  /** The body comes while the node works: it is watched until `signal` aborts, which must happen. */
  readonly isSlowBody?: boolean;
}

export class Nodes {
  /** How often a failure has made the calls turn to the next node. */
  turns = 0;
  private master: string | null = null;
  private readonly liveness: Liveness;

  constructor(private readonly options: NodesOptions) {
    this.liveness = new Liveness(options.fetch);
  }

  /** The retries of a new call. */
  retries(): Retries {
    return new Retries(this.options.retryMs, this.options.urls.length);
  }

  /**
   * After a failure: forgets the master, and turns to the next node. Calls that fail together turn once.
   * @param turns as they were when the call began
   */
  turn(turns: number): void {
    if (turns !== this.turns) return;
    this.master = null;
    this.turns += 1;
  }

  /** Resolves with a 2xx answer. Retries within the budget. @throws RlogError */
  async request(ask: Ask): Promise<Response> {
    const { signal, method = 'GET', isRepeatable = method === 'GET' || method === 'PUT' } = ask;
    // It is sent once, so not to a node that hangs: this finds one that answers.
    if (!isRepeatable && this.master === null) await this.request({ path: '/livez', signal });
    const retries = this.retries();
    let mayBeDone = false;
    for (;;) {
      const { turns } = this;
      const answer = await this.attempt(ask);
      if (!(answer instanceof RlogError)) return answer;
      const error = method === 'GET' ? answer.withStored(false) : answer;
      const mayRepeat = isPassing(error) && (isRepeatable || error.stored === false);
      const pauseMs = mayRepeat ? retries.afterFailure(answer) : null;
      if (isPassing(error)) this.turn(turns);
      if (pauseMs === null) throw mayBeDone && error.stored === false ? error.withStored('unknown') : error;
      mayBeDone ||= error.stored !== false;
      await pause(pauseMs, signal);
    }
  }

  private async attempt(ask: Ask): Promise<Response | RlogError> {
    try {
      const response = await this.ask(ask);
      return response.ok ? response : await refusalOf(response);
    } catch (error) {
      if (error instanceof RlogError) return error;
      throw error;
    }
  }

  /** One request, redirects followed; any status. @throws RlogError when there is no answer */
  async ask(ask: Ask): Promise<Response> {
    const { urls } = this.options;
    let base = (ask.isForMaster ? this.master : null) ?? urls[this.turns % urls.length] ?? '';
    for (let hops = 0; ; hops += 1) {
      let response = await this.fetchFrom(base, ask, 'manual');
      let next = baseOf(response.headers.get('Location'), ask.path);
      // A browser hides where a redirection leads until it has followed it, without the token.
      const isHidden = response.type === 'opaqueredirect';
      if (isHidden) {
        response = await this.fetchFrom(base, ask, 'follow');
        next = baseOf(response.url, ask.path);
      }
      const isRedirected = isHidden || response.status === 307;
      if (!isRedirected || next === null || hops === REDIRECTS_MAX || this.wouldLeak(base, next)) return response;
      this.master = next;
      if (isHidden && response.status !== 401) return response;
      await response.body?.cancel();
      base = next;
    }
  }

  /** No token goes from an encrypted connection to one that is not. */
  private wouldLeak(from: string, to: string): boolean {
    return this.options.token !== null && from.startsWith('https:') && !to.startsWith('https:');
  }

  private async fetchFrom(base: string, ask: Ask, redirect: 'manual' | 'follow'): Promise<Response> {
    const { method = 'GET', path, body, signal, isSlowBody = false } = ask;
    const { token, fetch } = this.options;
    const headers = { ...ask.headers, ...(token !== null && { Authorization: `Bearer ${token}` }) };
    if (signal?.aborted) throw abortedError(signal, false);
    const hangUp = new AbortController();
    const unwatch = this.liveness.watch(base, (error) => hangUp.abort(error));
    if (isSlowBody) signal?.addEventListener('abort', unwatch, { once: true });
    try {
      const more = {
        ...(body !== undefined && { body }),
        signal: signal ? AbortSignal.any([signal, hangUp.signal]) : hangUp.signal,
      };
      const response = await fetch(`${base}${path}`, { method, headers, redirect, ...more });
      if (!isSlowBody || !response.ok) unwatch();
      return response;
    } catch (error) {
      unwatch();
      if (signal?.aborted) throw abortedError(signal, 'unknown');
      const reason: unknown = hangUp.signal.reason;
      throw reason instanceof RlogError ? reason : lostError(base, error);
    }
  }
}

/** The address of the node in a URL that ends with `path`; null when it does not. */
function baseOf(url: string | null, path: string): string | null {
  return url?.endsWith(path) && /^https?:/.test(url) ? url.slice(0, -path.length) : null;
}
