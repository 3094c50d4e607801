/**
 * Records the time at which an advancing position of the log, such as the commit, reached each seq.
 *
 * A position advances over many entries at once. Each advance is stored as one *mark*: the new seq and the
 * time. An entry was reached by the first mark at or above its seq. The marks are kept in a ring buffer of
 * two typed arrays, so an advance allocates nothing, and a *slot* is an index into those arrays. Each mark
 * covers at least one entry, so `capacity` marks cover at least the newest `capacity` entries.
 */

/** The marks of one position. Times are milliseconds of the caller's clock. */
export class Milestones {
  private readonly seqs: Float64Array;
  private readonly times: Float64Array;
  /**
   * The number of the oldest mark that is kept. Marks are numbered from 0, and the newest one is `end - 1`.
   */
  private oldest = 0;
  private end = 0;

  constructor(private readonly capacity: number) {
    this.seqs = new Float64Array(capacity);
    this.times = new Float64Array(capacity);
  }

  /** The highest seq that was reached, or 0 if there is no mark. */
  get last(): number {
    return this.end === this.oldest ? 0 : (this.seqs[this.slotOf(this.end - 1)] ?? 0);
  }

  /**
   * Records that the position has reached `seq`.
   * @returns the slot of the new mark, or -1 if the position had already reached `seq`
   */
  reach(seq: number, now: number): number {
    if (seq <= this.last) return -1;
    const slot = this.slotOf(this.end);
    this.seqs[slot] = seq;
    this.times[slot] = now;
    this.end += 1;
    this.oldest = Math.max(this.oldest, this.end - this.capacity);
    return slot;
  }

  /** Returns the slot of the mark that reached `seq`, or -1 if the position has not reached it. */
  slotAt(seq: number): number {
    if (seq > this.last) return -1;
    let low = this.oldest;
    let high = this.end - 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if ((this.seqs[this.slotOf(middle)] ?? 0) >= seq) high = middle;
      else low = middle + 1;
    }
    return this.slotOf(low);
  }

  /** Returns the time at which the position reached `seq`, or null if it has not. */
  timeOf(seq: number): number | null {
    return this.times[this.slotAt(seq)] ?? null;
  }

  /** Deletes the marks above `seq`, after the entries above it have left the log. */
  forgetAfter(seq: number): void {
    while (this.last > seq) this.end -= 1;
  }

  private slotOf(mark: number): number {
    return mark % this.capacity;
  }
}
