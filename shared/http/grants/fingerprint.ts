/** Names the grants that a node enforces, so that an operator can compare nodes. */
import { createHmac } from 'node:crypto';
import type { NodeSettings } from '#process/node-settings';
import { ActiveToken } from '../active-token';

/** 48 bits, which a metric's value holds exactly. */
const DIGITS = 12;

/**
 * Null without GRANTS_FILE. It also covers APPEND_TOKEN and READ_TOKEN. It is keyed with the current API_TOKEN,
 * because every team can read it, and could otherwise test guessed tokens against it.
 */
export function grantsFingerprint({ grants, tokens }: Pick<NodeSettings['http'], 'grants' | 'tokens'>): string | null {
  const key = grants && tokens.find(({ right }) => right === 'operate');
  if (grants === undefined || key === undefined) return null;
  const hmac = createHmac('sha256', ActiveToken.of(key).digest).update(grants.contentDigest);
  for (const token of tokens) hmac.update(token.right).update(ActiveToken.of(token).digest);
  return hmac.digest('hex').slice(0, DIGITS);
}
