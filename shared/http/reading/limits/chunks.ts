/** The sizes in which entries are read for clients. */

/**
 * Bytes of entries read at a time: large enough that reads cost little, small enough for many slow
 * readers at once.
 */
export const CHUNK_BYTES = 256 * 1024;
/** The size while memory is short: slower to send, and room for eight times the readers. */
export const SMALL_CHUNK_BYTES = CHUNK_BYTES / 8;
