/**
 * Input passes through its stages a chunk at a time, because an `await` for each line and stage costs
 * more than parsing the line. A batch is lazy, so the items before a bad one are still delivered.
 */

/** Each batch holds what has arrived. Iterate it to its end before taking the next. */
export type Batches<Item> = AsyncIterable<Iterable<Item>>;

export async function* mapBatches<From, To>(input: Batches<From>, convert: (item: From) => To): Batches<To> {
  function* converted(batch: Iterable<From>): Generator<To> {
    for (const item of batch) yield convert(item);
  }
  for await (const batch of input) yield converted(batch);
}
