/**
 * Finds the members of a JSON text as they are written, for `rlog import`.
 *
 * `JSON.parse` cannot do that, because it rounds large numbers and keeps only the last of two members with
 * the same name. The functions here do not validate: the text must be valid JSON.
 */
import { createScanner } from 'jsonc-parser';
import { foldName } from '#protocol/names';

export interface Member {
  /** The member's name, or the index of an array's element. */
  readonly name: string;
  /** The JSON text of the value. */
  readonly text: string;
}

/** Errors list at most this many names, and this many characters of each. */
const SHOWN = { names: 20, length: 80 };

/**
 * Returns the members of an object or the elements of an array, in order. Other values have no members.
 *
 * It uses the library's scanner, because the library's parsers recurse, and deep nesting would overflow the
 * stack.
 */
export function membersOf(json: string): Member[] {
  const members: Member[] = [];
  const scanner = createScanner(json, true);
  let depth = 0;
  let start = 0;
  let lastString = '';
  let name: string | null = null;
  for (scanner.scan(); scanner.getTokenOffset() < json.length; scanner.scan()) {
    const at = scanner.getTokenOffset();
    const token = json[at];
    if (token === '{' || token === '[') {
      if (depth === 0) start = at + 1;
      depth += 1;
    } else if (depth > 1) {
      if (token === '}' || token === ']') depth -= 1;
    } else if (token === '"') lastString = scanner.getTokenValue();
    else if (token === ':') {
      name = lastString;
      start = at + 1;
    } else if (token === ',' || token === '}' || token === ']') {
      const text = json.slice(start, at).trim();
      if (text !== '') members.push({ name: name ?? String(members.length), text });
      start = at + 1;
    }
  }
  return members;
}

/**
 * Returns the JSON texts of the values at a dotted path. A name may be repeated or may itself contain dots,
 * so several values can match.
 */
export function valuesAt(members: readonly Member[], path: string): string[] {
  const values: string[] = [];
  for (const { name, text } of members) {
    if (name === path) values.push(text);
    else if (path[name.length] === '.' && path.startsWith(name))
      for (const value of valuesAt(membersOf(text), path.slice(name.length + 1))) values.push(value);
  }
  return values;
}

/**
 * Returns a path of the members that differs from `path` only in ways that `foldName` ignores, or null if
 * there is none.
 */
export function pathLike(members: readonly Member[], path: string): string | null {
  const wanted = foldName(path);
  for (const { name, text } of members) {
    const folded = foldName(name);
    if (folded === wanted) return name;
    const rest = wanted.startsWith(`${folded}.`) ? pathLike(membersOf(text), wanted.slice(folded.length + 1)) : null;
    if (rest !== null) return `${name}.${rest}`;
  }
  return null;
}

/** Returns a string's content, or a number as it is written. Returns null for any other value. */
export function scalarIn(json: string): string | null {
  if (json.startsWith('"')) return JSON.parse(json) as string;
  return /^[-\d]/.test(json) ? json : null;
}

/** Names the kind of a value for an error message, such as "an object", "a string" or "null". */
export function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

/** Quotes and joins the texts for an error message, and shortens them to the limits of `SHOWN`. */
export function quoted(texts: readonly string[]): string {
  const shown = texts
    .slice(0, SHOWN.names)
    .map((text) => JSON.stringify(text.length > SHOWN.length ? `${text.slice(0, SHOWN.length)}…` : text));
  return shown.join(', ') + (texts.length > shown.length ? ` and ${texts.length - shown.length} more` : '');
}
