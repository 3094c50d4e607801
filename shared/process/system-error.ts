/** Reads the code of a Node system error, such as `ECONNRESET`, from a caught value of any type. */

/** Returns the error's `code`, or undefined if it has none that is a string. */
export function systemErrorCode(error: unknown): string | undefined {
  const { code } = (typeof error === 'object' && error !== null ? error : {}) as { code?: unknown };
  return typeof code === 'string' ? code : undefined;
}

/**
 * Returns null if the error says that a file does not exist, and rethrows any other error. Pass it to
 * `catch`.
 */
export function nullIfMissing(error: unknown): null {
  if (systemErrorCode(error) === 'ENOENT') return null;
  throw error;
}
