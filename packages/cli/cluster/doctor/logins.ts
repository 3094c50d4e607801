/**
 * Warns in `rlog doctor` if nodes that need a credential use a broker with a default login, which is a way
 * around that credential. The doctor judges the logins that the nodes and `--amqp` use, and guesses none.
 */
import { hasDefaultLogin } from '#amqp/default-login';
import type { Examined } from './examine';
import type { Finding } from './finding';

const ADVICE =
  "Anybody who reaches the broker, even a web page on its machine, can read and forge entries without a token. Change the broker's passwords: see SECURITY.md.";

/** @param brokerUrls the URLs of `--amqp` whose login the broker has accepted */
export function judgeLogins(nodes: readonly Examined[], brokerUrls: readonly string[]): readonly Finding[] {
  const users = nodes.filter((node) => node.hasDefaultLogin === true).map(({ name }) => name);
  const needsCredential = nodes.some((node) => node.hasDefaultLogin !== undefined || node.isDenied || node.denial);
  if (needsCredential && brokerUrls.some(hasDefaultLogin)) users.push('--amqp');
  if (users.length === 0) return [];
  const says = `The nodes need a credential, but the broker has a default login, as used by ${users.join(', ')}. ${ADVICE}`;
  return [{ check: 'broker', result: 'warning', says }];
}
