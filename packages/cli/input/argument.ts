/**
 * Detects command-line arguments that were not valid UTF-8. Node replaces invalid bytes with U+FFFD, so the
 * command would otherwise store a damaged text without notice.
 */
import { readFileSync } from 'node:fs';
import type { Environment } from '#process/settings';
import { WrongUse } from '../outcome';

/**
 * Throws a `WrongUse` if a text contains U+FFFD, unless the user is known to have passed that very character.
 */
export function checkEncoding(texts: readonly (string | null | undefined)[], environment: Environment): void {
  if (texts.some((text) => text?.includes('\ufffd') && !isVerbatim(text, environment)))
    throw new WrongUse(
      'an argument is not UTF-8: convert it with iconv; to store U+FFFD itself, use standard input or rlog import',
    );
}

/**
 * Returns whether the raw command line contains the text. Returns false if the raw bytes are not available.
 */
function isVerbatim(text: string, environment: Environment): boolean {
  // npm and npx have already replaced the bytes.
  if (environment.npm_command !== undefined) return false;
  try {
    return readFileSync('/proc/self/cmdline').includes(text);
  } catch {
    return false;
  }
}
