/** Resolves `fromVersion: 'oldest'`. Retention may move that version, so it is taken from each refusal. */
import { isRefusal } from '../errors';

type Start = { readonly fromVersion?: number | 'oldest' | undefined };

export type Resolved<Options> = Options & { readonly fromVersion?: number | undefined };

/** Yields the items of a read or a tail. */
export function fromOldest<Options extends Start, Item>(
  options: Options,
  open: (options: Resolved<Options>) => AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  if (options?.fromVersion !== 'oldest') return open(options as Resolved<Options>);
  return from(1, (fromVersion) => open({ ...options, fromVersion }));
}

async function* from<Item>(
  version: number,
  open: (version: number) => AsyncIterable<Item>,
): AsyncGenerator<Item, void> {
  let hasBegun = false;
  try {
    for await (const item of open(version)) {
      hasBegun = true;
      yield item;
    }
  } catch (error) {
    const retained = !hasBegun && isRefusal(error, 'trimmed') ? Number(error.problem.firstVersion) : 0;
    if (!(retained > version)) throw error;
    yield* from(retained, open);
  }
}
