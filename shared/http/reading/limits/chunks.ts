/** Defines the sizes in which entries are read for clients, and sent to them. */

/** The most bytes that are written to a response at a time, and thus all that a slow reader holds. */
export const SLICE_BYTES = 64 * 1024;
/** The size of a slice of a long text while a crowd of clients is behind, each of which holds its last slice. */
export const CROWDED_SLICE_BYTES = SLICE_BYTES / 8;

/** The bytes of entries that are read at a time. The size makes the overhead of a read small. */
export const CHUNK_BYTES = 256 * 1024;
/**
 * The chunk size for a reader that would probably drop most of a large chunk. Such a chunk usually fits into
 * one slice, although it exceeds this size by its last entry and by its framing.
 */
export const SMALL_CHUNK_BYTES = SLICE_BYTES / 2;
