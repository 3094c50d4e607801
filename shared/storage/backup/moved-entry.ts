/**
 * Puts entries into another epoch, without encoding them again: a line begins with its seq and epoch
 * (record.ts), and all that follows stays.
 */
import { decodeRecord, type LogRecord } from '#protocol/record';

const COMMA = 0x2c;
const EPOCH_KEY = ',"epoch":';

/**
 * Returns the record of the same entry at another position, where the log has another epoch. `line`, which is
 * copied, must come from a record that has been decoded; `epoch` is what it says.
 */
export function movedEntry(
  line: Uint8Array,
  { epoch }: { readonly epoch: number },
  to: { readonly index: number; readonly epoch: number },
): LogRecord {
  const digits = String(to.epoch);
  const growth = digits.length - String(epoch).length;
  const bytes = Buffer.allocUnsafe(line.length + growth);
  bytes.set(growth < 0 ? line.subarray(-growth) : line, Math.max(growth, 0));
  // For so few bytes, loops are faster than the native calls.
  let at = 0;
  for (; at < line.length && line[Math.max(0, at - EPOCH_KEY.length)] !== COMMA; at += 1)
    bytes[at] = line[at] as number;
  for (let digit = 0; digit < digits.length; digit += 1) bytes[at + digit] = digits.charCodeAt(digit);
  return decodeRecord(to.index, bytes);
}
