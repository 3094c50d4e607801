/**
 * Chooses a consumer's prefetch count so that the bytes of its unsettled deliveries stay bounded while the
 * store is slow. RabbitMQ limits only the number of deliveries (it has no prefetch size), so the count
 * follows the sizes that are seen:
 *
 * - When `BYTES_MAX` are unsettled, the consumer is cancelled. A new one begins when at most half of that is
 *   left.
 * - When the sizes call for half the count or for twice the count, the consumer is replaced by one with the
 *   new count.
 *
 * The first consumer has a small count. The bound can thus be exceeded only by deliveries that the broker has
 * sent before it learns of a change.
 */

/**
 * The limit on the bytes of unsettled deliveries. It is enough to keep a disk busy, and fits a container of
 * 512 MiB.
 */
const BYTES_MAX = 32 * 1024 * 1024;
/** The count before any size is known. Even with the largest messages, that is only 64 MiB. */
const COUNT_FIRST = 4;

/** The window of one channel. */
export class PrefetchWindow {
  private heldBytes = 0;
  /** The size of the largest delivery since the present consumer began, in bytes. */
  private largestBytes = 0;
  /** The number of deliveries since the present consumer began. */
  private deliveries = 0;
  /** The prefetch count of the present consumer, or 0 before the first one. */
  private count = 0;

  /** @param isFixed if true, the count is always `countMax`, and one consumer lasts as long as the channel */
  constructor(
    private readonly countMax: number,
    private readonly isFixed = false,
  ) {}

  /** Notes that a new consumer begins, and returns its prefetch count. */
  begin(): number {
    if (this.isFixed) return this.countMax;
    this.count = this.count === 0 ? Math.min(COUNT_FIRST, this.countMax) : this.fittingCount;
    this.largestBytes = 0;
    this.deliveries = 0;
    return this.count;
  }

  noteDelivered(bytes: number): void {
    this.heldBytes += bytes;
    this.largestBytes = Math.max(this.largestBytes, bytes);
    this.deliveries += 1;
  }

  /** Notes that a delivery was acknowledged or requeued. */
  noteSettled(bytes: number): void {
    this.heldBytes -= bytes;
  }

  /** Whether the present consumer must be cancelled. The next one may begin as soon as `hasSpace` is true. */
  get mustEnd(): boolean {
    if (this.isFixed) return false;
    if (this.heldBytes >= BYTES_MAX) return true;
    if (this.deliveries === 0) return false;
    const shouldShrink = 2 * this.fittingCount <= this.count;
    const shouldGrow = this.deliveries >= this.count && this.fittingCount >= 2 * this.count;
    return shouldShrink || shouldGrow;
  }

  get hasSpace(): boolean {
    return this.heldBytes <= BYTES_MAX / 2;
  }

  /** The count at which deliveries of the largest size seen would stay within `BYTES_MAX`. */
  private get fittingCount(): number {
    if (this.largestBytes === 0) return this.count;
    return Math.max(1, Math.min(this.countMax, Math.floor(BYTES_MAX / this.largestBytes)));
  }
}
