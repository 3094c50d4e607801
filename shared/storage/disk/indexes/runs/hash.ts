/**
 * Hashes the keys of an index: 96 bits of a SHA-256 over the log's salt and the key.
 *
 * The indexes store only the hash, so two keys with the same hash would be taken for one key. Among 10⁹ keys,
 * the chance of that is about 10⁻¹¹. The hash is cryptographic because clients choose the keys, and could
 * construct a collision for a weaker hash.
 */
import { hash } from 'node:crypto';

/** The 96 bits as two integers below 2⁴⁸. Runs are sorted by `high`, and then by `low`. */
export interface KeyHash {
  readonly high: number;
  readonly low: number;
}

/**
 * `salt` belongs to the log (`LogBase`), so all its nodes compute the same hashes and can exchange postings.
 */
export function hashKey(salt: string, key: string): KeyHash {
  // Getting the digest as a string takes half the time of getting it as a buffer.
  const digest = hash('sha256', salt + key, 'binary');
  return {
    high: uint24At(digest, 0) * 2 ** 24 + uint24At(digest, 3),
    low: uint24At(digest, 6) * 2 ** 24 + uint24At(digest, 9),
  };
}

function uint24At(digest: string, at: number): number {
  return (digest.charCodeAt(at) << 16) | (digest.charCodeAt(at + 1) << 8) | digest.charCodeAt(at + 2);
}
