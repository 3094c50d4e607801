/**
 * Sends the page's HTTP requests. A page may call only its own origin, so every request goes to the node that
 * serves the page. That node proxies the requests for other nodes (`/nodes/<id>/…`).
 */
import { tokenFault } from '../model/pasted-token';
import { Refusal } from '../model/source';

export interface RequestSpec {
  /** The id of the target node, or null for the node that serves the page. */
  readonly node: string | null;
  /** The path, including its query string. */
  readonly path: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** A token for this request only. If it is absent or null, the tab's token is sent. */
  readonly token?: string | null;
  /** The body, which is sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** A response whose body has been read completely. */
export interface HttpResponse {
  readonly status: number;
  readonly isOk: boolean;
  /** The parsed JSON. It is null for an empty body, and for an error response that is not JSON. */
  readonly body: unknown;
}

/** The members of a problem (RFC 9457) that the page reads. */
export interface Problem {
  readonly type?: string;
  readonly detail?: string;
  readonly seq?: number;
  readonly id?: string;
  readonly version?: number;
  readonly stored?: boolean | 'unknown';
}

/** The response that stands in for a redirect, whose status and body the browser hides from the page. */
const REDIRECTED: HttpResponse = {
  status: 307,
  isOk: false,
  body: { detail: 'The master is changing. Try again in a moment.', stored: false } satisfies Problem,
};

export class NodeRequests {
  token: string | null = null;
  /** The id of the node that serves the page, or null until the first state has arrived. */
  self: string | null = null;

  /** @param baseUrl the URL of the page's folder, which ends with a slash */
  constructor(private readonly baseUrl: string) {}

  /**
   * Sends a request and reads its response. Rejects with a `Refusal` of kind `token` on 401 or 403, and of
   * kind `unreachable` if no node answers. If the signal aborts, rejects with the signal's reason.
   */
  async ask(spec: RequestSpec): Promise<HttpResponse> {
    const response = await this.send(spec, 'application/json');
    // A response that breaks off in the body counts as no response.
    return answerOf(response, await response.text().catch(throwUnreachableUnlessAborted(spec.signal)));
  }

  /** Resolves with a response of any status, whose body is still unread. */
  async send({ node, path, method = 'GET', body, signal, token }: RequestSpec, accept: string): Promise<Response> {
    const target = node === null || node === this.self ? path : `/nodes/${encodeURIComponent(node)}${path}`;
    const init: RequestInit = {
      method,
      headers: { Accept: accept, ...authorizationOf(token ?? this.token), ...(body !== undefined && JSON_BODY) },
      signal: signal ?? null,
      redirect: 'manual',
    };
    if (body !== undefined) init.body = JSON.stringify(body);
    return fetch(`${this.baseUrl}${target.slice(1)}`, init).catch(throwUnreachableUnlessAborted(signal));
  }

  /**
   * Sends a request of any method, and resolves with the parsed body. Any error status rejects with a
   * `Refusal`.
   */
  async askOrThrow(spec: RequestSpec): Promise<unknown> {
    const answer = await this.ask(spec);
    if (!answer.isOk) throw new Refusal(detailOf(answer));
    return answer.body;
  }

  /**
   * Resolves with a successful response whose body is still unread. Any error status rejects with a
   * `Refusal`.
   */
  async download(spec: RequestSpec): Promise<Response> {
    const response = await this.send(spec, '*/*');
    if (!response.ok) throw new Refusal(detailOf(answerOf(response, await response.text())));
    return response;
  }
}

const JSON_BODY = { 'Content-Type': 'application/json' };

/** Returns the header that carries the token. Throws a `Refusal` for a token that cannot be sent. */
export function authorizationOf(token: string | null): Record<string, string> {
  if (token === null) return {};
  const fault = tokenFault(token);
  if (fault !== null) throw new Refusal(fault, 'token');
  return { Authorization: `Bearer ${token}` };
}

function throwUnreachableUnlessAborted(signal: AbortSignal | undefined): (error: unknown) => never {
  return (error) => {
    if (signal?.aborted) throw error;
    throw new Refusal(`The node does not answer: ${error instanceof Error ? error.message : error}`, 'unreachable');
  };
}

/**
 * Parses a response. Throws a `Refusal` if the token was refused, or if the response did not come from a
 * node.
 */
export function answerOf(response: Response, text: string): HttpResponse {
  // A redirect means that another node is the master. The page cannot follow it to another origin.
  if (response.type === 'opaqueredirect') return REDIRECTED;
  const answer = { status: response.status, isOk: response.ok, body: parsed(text) };
  // A successful response that is not JSON may be the login page of a proxy, for example.
  if (answer.isOk && answer.body === null && text !== '')
    throw new Refusal('The response is not JSON, so it did not come from a node.', 'unreachable');
  // The node's own words for 401 explain a header, which the page's user never sees.
  if (answer.status === 401) throw new Refusal('The token is missing, or the node does not accept it.', 'token');
  if (answer.status === 403) throw new Refusal(detailOf(answer), 'token');
  return answer;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Returns the text of an error response that is shown to the user. */
export function detailOf({ status, body }: HttpResponse): string {
  return (body as Problem | null)?.detail ?? `The node answered ${status}.`;
}
