/** The token in what a user has pasted, which often begins with the header's name or its scheme. */
export function pastedToken(text: string): string {
  return text.replace(/^\s*(Authorization:\s*)?Bearer\s/i, '').trim();
}
