/**
 * Resolves `fromVersion: 'oldest'` for reads and tails. The first attempt asks for version 1. If that was
 * trimmed, the refusal names the first retained version, and the next attempt asks for that. Retention may
 * move the version again meanwhile, so this can repeat.
 */
import { isRefusal } from '../errors';

/**
 * The limit on the attempts, each of which gets the whole `timeoutMs`. Only a stream that is trimmed during
 * every round trip would need more.
 */
const ATTEMPTS_MAX = 10;

type Start = { readonly fromVersion?: number | 'oldest' | undefined };

export type Resolved<Options> = Options & { readonly fromVersion?: number | undefined };

/** Opens a read or a tail with a numeric `fromVersion` in place of `'oldest'`, and yields its items. */
export function fromOldest<Options extends Start, Item>(
  options: Options,
  open: (options: Resolved<Options>) => AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  if (options?.fromVersion !== 'oldest') return open(options as Resolved<Options>);
  return retryWhileTrimmed((fromVersion) => open({ ...options, fromVersion }));
}

async function* retryWhileTrimmed<Item>(open: (version: number) => AsyncIterable<Item>): AsyncGenerator<Item, void> {
  let hasBegun = false;
  for (let attempt = 1, version = 1; ; attempt += 1)
    try {
      for await (const item of open(version)) {
        hasBegun = true;
        yield item;
      }
      return;
    } catch (error) {
      const retained = !hasBegun && isRefusal(error, 'trimmed') ? Number(error.problem.firstVersion) : 0;
      if (attempt === ATTEMPTS_MAX || !(retained > version)) throw error;
      version = retained;
    }
}
