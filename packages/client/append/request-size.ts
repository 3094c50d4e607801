/**
 * Adapts the size of *gathered* requests, which carry several concurrent appends, to what the nodes, a proxy
 * and the link can carry.
 */

/**
 * The largest size of a gathered request, in UTF-16 code units. Each unit takes at most 3 bytes in UTF-8, and
 * a node accepts 16 MiB by default.
 */
const LENGTH_MAX = 2 ** 20;
/** A request of this size does not congest a link. */
const LENGTH_MIN = 2 ** 14;

export class RequestSize {
  /** The limit that 413 responses have set. It never grows again. */
  private ceiling = LENGTH_MAX;
  /** The limit that lost connections have set. It grows again with each delivered request. */
  private window = LENGTH_MAX;

  /** The maximum length of a body with several appends, in UTF-16 code units. */
  get lengthMax(): number {
    return Math.min(this.window, this.ceiling);
  }

  /** Lowers the limit for good, after a body of this length got 413. */
  recordRefused(length: number): void {
    this.ceiling = Math.min(this.ceiling, length / 2);
  }

  /**
   * Lowers the limit after the connection of a request was lost. A proxy may reset the connection for a body
   * that is too large, and a large upload may starve the probes.
   */
  recordLost(length: number): void {
    if (length > LENGTH_MIN) this.window = length / 2;
  }

  recordDelivered(): void {
    this.window = Math.min(this.window * 1.25, LENGTH_MAX);
  }
}
