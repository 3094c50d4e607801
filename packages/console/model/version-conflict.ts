/** Builds the message for a failed `expectedVersion`, which is the same for a live cluster and the lab. */
import type { AppendRequest } from './source';

/** @param version the stream's current version, or 0 if the stream was never written */
export function versionConflict(
  { stream, expectedVersion }: Pick<AppendRequest, 'stream' | 'expectedVersion'>,
  version: number,
): string {
  return `Version conflict: stream "${stream}" is at version ${version}, but you expected ${expectedVersion}.`;
}
