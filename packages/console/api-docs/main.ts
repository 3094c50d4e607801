/**
 * Starts Swagger UI on the page /docs.
 *
 * If the node has access tokens, loading its OpenAPI document needs one. Until a token is accepted, the page
 * shows a placeholder document that has only the Authorize button. The page shares the token with the console
 * in the same tab.
 */
import './api-docs.css';
import { followTabToken, restartPage, TOKEN_KEY } from '#console/live/tab-token';
import { tokenFault } from '#console/model/pasted-token';
import { checkToken, type Session } from './check-token';
import { foldParameters } from './fold-parameters';
import { ndjsonExamples } from './ndjson-examples';
import { type Node, send } from './send';

interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

interface Viewer {
  readonly specActions: { updateSpec(text: string): void };
  preauthorizeApiKey(scheme: string, token: string): void;
}

declare const SwaggerUIBundle: (options: object) => Viewer;

const baseUrl = new URL('..', (document.currentScript as HTMLScriptElement).src).href;
/** The token that the node has accepted from this page, or null if there is none. */
let accepted: string | null = null;
/** The paths of the node's OpenAPI document. The object is empty until the document has been loaded. */
let paths: Document['paths'] = {};

const node: Node = {
  baseUrl,
  serves: (method, path) =>
    Object.entries(paths).some(
      ([template, methods]) => method.toLowerCase() in methods && matchesTemplate(path, template),
    ),
};

/** Whether `path`, which may end in a query, matches an OpenAPI path template such as `/messages/{seq}`. */
function matchesTemplate(path: string, template: string): boolean {
  return RegExp(`^${template.replace(/\{\w+\}/g, '[^/?]+')}(\\?|$)`).test(path);
}

/** Returns a placeholder document that only says why the real document is missing. */
function notice(reason: string): Document {
  const description = `${reason} Click **Authorize** to enter a token, or reload the page.`;
  const components = { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } };
  const info = { title: 'replicated-log', version: '', description };
  return { openapi: '3.1.0', info, paths: {}, components } as Document;
}

/**
 * Loads the node's document, or resolves with the reason why that has failed. The token is kept only if the
 * node accepts it.
 */
async function load(token: string | null): Promise<Document | string> {
  const fault = token === null ? null : tokenFault(token);
  if (fault !== null) return fault;
  try {
    const headers = token === null ? {} : { Authorization: `Bearer ${token}` };
    const response = await fetch(`${baseUrl}openapi.json`, { headers });
    if (response.status === 401) return token === null ? 'This node needs a token.' : 'The token was refused.';
    if (!response.ok) return `The request for openapi.json returned ${response.status}.`;
    const served = (await response.json()) as Document;
    if (token !== null) sessionStorage.setItem(TOKEN_KEY, token);
    accepted = token;
    paths = served.paths;
    // The document can name a server at another origin, such as PUBLIC_URL. The page is not allowed to call
    // other origins, so this node replaces that server.
    return { ...served, servers: [{ url: baseUrl.slice(0, -1) }] } as Document;
  } catch {
    return 'The node does not answer.';
  }
}

async function signIn(token: string, viewer: Viewer): Promise<string | null> {
  if (token === accepted) return null;
  const loaded = await load(token);
  if (typeof loaded === 'string') return loaded;
  viewer.specActions.updateSpec(JSON.stringify(loaded));
  return null;
}

/** The reload also discards the responses and the curl commands, which print the token. */
function signOut(): void {
  sessionStorage.removeItem(TOKEN_KEY);
  restartPage();
}

async function start(): Promise<void> {
  const loaded = await load(sessionStorage.getItem(TOKEN_KEY));
  const session: Session = { signIn: (token) => signIn(token, viewer), signOut };
  const viewer: Viewer = SwaggerUIBundle({
    dom_id: '#swagger-ui',
    spec: typeof loaded === 'string' ? notice(loaded) : loaded,
    plugins: [foldParameters, ndjsonExamples, checkToken(session)],
    // By default, Swagger UI would load a validator badge from swagger.io.
    validatorUrl: null,
    deepLinking: true,
    tryItOutEnabled: true,
    defaultModelsExpandDepth: 0,
    requestInterceptor: (request: object) =>
      Object.assign(request, {
        userFetch: (url: string, init: RequestInit) => send(node, url, init),
        // A secondary redirects to the master, and curl would drop the token on the way.
        curlOptions: accepted === null ? ['-L'] : ['-L', '--location-trusted'],
      }),
    onComplete: () => {
      if (accepted !== null) viewer.preauthorizeApiKey('token', accepted);
    },
  });
}

followTabToken();
void start();
