/**
 * Builds the example commands of the greeting (greeting.ts). They use curl, except on Windows, whose shells
 * quote JSON differently. There they use `rlog`.
 */
import { RLOG } from './commands';
import type { NodePlan } from './node-plan';

export interface Examples extends Readonly<Record<'append' | 'list' | 'delay' | 'transfer', (at: NodePlan) => string>> {
  readonly remove: (at: NodePlan, member: string) => string;
  /** The command that kills a process. The caller appends the pid. */
  readonly kill: string;
  /**
   * The advice that is shown under TLS, because this machine may not trust the authority of the nodes'
   * certificate.
   */
  readonly trust: string;
}

/** @param token a shell expression for the token, such as `$API_TOKEN`, or null if the nodes need no token */
export function curlExamples(token: string | null, followsRedirects: boolean): Examples {
  const curl = `curl${followsRedirects ? ' -L' : ''}${token === null ? '' : ` -H "Authorization: Bearer ${token}"`}`;
  const json = `${curl} -H 'Content-Type: application/json'`;
  return {
    append: ({ url }) => `${json} -d '{"message": "hello"}' ${url}/messages`,
    list: ({ url }) => `${curl} ${url}/messages`,
    delay: ({ url }) => `${json} -X PUT -d '{"delayMs": 5000}' ${url}/faults`,
    transfer: ({ url }) => `${curl} -X POST ${url}/members/transfer`,
    remove: ({ url }, member) => `${curl} -X DELETE ${url}/members/${member}`,
    kill: 'kill -9',
    trust: '\nWhere curl does not trust the certificate: --cacert FILE with its authority, or -k on this machine.',
  };
}

export function rlogExamples(token: string | null): Examples {
  const rlog = ({ url }: NodePlan, words: string): string =>
    `${RLOG} ${words} --url ${url}${token === null ? '' : ' --token TOKEN'}`;
  return {
    append: (at) => rlog(at, 'append hello'),
    list: (at) => rlog(at, 'list'),
    delay: (at) => rlog(at, 'faults delayMs=5000'),
    transfer: (at) => rlog(at, 'members transfer'),
    remove: (at, member) => rlog(at, `members remove ${member}`),
    kill: 'taskkill /F /PID',
    trust: '\nIf the certificate is not trusted, set NODE_EXTRA_CA_CERTS to the file of its authority.',
  };
}
