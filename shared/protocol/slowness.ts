/** Defines how much slower than another a disk may be, and how slow a link, before that counts as a failure. */

/** A disk has failed when it takes this many times as long as a peer's for a comparable write. */
export const MUCH_SLOWER = 4;

/** The slowest link that time limits allow for: 2 Mbit/s. */
const LINK_BYTES_PER_MS_MIN = 250;

/** Milliseconds that a time limit must add for a message of this size. */
export function transferMs(bytes: number): number {
  return Math.ceil(bytes / LINK_BYTES_PER_MS_MIN);
}
