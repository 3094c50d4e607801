/** The text on the terminal once the cluster runs: nodes, notes, what to try. Pure. */
import type { ProvidedBroker } from './broker/provide';
import { RLOG } from './commands';
import { curlExamples, type Examples, rlogExamples } from './examples';
import type { NodePlan } from './node-plan';
import { isRemoved, type NodeHealth } from './readiness';

/** `pid` null: not running; `notReady`: why, null: it is ready; `health` null: it did not say. */
export interface GreetedNode {
  readonly plan: NodePlan;
  readonly pid: number | null;
  readonly notReady: string | null;
  readonly health: NodeHealth | null;
}

export interface GreetingFacts {
  /** The master first. */
  readonly nodes: readonly [GreetedNode, ...GreetedNode[]];
  readonly broker: Pick<ProvidedBroker, 'management' | 'describe'>;
  /** As shown; null: nothing is kept. */
  readonly dataDir: string | null;
  readonly logName: string;
  /** Id of the log that was kept in the data folder, when no node holds any of it; else null. */
  readonly goneLog: string | null;
  readonly logsDir: string;
  /** The nodes' token as a shell has it within double quotes; null: they need none. */
  readonly token: string | null;
  /** Any node may lead. */
  readonly isAllPromotable: boolean;
  readonly isWindows: boolean;
  /** How a command of `rlog` is typed for this cluster. */
  readonly rlog: (words: string) => string;
}

export function renderGreeting(facts: GreetingFacts): string {
  const { nodes, broker, dataDir, logsDir, isAllPromotable, rlog } = facts;
  const [master, first] = nodes;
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
  const succession = `
Try a failover: kill the master, append at any other node, and restart it:
  ${examples.kill} ${leader.pid ?? 'PID'}
  ${rlog(`start ${leader.plan.name}`)}
Transfer leadership:
  ${examples.transfer(leader.plan)}`;
  const faults =
    first &&
    `
Inject faults into a secondary (delayMs, failRate, dropRate, duplicateRate, reorderRate, paused):
  ${examples.delay(first.plan)}
Stop one, and start it again:
  ${rlog(`stop ${first.plan.name}`)}
  ${rlog(`start ${first.plan.name}`)}`;
  return `
${table}

${waitingNote(facts)}${removedNote(facts)}${absentNote(facts, examples)}Watch it in a browser:  ${master.plan.url}
Try it:
  ${examples.append(master.plan)}
  ${examples.list((nodes.at(-1) ?? master).plan)}${faults ?? ''}${isAllPromotable ? succession : ''}${master.plan.certificate === null ? '' : examples.trust}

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

/** Columns of text, aligned, with a rule below the first row. */
function renderTable([heading = [], ...rows]: readonly (readonly string[])[]): string {
  const widths = heading.map((_, at) => Math.max(...[heading, ...rows].map((cells) => (cells[at] ?? '').length)));
  const lines = [heading, widths.map((width) => '-'.repeat(width)), ...rows];
  return lines
    .map((cells) => `  ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join('  ')}`.trimEnd())
    .join('\n');
}

/**
 * Says which nodes are not ready, why the master does not lead, and what only an operator can do about it.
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
  const lacksOwnNodes = absentMembers(nodes).some((id) => /^secondary-\d+$/.test(id));
  if (notReady === null || health?.waitingFor === undefined || lacksOwnNodes) return note;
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
