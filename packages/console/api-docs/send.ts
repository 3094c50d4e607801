/**
 * Sends the requests of the page /docs, which may call only the node that served it.
 *
 * A node that redirects a request has done nothing with it, and a script cannot see the redirect's target. So
 * the request is sent again through this node's proxy route `/nodes/<master>/…`. If the node has no such
 * route, the response tells the user where the master is.
 */

/** The time after which an event stream is cut off. It is long enough to receive the existing entries. */
const EVENT_STREAM_MS = 3_000;
/** An event stream is also cut off after this many characters, because more would freeze the page. */
const EVENT_STREAM_LENGTH_MAX = 200_000;

export interface Node {
  /** The node's URL, with a trailing slash. */
  readonly baseUrl: string;
  /** Whether the node has an operation for this method and path. */
  serves(method: string, path: string): boolean;
}

interface Master {
  readonly node: string;
  readonly httpUrl: string;
}

/** The fields of `GET /health` that name the master: `master` at a secondary, and the others at a standby. */
interface Health {
  readonly master?: Master;
  readonly holder?: string | null;
  readonly holderUrl?: string | null;
}

/** Sends a request with the arguments of `fetch`. The URL must lie below `node.baseUrl`. */
export async function send(node: Node, url: string, init: RequestInit): Promise<Response> {
  const ask = (path: string) => fetch(node.baseUrl + path, { ...init, redirect: 'manual' });
  const path = url.slice(node.baseUrl.length);
  let response = await ask(path);
  // A node redirects `/nodes/<its own id>/…` to the same path without that prefix.
  const unprefixed = path.replace(/^nodes\/[^/]+\//, '');
  if (isRedirect(response) && unprefixed !== path) response = await ask(unprefixed);
  if (!isRedirect(response)) return cutEventStream(response);

  const master = await masterOf(node, new Headers(init.headers).get('Authorization'));
  const proxied = `nodes/${master?.node}/${unprefixed}`;
  if (master !== null && node.serves(init.method ?? 'GET', `/${proxied}`)) response = await ask(proxied);
  if (!isRedirect(response)) return cutEventStream(response);
  const where = master === null ? "the master's page /docs" : `${master.httpUrl.replace(/\/$/, '')}/docs`;
  const text = `Only the master serves this request, and nothing was done. Try it at ${where}`;
  return new Response(text, { status: 307, statusText: 'Temporary Redirect' });
}

function isRedirect({ type }: Response): boolean {
  return type === 'opaqueredirect';
}

/** Asks `/health`, because every token may read it. Resolves with null if the node knows no master. */
async function masterOf({ baseUrl }: Node, authorization: string | null): Promise<Master | null> {
  const response = await fetch(`${baseUrl}health`, { headers: authorization === null ? {} : { authorization } });
  if (!response.ok) return null;
  const { master, holder, holderUrl } = (await response.json()) as Health;
  return master ?? (holder && holderUrl ? { node: holder, httpUrl: holderUrl } : null);
}

/**
 * Cuts an event stream off, because Swagger UI shows a response only once it has ended. Any other response is
 * returned as it is.
 */
async function cutEventStream(response: Response): Promise<Response> {
  const { body, headers } = response;
  if (body === null || !headers.get('Content-Type')?.startsWith('text/event-stream')) return response;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  const timer = setTimeout(() => void reader.cancel(), EVENT_STREAM_MS);
  let text = '';
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      text += read.value;
      if (text.length > EVENT_STREAM_LENGTH_MAX) await reader.cancel();
    }
  } finally {
    clearTimeout(timer);
  }
  return new Response(
    `${text}\n: This page shows only the start of an event stream. Follow it with curl -N.\n`,
    response,
  );
}
