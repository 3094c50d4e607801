/**
 * Detaches bytes from the larger buffer in which they lie. A view keeps its whole buffer alive, and Node cuts
 * small buffers out of pooled blocks of 64 KiB. A short message that is kept for long can thus cost hundreds
 * of times its size, which no limit in bytes would notice.
 */

/** A view is kept if its buffer is at most this many times as large, because a copy would save little. */
const BUFFER_RATIO_MAX = 1.125;

/** Returns the same bytes in a buffer of about their size. They are copied only if that is necessary. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  // `slice` would not do, because it returns another view if `bytes` is a `Buffer`.
  return bytes.buffer.byteLength <= BUFFER_RATIO_MAX * bytes.length ? bytes : new Uint8Array(bytes);
}
