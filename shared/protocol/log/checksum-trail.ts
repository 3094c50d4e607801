/**
 * Remembers a log's running checksum at recent indexes, so that two nodes can compare their logs. A *point*
 * is recorded at the end of each group that becomes durable. Two nodes may group their records differently,
 * but once appends pause, two equal logs have a point at the same last index.
 */

/** The number of points that are kept. At one point per group, they cover a few seconds of a busy log. */
const POINTS_MAX = 1_024;

/** The running CRC-32 of a log's bytes at its last durable points. Indexes are record indexes. */
export class ChecksumTrail {
  /** Maps an index to the checksum there, in ascending order of index. */
  private readonly points = new Map<number, number>();

  /** @param last the log's last index when the node starts, and the checksum there */
  constructor(last: { readonly index: number; readonly checksum: number }) {
    this.points.set(last.index, last.checksum);
  }

  record(index: number, checksum: number): void {
    this.points.set(index, checksum);
    if (this.points.size <= POINTS_MAX) return;
    for (const oldest of this.points.keys()) {
      this.points.delete(oldest);
      return;
    }
  }

  /**
   * Returns the checksum of the records up to `index`, or null if there is no point at that index. At index 0
   * it is 0.
   */
  at(index: number): number | null {
    return index === 0 ? 0 : (this.points.get(index) ?? null);
  }

  /** Forgets the points after `index`, because the log was truncated there. */
  truncateAfter(index: number): void {
    for (const point of [...this.points.keys()]) if (point > index) this.points.delete(point);
  }
}
