/** Reads the addresses of nodes as people write them. The command line has the same rule. */

/** `localhost:8000` → `http://localhost:8000`; null: not an http(s) URL, or one with credentials. */
export function urlOf(address: string): string | null {
  const text = address.trim();
  const url = text.includes('://') ? text : `http://${text}`;
  if (!/^https?:/i.test(url) || !URL.canParse(url)) return null;
  const { username, password } = new URL(url);
  return username === '' && password === '' ? url : null;
}

/** Hides everything up to the last `@`, since a password that is not encoded can contain any character. */
export function withoutCredentials(address: string): string {
  return address.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
}

/**
 * URLs without a slash at the end.
 * @throws TypeError for anything else than a list of addresses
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
    if (url === null) throw new TypeError(`urls must be http:// or https:// URLs, and "${address}" is none`);
    return new URL(url).href.replace(/\/+$/, '');
  });
}
