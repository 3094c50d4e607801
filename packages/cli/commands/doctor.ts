/**
 * Defines `rlog doctor`, which checks a cluster for present and imminent problems, and prints a table of
 * findings. The checks are in ../doctor.
 */

import { readFile } from 'node:fs/promises';
import { defineProgram, option } from '#process/cli/program';
import { pathField, textField } from '#process/setting-fields';
import { examineCertificates } from '../cluster/doctor/certificates';
import { type Examined, examineNodes } from '../cluster/doctor/examine';
import type { Finding } from '../cluster/doctor/finding';
import { examineGrants } from '../cluster/doctor/grants';
import { judge } from '../cluster/doctor/judge';
import { judgeLogins } from '../cluster/doctor/logins';
import { exitCodeIfNoneAnswers, secondariesOf } from '../cluster/nodes';
import { defineCommand } from '../command-line/command';
import { EXIT, WrongUse } from '../io/outcome';

export const DOCTOR = defineCommand(
  defineProgram({
    does: 'Diagnoses nodes, broker, clocks, versions, disks and grants.',
    synopsis: ['rlog doctor [options]'],
    options: {
      '--amqp': option('URL', 'also check this broker: login, permissions, queues', textField(null), {
        variable: 'AMQP_URL',
      }),
      '--amqp-ca': option('FILE', 'CA certificates for the broker', pathField(), { variable: 'AMQP_CA_FILE' }),
    },
    notes: `Asks the given nodes, the master and all members. It changes nothing.
Exit codes: 0 healthy, or warnings only; 1 a check failed; 4 no node is reachable.

Examples:
  rlog doctor
  rlog doctor --amqp amqp://rlog:rlog@127.0.0.1:5690`,
  }),
  async ({ values: { '--amqp': amqp, '--amqp-ca': ca } }, context) => {
    const nodes = await examineNodes(context);
    const findings = [...judge(nodes), ...(await examineGrants(nodes, context))];
    const brokerUrls = amqp?.split(',').map((url) => url.trim()) ?? [];
    const ofBroker = amqp === null ? [] : await askBroker(brokerUrls, ca, nodes);
    const isLoggedIn = ofBroker.some(({ result }) => result === 'ok');
    findings.push(...ofBroker, ...judgeLogins(nodes, isLoggedIn ? brokerUrls : []));
    findings.push(...(await examineCertificates([...nodes.map(({ url }) => url), ...brokerUrls])));
    await context.output.table(
      findings,
      ['check', 'result', ''],
      findings.map(({ check, result, says }) => [check, result, says]),
    );
    const noHealthCode = exitCodeIfNoneAnswers(nodes);
    if (noHealthCode !== null) return noHealthCode;
    return findings.some(({ result }) => result === 'fault') ? EXIT.refused : EXIT.done;
  },
);

async function askBroker(
  urls: readonly string[],
  ca: string | null,
  nodes: readonly Examined[],
): Promise<readonly Finding[]> {
  if (!urls.every((url) => /^amqps?:/.test(url) && URL.canParse(url)))
    throw new WrongUse('--amqp must be amqp:// or amqps:// URLs, comma-separated');
  const authorities = ca === null ? null : await readFile(ca).catch(() => null);
  if (ca !== null && authorities === null) throw new WrongUse(`--amqp-ca ${ca} cannot be read`);
  const isTokenRefused = nodes.some((node) => node.isDenied || node.denial !== undefined);
  // If no node has reported its LOG_NAME, the default name is assumed. But if a node has refused the token,
  // the name stays unknown (null), and the queues are not checked.
  const logName = nodes.find((node) => node.logName !== null)?.logName ?? (isTokenRefused ? null : 'rlog');
  // The AMQP library takes time to load, and most commands do not need it.
  const { examineBrokers } = await import('#cli/cluster/doctor/broker');
  return examineBrokers({ urls, ca: authorities, logName, members: secondariesOf(nodes).map(({ id }) => id) });
}
