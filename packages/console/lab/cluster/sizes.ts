/**
 * Holds the constants that the page shares with the worker. They are apart from the schemas, so that the page
 * does not have to load zod.
 */

/** The size of the largest cluster. More nodes would teach nothing new, and no log needs them. */
export const NODES_MAX = 9;

export const SIZES: readonly number[] = Array.from({ length: NODES_MAX }, (_, at) => at + 1);

/**
 * The time that the button "Delay" adds to a message, in simulated milliseconds. It is long enough for a
 * secondary to notice that a delayed batch is missing, and to fetch its records before the batch arrives.
 */
export const DELAY_MS = 1_000;
