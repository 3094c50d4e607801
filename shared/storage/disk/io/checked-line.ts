/**
 * Encodes and decodes a *checked line*: one line of JSON, followed by a line with its CRC-32. The store uses
 * this format for metadata that a person may want to read, and whose damage must be detected.
 */
import { crc32 } from 'node:zlib';
import { parseBoundedJson } from '#protocol/bounded-json';

/** Returns both lines in UTF-8, each with its line feed. */
export function checkedLine(value: unknown): Buffer {
  return withCheck(Buffer.from(JSON.stringify(value)));
}

/** Turns JSON that is already encoded into a checked line. */
export function withCheck(json: Buffer): Buffer {
  return Buffer.concat([json, Buffer.from(`\n${checkOf(json)}\n`)]);
}

/**
 * Decodes a checked line. Returns null if the checksum does not match, other bytes follow, or the JSON is
 * invalid.
 */
export function parseCheckedLine(bytes: Buffer): { readonly value: unknown } | null {
  const end = bytes.indexOf('\n');
  const line = bytes.subarray(0, Math.max(end, 0)).toString('utf8');
  if (end < 0 || bytes.toString('latin1', end + 1) !== `${checkOf(line)}\n`) return null;
  return parseMetadata(line);
}

/**
 * Parses stored metadata. Returns null if the text is not JSON or is nested too deeply. The number of JSON
 * members is not limited, because an outline grows with every epoch and a valid store must always open.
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
