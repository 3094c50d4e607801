/** Divides a large write into slices that are synced one by one, so that a slow disk shows progress. */
import { BATCH_BYTES_MAX } from '../limits';

/**
 * The largest slice. It exceeds `BATCH_BYTES_MAX`, because the last record of a full group can cross that
 * limit, and such a group should not cost a second sync.
 */
export const SLICE_BYTES_MAX = 1.5 * BATCH_BYTES_MAX;

/**
 * Returns the number and size of the slices for a write. They are of equal size, except that the last may be
 * smaller.
 */
export function slicesOf(bytes: number): { readonly count: number; readonly sliceBytes: number } {
  const count = Math.max(1, Math.ceil(bytes / SLICE_BYTES_MAX));
  return { count, sliceBytes: Math.ceil(bytes / count) };
}
