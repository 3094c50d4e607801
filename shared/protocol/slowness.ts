/** Defines how slow a disk or a network link may be before the slowness counts as a failure. */

/** A disk counts as failed when it takes this many times as long as a peer's disk for a comparable write. */
export const MUCH_SLOWER = 4;

/** The speed of the slowest link that timeouts allow for: 2 Mbit/s. */
const LINK_BYTES_PER_MS_MIN = 250;

/** Returns the milliseconds that a timeout must allow for the transfer of a message of this size. */
export function transferMs(bytes: number): number {
  return Math.ceil(bytes / LINK_BYTES_PER_MS_MIN);
}
