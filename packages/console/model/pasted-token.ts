/** Returns the token in a pasted text, which often begins with `Bearer` or `Authorization: Bearer`. */
export function pastedToken(text: string): string {
  return text.replace(/^\s*(Authorization:\s*)?Bearer\s/i, '').trim();
}
