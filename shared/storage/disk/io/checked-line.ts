/**
 * Encodes a JSON value as a line, with the CRC-32 of that line as a second one: for values that a
 * person may look at, and whose damage has to be noticed.
 */
import { crc32 } from 'node:zlib';
import { parseBoundedJson } from '#protocol/bounded-json';

/** Both lines in UTF-8, each with its line feed. */
export function checkedLine(value: unknown): Buffer {
  return withCheck(Buffer.from(JSON.stringify(value)));
}

/** As `checkedLine`, for a value that is encoded already. */
export function withCheck(json: Buffer): Buffer {
  return Buffer.concat([json, Buffer.from(`\n${checkOf(json)}\n`)]);
}

/** Decodes exactly such two lines; null when they do not match, or something else is there. */
export function parseCheckedLine(bytes: Buffer): { readonly value: unknown } | null {
  const end = bytes.indexOf('\n');
  const line = bytes.subarray(0, Math.max(end, 0)).toString('utf8');
  if (end < 0 || bytes.toString('latin1', end + 1) !== `${checkOf(line)}\n`) return null;
  return parseMetadata(line);
}

/**
 * Parses stored metadata; null when it is not JSON or is nested too deeply. Members are not limited,
 * because an outline grows with every epoch and a valid store must always open.
 */
export function parseMetadata(text: string): { readonly value: unknown } | null {
  try {
    return { value: parseBoundedJson(text, Number.POSITIVE_INFINITY) };
  } catch {
    return null;
  }
}

function checkOf(line: string | Buffer): string {
  return crc32(line).toString(16).padStart(8, '0');
}
