/** Indents JSON by changing only its whitespace, so that numbers, escapes and key order are preserved. */

/** The most characters that indenting may add. Their number grows quadratically with the depth of nesting. */
const ADDED_LENGTH_MAX = 4_000_000;
/** Matches a string, an empty object or array, a punctuation mark, or whitespace. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;

/** Returns the indented text, or null if the text is not JSON or would need too much indentation. */
export function formatJson(text: string): string | null {
  let depth = 0;
  let added = 0;
  const newline = (step: number): string => {
    depth += step;
    added += 1 + 2 * depth;
    if (added > ADDED_LENGTH_MAX) throw new RangeError('too much indentation');
    return `\n${'  '.repeat(depth)}`;
  };
  try {
    JSON.parse(text);
    return text.replace(TOKEN, (token) => {
      if (token === '{' || token === '[') return token + newline(1);
      if (token === '}' || token === ']') return newline(-1) + token;
      if (token === ',') return token + newline(0);
      if (token === ':') return ': ';
      return token.startsWith('"') ? token : token.replace(/\s/g, '');
    });
  } catch {
    return null;
  }
}
