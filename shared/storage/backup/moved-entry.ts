/**
 * Changes the epoch of an entry without encoding the entry again, for a restore into a new log. An entry's
 * JSON line begins with its seq and epoch (shared/protocol/record.ts), so only the epoch's digits have to be
 * replaced.
 */
import type { LogRecord } from '#protocol/record';

const COMMA = 0x2c;
const EPOCH_KEY = ',"epoch":';

/**
 * Returns a record with a copy of the entry, at the index and epoch of `to`. `line` must be the valid line of
 * an entry, and the second parameter must have the fields that were decoded from that line.
 */
export function movedEntry(
  line: Uint8Array,
  { epoch, seq, id, part, stream, version, position }: Omit<LogRecord, 'index' | 'control' | 'bytes'>,
  to: { readonly index: number; readonly epoch: number },
): LogRecord {
  const digits = String(to.epoch);
  const growth = digits.length - String(epoch).length;
  const bytes = Buffer.allocUnsafe(line.length + growth);
  // Shift the whole line, so that the part after the epoch's digits lands in its final place.
  bytes.set(growth < 0 ? line.subarray(-growth) : line, Math.max(growth, 0));
  // Write the part before the digits again, and then the new digits. `EPOCH_KEY` begins at the line's first
  // comma, so the first loop stops when that comma lies `EPOCH_KEY.length` bytes behind `at`. For so few
  // bytes, loops are faster than native calls.
  let at = 0;
  for (; at < line.length && line[Math.max(0, at - EPOCH_KEY.length)] !== COMMA; at += 1)
    bytes[at] = line[at] as number;
  for (let digit = 0; digit < digits.length; digit += 1) bytes[at + digit] = digits.charCodeAt(digit);
  return { index: to.index, epoch: to.epoch, seq, id, control: null, bytes, part, stream, version, position };
}
