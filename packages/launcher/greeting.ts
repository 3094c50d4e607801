/**
 * Renders the greeting, the text that the launcher prints once the cluster runs. It consists of a table of
 * the nodes, notes on anything that needs attention, and commands to try.
 */
import type { ProvidedBroker } from './broker/provide';
import { RLOG } from './commands';
import type { NodePlan } from './node-plan';
import { isRemoved, type NodeHealth } from './readiness';

/** The state of a node at the time of the greeting. */
export interface GreetedNode {
  readonly plan: NodePlan;
  /** The node's process id, or null if the node is not running. */
  readonly pid: number | null;
  /** The reason why the node is not ready, or null if it is ready. */
  readonly notReady: string | null;
  /** The node's answer to `/health`, or null if the request failed. */
  readonly health: NodeHealth | null;
}

export interface GreetingFacts {
  /** The nodes that were started, the master first. */
  readonly nodes: readonly [GreetedNode, ...GreetedNode[]];
  readonly broker: Pick<ProvidedBroker, 'management' | 'describe'>;
  /** The data folder as it is displayed, or null under `--memory`. */
  readonly dataDir: string | null;
  readonly logName: string;
  /**
   * The id of a lost log: the data folder names this log, but no node's folder holds a store. It is null if
   * no log is lost.
   */
  readonly goneLog: string | null;
  readonly logsDir: string;
  /** A shell expression for the nodes' token, such as `$API_TOKEN`, or null if they need no token. */
  readonly token: string | null;
  /** True if any node may lead (`--equal`). */
  readonly isAllPromotable: boolean;
  readonly isWindows: boolean;
  /** Turns words such as `stop NODE` into the full `rlog` command for this cluster. */
  readonly rlog: (words: string) => string;
}

export function renderGreeting(facts: GreetingFacts): string {
  const { nodes, broker, dataDir, logsDir, isAllPromotable, rlog } = facts;
  const [master, firstSecondary] = nodes;
  const examples = facts.isWindows ? rlogExamples(facts.token) : curlExamples(facts.token, isAllPromotable);
  const table = renderTable([
    ['node', 'URL', 'state'],
    ...nodes.map(nodeRow),
    brokerRow(broker),
    dataDir === null
      ? ['data', 'in memory', 'gone when this stops']
      : ['data', dataDir, 'kept: the next start finds the log'],
    ['log files', logsDir, 'one for each node'],
  ]);
  const leader = nodes.find(({ health }) => health?.role === 'master') ?? master;
  const failover = `
Try a failover: kill the master, append at any other node, and restart it:
  ${examples.kill} ${leader.pid ?? 'PID'}
  ${rlog(`start ${leader.plan.name}`)}
Transfer leadership:
  ${examples.transfer(leader.plan)}`;
  const faults =
    firstSecondary &&
    `
Inject faults into a secondary (delayMs, failRate, dropRate, duplicateRate, reorderRate, paused):
  ${examples.delay(firstSecondary.plan)}
Stop one, and start it again:
  ${rlog(`stop ${firstSecondary.plan.name}`)}
  ${rlog(`start ${firstSecondary.plan.name}`)}`;
  const trust = master.plan.certificate === null ? '' : examples.trust;
  return `
${table}

${waitingNote(facts)}${removedNote(facts)}${absentNote(facts, examples)}Watch it in a browser:  ${master.plan.url}
Try it:
  ${examples.append(master.plan)}
  ${examples.list((nodes.at(-1) ?? master).plan)}${faults ?? ''}${isAllPromotable ? failover : ''}${trust}

Ctrl-C stops everything.`;
}

function nodeRow({ plan, pid, notReady, health }: GreetedNode): string[] {
  const entries = (health?.applied ?? health?.head ?? 0) - (health?.first ?? 1) + 1;
  const state = [
    notReady === null ? 'ready' : `not ready: ${notReady}`,
    health && `${entries} ${entries === 1 ? 'entry' : 'entries'}`,
    pid === null ? 'down' : `pid ${pid}`,
  ];
  return [plan.name, plan.url, state.filter(Boolean).join(', ')];
}

function brokerRow(broker: GreetingFacts['broker']): string[] {
  if (broker.management === undefined) return ['RabbitMQ', '', broker.describe()];
  const { origin, pathname, username, password } = new URL(broker.management);
  const login = [username, password].map(decodeURIComponent).join(' / ');
  return ['RabbitMQ UI', (origin + pathname).replace(/\/$/, ''), `log in as ${login}`];
}

