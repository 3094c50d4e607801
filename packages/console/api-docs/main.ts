/**
 * Starts Swagger UI on the page /docs.
 *
 * If the node has access tokens, loading its OpenAPI document needs one. Until a token is accepted, the page
 * shows a placeholder document that has only the Authorize button. The page shares the token with the console
 * in the same tab.
 */
import './api-docs.css';
import { pastedToken, tokenFault } from '#console/model/pasted-token';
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

/** The token's key in `sessionStorage`. The console uses the same key (../live/live-source.ts). */
const TOKEN_KEY = 'rlog.token';

const baseUrl = new URL('..', (document.currentScript as HTMLScriptElement).src).href;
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
function notice(description: string): Document {
  const components = { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } };
  const info = { title: 'replicated-log', version: '', description };
  return { openapi: '3.1.0', info, paths: {}, components } as Document;
}

/** Loads the node's document. The token is kept only if the node accepts it, so a typo replaces none. */
async function load(token: string | null): Promise<Document> {
  if (token !== null && tokenFault(token) !== null)
    return notice('The token was refused, because tokens are plain ASCII: click **Authorize**.');
  try {
    const headers = token === null ? {} : { Authorization: `Bearer ${token}` };
    const response = await fetch(`${baseUrl}openapi.json`, { headers });
    if (response.status === 401)
      return notice(`${token === null ? 'This node needs a token' : 'The token was refused'}: click **Authorize**.`);
    if (!response.ok) return notice(`\`openapi.json\` returned ${response.status}. Reload the page to retry.`);
    const served = (await response.json()) as Document;
    if (token !== null) sessionStorage.setItem(TOKEN_KEY, token);
    // The document can name a server at another origin, such as PUBLIC_URL. The page is not allowed to call
    // other origins, so this node replaces that server.
    const loaded = { ...served, servers: [{ url: baseUrl.slice(0, -1) }] };
    paths = loaded.paths;
    return loaded;
  } catch {
    return notice('`openapi.json` could not be loaded. Check the token, or reload the page.');
  }
}

/** A plugin of Swagger UI that keeps the token, and loads the document with it. */
function keepToken(show: (shown: Document) => void): object {
  const authorize = (original: (given: unknown) => unknown) => (given: { token?: { value?: string } }) => {
    const token = pastedToken(given.token?.value ?? '');
    const isShown = Object.keys(paths).length > 0;
    if (token !== sessionStorage.getItem(TOKEN_KEY)) void load(token).then((loaded) => isShown || show(loaded));
    return original({ token: { ...given.token, value: token } });
  };
  const logout = (original: (given: unknown) => unknown) => (given: unknown) => {
    sessionStorage.removeItem(TOKEN_KEY);
    return original(given);
  };
  return { statePlugins: { auth: { wrapActions: { authorize, logout } } } };
}

async function start(): Promise<void> {
  const viewer: Viewer = SwaggerUIBundle({
    dom_id: '#swagger-ui',
    spec: await load(sessionStorage.getItem(TOKEN_KEY)),
    plugins: [
      foldParameters,
      ndjsonExamples,
      () => keepToken((shown) => viewer.specActions.updateSpec(JSON.stringify(shown))),
    ],
    // By default, Swagger UI would load a validator badge from swagger.io.
    validatorUrl: null,
    deepLinking: true,
    tryItOutEnabled: true,
    defaultModelsExpandDepth: 0,
    requestInterceptor: (request: object) =>
      Object.assign(request, { userFetch: (url: string, init: RequestInit) => send(node, url, init) }),
    onComplete: () => {
      const token = sessionStorage.getItem(TOKEN_KEY);
      if (token !== null) viewer.preauthorizeApiKey('token', token);
    },
  });
}

void start();
