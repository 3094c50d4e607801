/** Reads the body of an answer by lines, as it comes. */
import { cutOffError } from './errors';

/**
 * Yields each line without its end; what follows the last line feed is a line too, unless it is
 * empty. Ending the iteration hangs up.
 * @param silentMs longest time without a byte; then the connection counts as lost
 * @throws UnreachableError when the connection is lost
 */
export async function* linesOf(response: Response, silentMs: number | null = null): AsyncGenerator<string> {
  const reader = response.body?.getReader();
  if (reader === undefined) return;
  const decoder = new TextDecoder();
  let rest = '';
  try {
    for (;;) {
      const { done, value } = await within(silentMs, reader.read());
      const lines = (rest + decoder.decode(value, { stream: !done })).split('\n');
      rest = lines.pop() ?? '';
      yield* lines;
      if (done) break;
    }
    if (rest !== '') yield rest;
  } catch (error) {
    throw cutOffError(new URL(response.url).origin, error);
  } finally {
    // The connection may be gone already.
    void reader.cancel().catch(() => undefined);
  }
}

async function within<T>(ms: number | null, read: Promise<T>): Promise<T> {
  if (ms === null) return read;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const silence = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`it has been silent for ${ms} ms`)), ms);
  });
  return Promise.race([read, silence]).finally(() => clearTimeout(timer));
}
