/** Resolves `fromVersion: 'oldest'`. Retention may move that version, so it is taken from each refusal. */
import { isRefusal } from '../errors';

/** Only a stream that is trimmed within every round trip needs more. */
const ATTEMPTS_MAX = 10;

type Start = { readonly fromVersion?: number | 'oldest' | undefined };

export type Resolved<Options> = Options & { readonly fromVersion?: number | undefined };

/** Yields the items of a read or a tail. */
export function fromOldest<Options extends Start, Item>(
  options: Options,
  open: (options: Resolved<Options>) => AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  if (options?.fromVersion !== 'oldest') return open(options as Resolved<Options>);
  return whileOvertaken((fromVersion) => open({ ...options, fromVersion }));
}

async function* whileOvertaken<Item>(open: (version: number) => AsyncIterable<Item>): AsyncGenerator<Item, void> {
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
