/**
 * Parses the addresses of nodes as users write them. The client and the command line both use these rules.
 */
import { argumentError } from '../options';

/**
 * Returns an address as a URL: `localhost:8000` becomes `http://localhost:8000`. Returns null if the result
 * is no http(s) URL, or if it contains credentials.
 */
export function urlOf(address: string): string | null {
  const text = address.trim();
  const url = text.includes('://') ? text : `http://${text}`;
  if (!/^https?:/i.test(url) || !URL.canParse(url)) return null;
  const { username, password } = new URL(url);
  return username === '' && password === '' ? url : null;
}

/**
 * Masks the credentials in an address. Everything up to the last `@` is hidden, because a password that is
 * not percent-encoded can contain any character.
 */
export function withoutCredentials(address: string): string {
  return address.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
}

/**
 * Returns the addresses as normalised URLs without a trailing slash.
 * @throws TypeError unless `urls` is a non-empty list of valid addresses
 */
export function baseUrlsOf(urls: readonly string[]): readonly string[] {
  if (!Array.isArray(urls) || urls.length === 0)
    throw new TypeError("urls must be a list of nodes, such as ['http://127.0.0.1:8000']");
  return urls.map((address: unknown) => {
    const url = typeof address === 'string' ? urlOf(address) : null;
    if (url === null && String(address).includes('@'))
      throw new TypeError(
        'urls must be http:// or https:// URLs without a user name or password: use the token option',
      );
    if (url === null) throw argumentError(`urls must be http:// or https:// URLs, and "${address}" is none`);
    return new URL(url).href.replace(/\/+$/, '');
  });
}

/**
 * Splits the base URL of a redirect into the node's own address and the id of the log that the request is
 * meant for (shared/http/expected-log.ts). `log` is undefined if the redirect names none.
 */
export function redirectTargetOf(baseUrl: string): { readonly address: string; readonly log: string | undefined } {
  const [, address = baseUrl, log] = /^(.+)\/in-log\/(\w+)$/.exec(baseUrl) ?? [];
  return { address, log };
}
