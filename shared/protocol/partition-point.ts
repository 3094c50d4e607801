/**
 * Finds by binary search the first position from `start` on for which `isBefore` is false. Returns `end`,
 * which is exclusive, if there is none. `isBefore` must be true up to some position, and false from there on.
 */
export function partitionPoint(start: number, end: number, isBefore: (at: number) => boolean): number {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = low + Math.floor((high - low) / 2);
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
