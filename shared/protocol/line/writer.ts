/** Encodes entries as JSON lines, with their members in the order that scanner.ts expects. */
import { type Entry, stampedEntry } from '../entry';

/** The most bytes that one UTF-16 unit takes in UTF-8. */
const CODE_UNIT_BYTES_MAX = 3;
/** Lines are written here and then copied out at their exact size, which saves an allocation for each. */
const SCRATCH = new Uint8Array(256 * 1024);

const encoder = new TextEncoder();

/** Returns the line of each entry. The lines are views of one buffer. */
export function encodeLines(entries: readonly Entry[]): Uint8Array[] {
  const texts = entries.map((entry) => JSON.stringify(stampedEntry(entry, entry)));
  const bytesMax = CODE_UNIT_BYTES_MAX * texts.reduce((sum, { length }) => sum + length, 0);
  const into = bytesMax <= SCRATCH.length ? SCRATCH : new Uint8Array(bytesMax);
  let end = 0;
  const spans = texts.map((text) => {
    const start = end;
    end += encoder.encodeInto(text, into.subarray(start)).written;
    return { start, length: end - start };
  });
  const { buffer } = into.slice(0, end);
  return spans.map(({ start, length }) => new Uint8Array(buffer, start, length));
}
