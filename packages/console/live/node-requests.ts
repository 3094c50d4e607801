/**
 * Sends the requests of the page to the node that serves it, which passes on what is for others
 * (`/nodes/<id>/…`): a page may call its own origin only.
 */
import { Refusal } from '../model/source';

export interface RequestSpec {
  /** Node that it is for; null: the one that serves the page. */
  readonly node: string | null;
  /** With its query. */
  readonly path: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Replaces the tab's token. */
  readonly token?: string | null;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** An answer that was read to its end. */
export interface HttpResponse {
  readonly status: number;
  readonly isOk: boolean;
  /** Null: it was empty, or a refusal that is no JSON. */
  readonly body: unknown;
}

/** The members of a problem (RFC 9457) that the page reads. */
export interface Problem {
  readonly type?: string;
  readonly detail?: string;
  readonly seq?: number;
  readonly version?: number;
  readonly stored?: boolean | 'unknown';
}

/** In place of a redirect, of which a browser shows nothing. */
const ELSEWHERE: HttpResponse = {
  status: 307,
  isOk: false,
  body: { detail: 'The master is changing. Try again in a moment.', stored: false } satisfies Problem,
};

export class NodeRequests {
  token: string | null = null;
  /** The node that serves the page; null: not known yet. */
  self: string | null = null;

  /** @param baseUrl the URL of the folder of the page, which ends with a slash */
  constructor(private readonly baseUrl: string) {}

  /**
   * Rejects with a `Refusal` of the kind `token` when the node asks for one, of the kind `unreachable`
   * without an answer; with an `AbortError` when the signal aborts.
   */
  async ask(spec: RequestSpec): Promise<HttpResponse> {
    const response = await this.send(spec, 'application/json');
    // A node that ends in mid-answer has not answered.
    return answerOf(response, await response.text().catch(unanswered(spec.signal)));
  }

  /** Resolves with a response of any status, whose body is still unread. */
  send({ node, path, method = 'GET', body, signal, token }: RequestSpec, accept: string): Promise<Response> {
    const target = node === null || node === this.self ? path : `/nodes/${encodeURIComponent(node)}${path}`;
    const init: RequestInit = {
      method,
      headers: { Accept: accept, ...this.headers(body !== undefined, token ?? this.token) },
      signal: signal ?? null,
      redirect: 'manual',
    };
    if (body !== undefined) init.body = JSON.stringify(body);
    return fetch(`${this.baseUrl}${target.slice(1)}`, init).catch(unanswered(signal));
  }

  /** As `ask`; rejects with a `Refusal` for every problem. */
  async get(spec: RequestSpec): Promise<unknown> {
    const answer = await this.ask(spec);
    if (!answer.isOk) throw new Refusal(detailOf(answer));
    return answer.body;
  }

  /** As `get`, but leaves the body to be streamed. */
  async download(spec: RequestSpec): Promise<Response> {
    const response = await this.send(spec, '*/*');
    if (!response.ok) throw new Refusal(detailOf(answerOf(response, await response.text())));
    return response;
  }

  private headers(hasBody: boolean, token: string | null): Record<string, string> {
    return {
      ...(hasBody && { 'Content-Type': 'application/json' }),
      ...(token !== null && { Authorization: `Bearer ${token}` }),
    };
  }
}

function unanswered(signal: AbortSignal | undefined): (error: unknown) => never {
  return (error) => {
    if (signal?.aborted) throw error;
    throw new Refusal(`The node does not answer: ${error instanceof Error ? error.message : error}`, 'unreachable');
  };
}

/** Throws a `Refusal` if the token was refused, or the response is not a node's. */
export function answerOf(response: Response, text: string): HttpResponse {
  // To another node, which the page may not call: this one names a master that the page does not reach.
  if (response.type === 'opaqueredirect') return ELSEWHERE;
  const answer = { status: response.status, isOk: response.ok, body: parsed(text) };
  // As the login page of a proxy.
  if (answer.isOk && answer.body === null && text !== '')
    throw new Refusal('The response is not JSON, so it did not come from a node.', 'unreachable');
  if (answer.status === 401 || answer.status === 403) throw new Refusal(detailOf(answer), 'token');
  return answer;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** What a problem says, for people. */
export function detailOf({ status, body }: HttpResponse): string {
  return (body as Problem | null)?.detail ?? `The node answered ${status}.`;
}