/** Renders the rows as aligned columns, with a rule below the first row. */
function renderTable([heading = [], ...rows]: readonly (readonly string[])[]): string {
  const widths = heading.map((_, at) => Math.max(...[heading, ...rows].map((cells) => (cells[at] ?? '').length)));
  const lines = [heading, widths.map((width) => '-'.repeat(width)), ...rows];
  return lines
    .map((cells) => `  ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join('  ')}`.trimEnd())
    .join('\n');
}

/**
 * Returns a note that names the nodes that are not ready, or '' if there are none. If the master's recovery
 * may need an operator, the note also says what to do. Removed nodes are left to `removedNote`.
 */
function waitingNote({ nodes, goneLog, dataDir, logName, token }: GreetingFacts): string {
  const waiting = nodes
    .filter(({ notReady }) => notReady !== null && !isRemoved(notReady))
    .map(({ plan }) => plan.name);
  if (waiting.length === 0) return '';
  const note = `Not ready yet: ${waiting.join(', ')}. They keep retrying; see their log files.\n\n`;
  const [{ plan, notReady, health }] = nodes;
  const loss = `the log ${goneLog} was kept in ${dataDir}, and the folder of no node holds any of it`;
  if (notReady !== null && goneLog !== null)
    return `${note}The master is recovering: ${loss}.
To recover it, stop this, restore the folder of a node, and start again.
To bootstrap a new log, stop this, delete ${dataDir}, and start again.

`;
  // If the missing members are secondaries that this launcher could start, `absentNote` gives better advice
  // than a force.
  const hasUnstartedSecondaries = absentMembers(nodes).some((id) => /^secondary-\d+$/.test(id));
  if (notReady === null || health?.waitingFor === undefined || hasUnstartedSecondaries) return note;
  return `${note}The master is recovering: it waits for ${health.waitingFor}
Recovery then continues automatically. If the loss is permanent, check what a force would discard:
  ${RLOG} force ${logName} --url ${plan.url}${token === null ? '' : ` --token "${token}"`}

`;
}

function removedNote({ nodes, rlog }: GreetingFacts): string {
  return nodes
    .filter(({ notReady }) => isRemoved(notReady))
    .map(
      ({ plan: { name } }) => `${name} was removed from this log. To add it again: ${rlog(`members add ${name}`)}\n\n`,
    )
    .join('');
}

/** Returns the ids of the members that the master knows but that this launcher has not started. */
function absentMembers(nodes: GreetingFacts['nodes']): readonly string[] {
  const names = nodes.map(({ plan }) => plan.name);
  return (nodes[0].health?.secondaries ?? []).map(({ id }) => id).filter((id) => !names.includes(id));
}

function absentNote({ nodes }: GreetingFacts, examples: Examples): string {
  const [master] = nodes;
  const absent = absentMembers(nodes);
  if (absent.length === 0) return '';
  const advice =
    master.notReady === null
      ? 'A message that waits for all waits for them too;\nstart again without --secondaries, or remove each of them:'
      : 'Removing a member needs a majority too.\nStart again without --secondaries. To continue with fewer, then remove each of them, and restart:';
  return `Members from an earlier start: ${absent.join(', ')}. ${advice}
${absent.map((id) => `  ${examples.remove(master.plan, id)}\n`).join('')}
`;
}

/**
 * The example commands. They use curl, except on Windows, whose shells quote JSON differently. There they use
 * `rlog`.
 */
interface Examples extends Readonly<Record<'append' | 'list' | 'delay' | 'transfer', (at: NodePlan) => string>> {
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
function curlExamples(token: string | null, followsRedirects: boolean): Examples {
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

function rlogExamples(token: string | null): Examples {
  const rlog = ({ url }: NodePlan, words: string): string =>
    `${RLOG} ${words} --url ${url}${token === null ? '' : ' --token TOKEN'}`;
  return {
    append: (at) => rlog(at, 'append hello'),
    list: (at) => rlog(at, 'list --uncommitted'),
    delay: (at) => rlog(at, 'faults delayMs=5000'),
    transfer: (at) => rlog(at, 'members transfer'),
    remove: (at, member) => rlog(at, `members remove ${member}`),
    kill: 'taskkill /F /PID',
    trust: '\nIf the certificate is not trusted, set NODE_EXTRA_CA_CERTS to the file of its authority.',
  };
}
