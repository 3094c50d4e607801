/** Reads and checks a token that the user has pasted. */

/** Returns the token in a pasted text, which often begins with `Bearer` or `Authorization: Bearer`. */
export function pastedToken(text: string): string {
  return text.replace(/^\s*(Authorization:\s*)?Bearer\s/i, '').trim();
}

/**
 * Returns why no node can accept the token, or null if one may. A browser refuses to send such a token, with
 * an error that looks like a failure of the network.
 */
export function tokenFault(token: string): string | null {
  const [character] = /[^\t\x20-\x7e]/u.exec(token) ?? [];
  if (character === undefined) return null;
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `The token was refused: it has the character ${character} (U+${code}), but tokens are plain ASCII.`;
}
