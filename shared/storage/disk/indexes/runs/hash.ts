/**
 * Hashes the keys of an index: 96 bits of a SHA-256 over the log's salt and the key.
 *
 * The hash is cryptographic because clients choose the keys: with a weaker one a client could
 * construct two keys with the same hash. Among 10⁹ keys the chance of a collision is about 10⁻¹¹; the
 * two would then be taken for one.
 */
import { hash } from 'node:crypto';

/** 96 bits as two whole numbers below 2⁴⁸, in the order in which runs are sorted. */
export interface KeyHash {
  readonly high: number;
  readonly low: number;
}

/** `salt` belongs to the log (`LogBase`), so all its nodes have the same hashes and can exchange them. */
export function hashKey(salt: string, key: string): KeyHash {
  // A string as the digest takes half the time of a buffer.
  const digest = hash('sha256', salt + key, 'binary');
  return {
    high: uint24At(digest, 0) * 2 ** 24 + uint24At(digest, 3),
    low: uint24At(digest, 6) * 2 ** 24 + uint24At(digest, 9),
  };
}

function uint24At(digest: string, at: number): number {
  return (digest.charCodeAt(at) << 16) | (digest.charCodeAt(at + 1) << 8) | digest.charCodeAt(at + 2);
}
