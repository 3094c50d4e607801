/** The commands that the greeting suggests: curl, or rlog on Windows, whose shells quote JSON differently. */
import { RLOG } from './commands';
import type { NodePlan } from './node-plan';

export interface Examples extends Readonly<Record<'append' | 'list' | 'delay' | 'transfer', (at: NodePlan) => string>> {
  readonly remove: (at: NodePlan, member: string) => string;
  /** A pid follows. */
  readonly kill: string;
  /** A note for a certificate whose authority this machine may not know. */
  readonly trust: string;
}

/** @param token as a shell has it within double quotes; null: the nodes need none */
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
