/** Sorts byte strings with a stable radix sort, most significant byte first, in slices of bounded work. */

/** Fewer strings than this are sorted by insertion. */
const RADIX_STRINGS_MIN = 24;
/** The number of visited strings after which the sort yields. They take about two milliseconds. */
const SLICE_STRINGS = 200_000;

/**
 * Returns the numbers of the strings in their sorted order. It yields wherever the caller may pause.
 * @param starts the place in `bytes` at which each string begins, and the end of the last one
 */
export function* radixSort(bytes: Uint8Array, starts: Uint32Array, count: number): Generator<void, Uint32Array> {
  const sorter = new Sorter(bytes, starts, count);
  while (!sorter.sortSome()) yield;
  return sorter.order;
}

class Sorter {
  readonly order: Uint32Array;
  private readonly moved: Uint32Array;
  /** The bucket of each string in the current pass: 0 if the string has ended, and otherwise its byte + 1. */
  private readonly buckets: Uint16Array;
  private readonly sizes = new Uint32Array(257);
  /** The ranges of `order` that are unsorted: their start, their end, and how many bytes they have in common. */
  private readonly unsorted: number[];

  constructor(
    private readonly bytes: Uint8Array,
    private readonly starts: Uint32Array,
    count: number,
  ) {
    this.order = new Uint32Array(count);
    for (let at = 0; at < count; at += 1) this.order[at] = at;
    this.moved = new Uint32Array(count);
    this.buckets = new Uint16Array(count);
    this.unsorted = count > 1 ? [0, count, 0] : [];
  }

  /** Returns whether the sort is complete. */
  sortSome(): boolean {
    const { unsorted } = this;
    for (let visited = 0; unsorted.length > 0 && visited < SLICE_STRINGS;) {
      const depth = unsorted.pop() as number;
      const end = unsorted.pop() as number;
      const start = unsorted.pop() as number;
      const common = this.commonLength(start, end, depth);
      if (end - start < RADIX_STRINGS_MIN) this.insertEach(start, end, common);
      else this.distribute(start, end, common);
      visited += (end - start) * (1 + ((common - depth) >> 3));
    }
    return unsorted.length === 0;
  }

  /**
   * Returns how many bytes the strings of a range have in common, which is at least `depth`. Names often share
   * dozens of bytes, and a pass for each of them would miss the CPU's cache for every string.
   */
  private commonLength(start: number, end: number, depth: number): number {
    const { bytes, starts, order } = this;
    const first = starts[order[start] as number] as number;
    let common = (starts[(order[start] as number) + 1] as number) - first;
    for (let at = start + 1; at < end && common > depth; at += 1) {
      const own = starts[order[at] as number] as number;
      const max = Math.min(common, (starts[(order[at] as number) + 1] as number) - own);
      for (common = depth; common < max && bytes[own + common] === bytes[first + common];) common += 1;
    }
    return common;
  }

  /** Orders a range by the byte at `depth`, and notes the buckets that need a further pass. */
  private distribute(start: number, end: number, depth: number): void {
    const { bytes, starts, order, moved, buckets, sizes, unsorted } = this;
    let lowest = sizes.length;
    let highest = 0;
    for (let at = start; at < end; at += 1) {
      const string = order[at] as number;
      const place = (starts[string] as number) + depth;
      const bucket = place < (starts[string + 1] as number) ? (bytes[place] as number) + 1 : 0;
      buckets[at] = bucket;
      sizes[bucket] = (sizes[bucket] as number) + 1;
      if (bucket < lowest) lowest = bucket;
      if (bucket > highest) highest = bucket;
    }
    // Each size is replaced by the place at which its bucket begins.
    for (let bucket = lowest, place = start; bucket <= highest; bucket += 1) {
      const size = sizes[bucket] as number;
      if (size > 1 && bucket > 0) unsorted.push(place, place + size, depth + 1);
      sizes[bucket] = place;
      place += size;
    }
    if (lowest < highest) {
      for (let at = start; at < end; at += 1) {
        const bucket = buckets[at] as number;
        const place = sizes[bucket] as number;
        moved[place] = order[at] as number;
        sizes[bucket] = place + 1;
      }
      for (let at = start; at < end; at += 1) order[at] = moved[at] as number;
    }
    sizes.fill(0, lowest, highest + 1);
  }

  private insertEach(start: number, end: number, depth: number): void {
    const { order } = this;
    for (let next = start + 1; next < end; next += 1) {
      const string = order[next] as number;
      let at = next;
      for (; at > start && this.isAfter(order[at - 1] as number, string, depth); at -= 1)
        order[at] = order[at - 1] as number;
      order[at] = string;
    }
  }

  private isAfter(one: number, other: number, depth: number): boolean {
    const { bytes, starts } = this;
    const oneEnd = starts[one + 1] as number;
    const otherEnd = starts[other + 1] as number;
    let a = (starts[one] as number) + depth;
    let b = (starts[other] as number) + depth;
    for (; a < oneEnd && b < otherEnd; a += 1, b += 1)
      if (bytes[a] !== bytes[b]) return (bytes[a] as number) > (bytes[b] as number);
    return a < oneEnd;
  }
}
