/** Quotes the words of a command that an error advises. */

/** The shell takes these words as they are. */
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;

export function shellWord(word: string): string {
  return PLAIN_WORD.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
