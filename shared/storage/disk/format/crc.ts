/**
 * Computes the CRC-32 (the polynomial of zlib, gzip and PNG) of a part of a buffer, continuing from an
 * earlier CRC.
 *
 * For a header or a short record, JavaScript is faster than the call into zlib's binding, and needs no view
 * of the part: 100 bytes were measured to take half the time. Long parts go to zlib. The JavaScript loop
 * processes eight bytes per step with eight tables ("slicing-by-8", Kounavis and Berry).
 */
import { crc32 } from 'node:zlib';

/** From this length on zlib is faster. */
const LONG_BYTES = 512;

const TABLES = makeTables();

/**
 * Returns the CRC of `bytes[start]` … `bytes[end − 1]`, continued from the CRC `before` (0 if nothing
 * precedes).
 */
export function crcOf(bytes: Uint8Array, start: number, end: number, before = 0): number {
  if (end - start >= LONG_BYTES) return crc32(bytes.subarray(start, end), before);
  let crc = ~before;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    crc =
      entry(1792 + ((crc ^ byteAt(bytes, at)) & 0xff)) ^
      entry(1536 + (((crc >>> 8) ^ byteAt(bytes, at + 1)) & 0xff)) ^
      entry(1280 + (((crc >>> 16) ^ byteAt(bytes, at + 2)) & 0xff)) ^
      entry(1024 + ((crc >>> 24) ^ byteAt(bytes, at + 3))) ^
      entry(768 + byteAt(bytes, at + 4)) ^
      entry(512 + byteAt(bytes, at + 5)) ^
      entry(256 + byteAt(bytes, at + 6)) ^
      entry(byteAt(bytes, at + 7));
  }
  for (; at < end; at += 1) crc = entry((crc ^ byteAt(bytes, at)) & 0xff) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/**
 * Returns the CRC of the `words` × 4 bytes at `at`. For a frame header, which already has a `DataView`, this
 * takes half the time of `crcOf`.
 */
export function crcOfWords(view: DataView, at: number, words: number): number {
  let crc = ~0;
  for (const end = at + 4 * words; at < end; at += 4) {
    crc ^= view.getInt32(at, true);
    crc =
      entry(768 + (crc & 0xff)) ^
      entry(512 + ((crc >>> 8) & 0xff)) ^
      entry(256 + ((crc >>> 16) & 0xff)) ^
      entry(crc >>> 24);
  }
  return ~crc >>> 0;
}

function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] as number;
}

function entry(at: number): number {
  return TABLES[at] as number;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at += 1) {
    const previous = tables[at - 256] ?? 0;
    tables[at] = (previous >>> 8) ^ (tables[previous & 0xff] ?? 0);
  }
  return tables;
}
