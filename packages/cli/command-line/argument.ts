/**
 * Refuses command-line arguments that were not valid UTF-8. Node replaces invalid bytes with U+FFFD, so the
 * command would otherwise store a damaged text without notice.
 */
import { WrongUse } from '../io/outcome';

/** Throws a `WrongUse` if a text contains U+FFFD. */
export function checkEncoding(texts: readonly (string | null | undefined)[]): void {
  if (texts.some((text) => text?.includes('\ufffd')))
    throw new WrongUse(
      'an argument is not UTF-8: convert it with iconv; to store U+FFFD itself, use standard input or rlog import',
    );
}
