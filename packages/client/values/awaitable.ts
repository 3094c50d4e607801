/**
 * Runs callbacks that may or may not be async, such as schemas. A synchronous callback costs no promise, and
 * its result is available at once.
 */

/** A value, or a promise of that value. A callback that returns it may be synchronous or async. */
export type Awaitable<T> = T | PromiseLike<T>;

export function isThenable<T>(value: Awaitable<T>): value is PromiseLike<T> {
  return typeof (value as { readonly then?: unknown } | null | undefined)?.then === 'function';
}

/**
 * Calls `run`, and passes its result to `onValue` or its error to `onError`. An error of `onValue` does not
 * reach `onError`. The result is synchronous if `run` is.
 */
export function settle<T, Result>(
  run: () => Awaitable<T>,
  onValue: (value: T) => Result,
  onError: (error: unknown) => Result,
): Awaitable<Result> {
  let value: Awaitable<T>;
  try {
    value = run();
  } catch (error) {
    return onError(error);
  }
  return isThenable(value) ? Promise.resolve(value).then(onValue, onError) : onValue(value);
}

/**
 * Maps the items one after the other, and stays synchronous until `map` returns a promise. Only one promise
 * is pending at a time, so a failure leaves no other promise behind.
 */
export function mapInOrder<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Awaitable<Result>,
): Awaitable<Result[]> {
  const results: Result[] = [];
  const finish = async (pending: PromiseLike<Result>): Promise<Result[]> => {
    results.push(await pending);
    for (const item of items.slice(results.length)) results.push(await map(item));
    return results;
  };
  for (const item of items) {
    const result = map(item);
    if (isThenable(result)) return finish(result);
    results.push(result);
  }
  return results;
}
