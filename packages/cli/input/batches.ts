/**
 * Defines the batches in which input passes through the stages of `rlog append` and `rlog import`.
 *
 * A batch holds the items of one chunk of input, because an `await` for each line and stage costs more than
 * parsing the line. A batch is evaluated lazily, so the items before a bad item are still delivered.
 */

/** A sequence of batches. The consumer must iterate each batch to its end before it takes the next. */
export type Batches<Item> = AsyncIterable<Iterable<Item>>;

/**
 * Yields each batch as a list, for a stage that must look ahead. If an item is bad, the items before it are
 * yielded first.
 */
export async function* listed<Item>(input: Batches<Item>): AsyncGenerator<readonly Item[]> {
  for await (const batch of input) {
    const items: Item[] = [];
    try {
      for (const item of batch) items.push(item);
    } catch (error) {
      yield items;
      throw error;
    }
    yield items;
  }
}

export async function* mapBatches<From, To>(input: Batches<From>, convert: (item: From) => To): Batches<To> {
  function* converted(batch: Iterable<From>): Generator<To> {
    for (const item of batch) yield convert(item);
  }
  for await (const batch of input) yield converted(batch);
}
