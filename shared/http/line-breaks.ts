/**
 * Escapes the Unicode line breaks in JSON, so that a client does not split a line of NDJSON or of an event
 * stream. JSON allows U+0085, U+2028 and U+2029 within strings. But Python's `splitlines` ends a line at
 * these characters, and so do the libraries requests and httpx.
 */
import { isAscii } from 'node:buffer';

const BREAKS = ['\u0085', '\u2028', '\u2029'].map((character) => Buffer.from(character));

/** Returns `json` with the Unicode line breaks escaped, or the same buffer if it contains none. */
export function escapeLineBreaks(json: Buffer): Buffer {
  if (isAscii(json) || !BREAKS.some((bytes) => json.includes(bytes))) return json;
  return Buffer.from(json.toString().replace(/[\u0085\u2028\u2029]/g, escaped));
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
