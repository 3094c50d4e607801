/** Defines the sizes of the chunks in which entries are read for clients. */

/**
 * The bytes of entries that are read at a time. The size is large enough to make the overhead of a read
 * small, and small enough to allow many slow readers at once.
 */
export const CHUNK_BYTES = 256 * 1024;
/**
 * The chunk size while memory is short. Small chunks are slower to send, but leave room for eight times the
 * readers.
 */
export const SMALL_CHUNK_BYTES = CHUNK_BYTES / 8;
