/**
 * Computes a fingerprint of the grants and tokens that a node enforces. Each node reads its own files, so an
 * operator compares the fingerprints in `/health` or in the metrics to find a node that has missed a change.
 */
import { createHmac } from 'node:crypto';
import type { NodeSettings } from '#process/node-settings';
import { ActiveToken } from '../active-token';

/**
 * The number of hex digits in a fingerprint. A metric's value is a double, which holds these 48 bits exactly.
 */
const DIGITS = 12;

/**
 * Returns the fingerprint, or null without GRANTS_FILE. The fingerprint also covers APPEND_TOKEN and
 * READ_TOKEN.
 *
 * It is an HMAC keyed with the current API_TOKEN. Every caller with a grant can read the fingerprint. With a
 * plain hash, such a caller could test guesses of the other tokens against it.
 */
export function grantsFingerprint({ grants, tokens }: Pick<NodeSettings['http'], 'grants' | 'tokens'>): string | null {
  if (grants === undefined) return null;
  const apiToken = tokens.find(({ right }) => right === 'operate');
  if (apiToken === undefined) return null;
  const hmac = createHmac('sha256', ActiveToken.of(apiToken).digest).update(grants.contentDigest);
  for (const token of tokens) {
    const { digest, reloads } = ActiveToken.of(token);
    if (!reloads.isRevoked) hmac.update(token.right).update(digest);
  }
  return hmac.digest('hex').slice(0, DIGITS);
}
