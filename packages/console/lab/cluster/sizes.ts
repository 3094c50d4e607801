/** What the page needs of a cluster's setup; a file without a schema, for the page has no use for zod. */

/** More nodes than that are no easier to understand, and no log needs them. */
export const NODES_MAX = 9;

export const SIZES: readonly number[] = Array.from({ length: NODES_MAX }, (_, at) => at + 1);
