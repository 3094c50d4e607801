/** Collects how long appends took, and gives their percentiles. All are kept: 8 bytes each. */

const ROOM = 2 ** 16;

export class Latencies {
  private values = new Float64Array(ROOM);
  private used = 0;

  get count(): number {
    return this.used;
  }

  add(ms: number): void {
    if (this.used === this.values.length) {
      const longer = new Float64Array(2 * this.used);
      longer.set(this.values);
      this.values = longer;
    }
    this.values[this.used] = ms;
    this.used += 1;
  }

  /**
   * For each share from 0 to 1 the least latency in ms that so many of them do not exceed (nearest
   * rank); 0 while there is none.
   */
  percentiles(shares: readonly number[]): readonly number[] {
    const sorted = this.values.slice(0, this.used).sort();
    return shares.map((share) => sorted[Math.max(0, Math.ceil(share * this.used) - 1)] ?? 0);
  }
}
