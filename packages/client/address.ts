/** Reads the addresses of nodes as people write them. The command line has the same rule. */

/** `localhost:8000` → `http://localhost:8000`; null: it is no http:// or https:// URL. */
export function urlOf(address: string): string | null {
  const text = address.trim();
  const url = text.includes('://') ? text : `http://${text}`;
  return /^https?:/i.test(url) && URL.canParse(url) ? url : null;
}

/**
 * URLs without a slash at the end.
 * @throws TypeError for anything else than a list of addresses
 */
export function basesOf(urls: readonly string[]): readonly string[] {
  if (!Array.isArray(urls) || urls.length === 0)
    throw new TypeError("urls must be a list of nodes, such as ['http://127.0.0.1:8000']");
  return urls.map((address: unknown) => {
    const url = typeof address === 'string' ? urlOf(address) : null;
    if (url === null) throw new TypeError(`urls must be http:// or https:// URLs, and "${address}" is none`);
    return new URL(url).href.replace(/\/+$/, '');
  });
}
