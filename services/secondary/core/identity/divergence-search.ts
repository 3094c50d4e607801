/**
 * Finds the first record that differs from the master's, by a binary search over running checksums. The
 * checksums are equal at `equalAt` and differ at `differsAt`, so the first difference lies between the two.
 * integrity.ts gets the master's checksum (*theirs*) with a fetch, and this node's (*ours*) from the store.
 *
 *     asking(middle) ──both checksums──▶ asking(middle of the rest) … ──the rest is empty──▶ found
 */

/** All positions are indexes of records. */
export class DivergenceSearch {
  private equalAt = 0;
  private differsAt: number;
  private ours: number | null = null;
  private theirs: number | null = null;

  /** @param differsAt an index at which the checksums differ */
  constructor(differsAt: number) {
    this.differsAt = differsAt;
  }

  /** The index whose checksums are needed next, or null once the search has ended. */
  get asking(): number | null {
    const middle = Math.floor((this.equalAt + this.differsAt) / 2);
    return middle === this.equalAt ? null : middle;
  }

  /** The index of the first record that differs, or null until the search has ended. */
  get found(): number | null {
    return this.asking === null ? this.differsAt : null;
  }

  /** Whether this node's checksum at `asking` is still needed. */
  get needsOurs(): boolean {
    return this.asking !== null && this.ours === null;
  }

  /** Records this node's checksum. A checksum at any other index than `asking` is ignored. */
  recordOurs(index: number, checksum: number): void {
    if (index !== this.asking) return;
    this.ours = checksum;
    this.narrow(index);
  }

  /** Records the master's checksum. A checksum at any other index than `asking` is ignored. */
  recordTheirs(index: number, checksum: number): void {
    if (index !== this.asking) return;
    this.theirs = checksum;
    this.narrow(index);
  }

  /** Records that the master's log has none of the records from `index` on, whichever index was asked for. */
  recordMissing(index: number): void {
    const differsAt = Math.max(index, this.equalAt + 1);
    if (differsAt < this.differsAt) this.step(differsAt, false);
  }

  /**
   * Excludes the records up to `index`, because their checksums are deleted or private. The search then
   * finds the first difference after `index`. If the logs differ earlier, it finds the first record after
   * `index`.
   */
  recordUnknown(index: number): void {
    const equalAt = Math.min(index, this.differsAt - 1);
    if (equalAt > this.equalAt) this.step(equalAt, true);
  }

  private narrow(index: number): void {
    if (this.ours !== null && this.theirs !== null) this.step(index, this.ours === this.theirs);
  }

  private step(index: number, equal: boolean): void {
    if (equal) this.equalAt = index;
    else this.differsAt = index;
    this.ours = null;
    this.theirs = null;
  }
}
