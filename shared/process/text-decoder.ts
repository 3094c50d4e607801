/**
 * Chooses the decoder for a text that a user has saved. PowerShell's `>` writes UTF-16 with a byte order
 * mark.
 */
import { TextDecoder } from 'node:util';

const LABELS: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

/** The advice that follows the cause when a text is refused for its encoding. */
export const ENCODING_ADVICE = 'save it as UTF-8, or as UTF-16 with a byte order mark';

/**
 * Returns the decoder that the byte order mark at `start` selects, or that of UTF-8. The decoder drops the
 * mark, and throws on invalid bytes.
 */
export function decoderFor(start: Uint8Array): TextDecoder {
  return new TextDecoder(LABELS[Buffer.from(start.subarray(0, 2)).toString('hex')] ?? 'utf-8', { fatal: true });
}
