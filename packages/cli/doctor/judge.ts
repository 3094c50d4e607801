/** Judges what the nodes say of themselves. Pure: each check is a function of what was examined. */
import type { Health } from '#client/answers';
import { capitalLabel } from '#protocol/node-label';
import { outdatedWarnings, upgradeHint } from '../log-format';
import { masterOf } from '../nodes';
import { sizeOf } from '../output';
import type { Examined } from './examine';
import type { Finding } from './finding';

/** The `Date` of an answer is right to half a second, and the answer takes its time. */
const CLOCK_MS_MAX = 2_000;
const FULL = 'it refuses appends. Free space with rlog trim or retention.';
/** A disk with less than so many times DISK_FREE_MIN will be full soon. */
const ROOM = 2;

/** Members of `/health` of either role. */
interface Details extends Health {
  readonly log: string | null;
  readonly version: string;
  readonly waitingFor?: string;
  readonly reason?: string;
  readonly warning?: string;
  readonly lagging?: true;
  readonly unsurvivable?: { readonly detail: string };
  readonly foreign?: unknown;
  readonly storage?: unknown;
  readonly losses?: readonly string[];
  readonly full?: readonly string[];
  readonly unpurged?: readonly string[];
  readonly broker: {
    readonly connected: boolean;
    readonly blocked: boolean;
    readonly policies?: string;
    readonly trouble?: string;
  };
  readonly secondaries?: readonly {
    readonly id: string;
    readonly status: string;
    readonly queue?: { readonly overflowed: boolean };
  }[];
}

interface Patient extends Examined {
  readonly health: Details;
}

type Check = Finding['check'];
/** Says nothing where all is well. `silent`: the nodes that do not say how they are. */
type Symptoms = (
  nodes: readonly Patient[],
  silent: readonly Examined[],
) => Iterable<readonly [Exclude<Finding['result'], 'ok'>, string]>;

/** Whom a good finding is about: nobody knows how a silent node is. */
type Subject = typeof ALL;
const ALL = { all: 'All nodes', every: 'Every node' };
const ANSWERING: Subject = { all: 'All nodes that answer', every: 'Every node that answers' };

const CHECKS: readonly (readonly [Check, Symptoms, (nodes: readonly Patient[], subject: Subject) => string])[] = [
  ['log', logSymptoms, logOf],
  ['state', stateSymptoms, () => 'A master leads, and every member is healthy.'],
  ['broker', brokerSymptoms, brokerOf],
  ['clock', clockSymptoms, () => 'The clocks agree with that of this machine.'],
  ['version', versionSymptoms, ([node], { all }) => `${all} run version ${node?.health.version}.`],
  ['disk', diskSymptoms, leastFree],
];

/** All that is wrong; one finding for each check that finds nothing. */
export function judge(nodes: readonly Examined[]): readonly Finding[] {
  const silent = nodes.filter(({ health }) => health === null);
  const patients = nodes.filter((node): node is Patient => node.health !== null);
  const reached: Finding[] = silent.map(({ name, url, trouble, denial }) => {
    const isNamed = name === url && denial === undefined;
    return { check: 'nodes', result: 'fault', says: isNamed ? `${trouble}.` : `${name}: ${trouble}.` };
  });
  if (silent.length === 0) reached.push({ check: 'nodes', result: 'ok', says: `${nodes.length} answer.` });
  if (patients.length === 0) return reached;
  const subject = silent.length === 0 ? ALL : ANSWERING;
  const found = CHECKS.flatMap(([check, symptoms, well]): Finding[] => {
    const bad = [...symptoms(patients, silent)].map(([result, says]) => ({ check, result, says }));
    return bad.length > 0 ? bad : [{ check, result: 'ok', says: well(patients, subject) }];
  });
  const hint = upgradeHint(nodes);
  if (hint !== null) found.push({ check: 'version', result: 'ok', says: hint });
  return [...reached, ...found];
}

/** Only a master knows the queues. */
function brokerOf(nodes: readonly Patient[], { every }: Subject): string {
  return `${every} is connected${masterOf(nodes) === null ? '' : '; no queue overflows, and no policy limits one'}.`;
}

function logOf(nodes: readonly Patient[], { all }: Subject): string {
  const holders = nodes.filter(({ health }) => health.log !== null);
  const log = holders[0]?.health.log ?? '(none has begun)';
  const isShared = holders.length === 0 || holders.length === nodes.length;
  return isShared
    ? `${all} follow the log ${log}.`
    : `The log ${log} is on ${holders.map(({ name }) => name).join(', ')}; the other nodes are empty.`;
}

function* logSymptoms(nodes: readonly Patient[]): ReturnType<Symptoms> {
  const logs = new Set(nodes.flatMap(({ health }) => health.log ?? []));
  if (logs.size > 1) {
    const each = nodes.map(({ name, health }) => `${name} ${health.log}`);
    yield ['fault', `The nodes hold different logs: ${each.join(', ')}. See docs/operations/recovery.md.`];
  }
}

function absentMaster(silent: readonly Examined[]): string {
  if (silent.length === 0) return 'No node is the master: nothing can be appended.';
  return silent.some(({ denial }) => denial !== undefined)
    ? 'The master is not among the nodes that accept this token.'
    : 'No reachable node is the master; an unreachable one may be.';
}

function* stateSymptoms(nodes: readonly Patient[], silent: readonly Examined[]): ReturnType<Symptoms> {
  const masters = nodes.filter(({ health }) => health.role === 'master');
  if (masterOf(nodes) === null) yield ['fault', absentMaster(silent)];
  for (const { name, health } of nodes)
    if (health.lagging) yield ['warning', `${name} is lagging: it lacks committed entries, so readers leave it.`];
  for (const { name, health } of nodes) yield* nodeWarnings(name, health, 'state');
  for (const { name, health } of masters) {
    const { status, waitingFor, unsurvivable, secondaries = [] } = health;
    const isOpen = status === 'ok' || status === 'degraded' || status === 'standby';
    const cause = waitingFor === undefined ? '' : `: it waits for ${waitingFor}`;
    if (!isOpen) yield ['fault', `${name} is ${status}${cause}. ${health.reason ?? ''}`.trimEnd()];
    for (const { id, status: state } of secondaries)
      if (state !== 'Healthy') yield ['warning', `${capitalLabel(id)} is ${state}.`];
    if (unsurvivable !== undefined) yield ['warning', unsurvivable.detail];
  }
}

function* brokerSymptoms(nodes: readonly Patient[]): ReturnType<Symptoms> {
  for (const { name, health } of nodes) {
    const { broker, secondaries = [] } = health;
    if (!broker.connected) yield ['fault', `${name} is not connected to the broker${reason(broker.trouble)}.`];
    if (broker.blocked) yield ['fault', `The broker blocks publishing by ${name}: its memory or disk alarm is on.`];
    if (broker.policies !== undefined) yield ['warning', `Its policies are ${broker.policies}.`];
    // Sentences of the node: refused queues, harmful policies, settings that endanger the log.
    yield* nodeWarnings(name, health, 'broker');
    for (const { id, queue } of secondaries)
      if (queue?.overflowed) yield ['warning', `The queue of ${id} has dropped batches: ${id} fetches them.`];
  }
}

/** `/health` joins all warnings into one text. */
function* nodeWarnings(name: string, { warning }: Details, check: Check): ReturnType<Symptoms> {
  const sentences = warning?.split('; ').filter((each) => checkOf(each) === check) ?? [];
  if (sentences.length > 0) yield ['warning', `${name} warns: ${sentences.join('; ')}.`];
}

/** Warnings about RETENTION_AGE are caused by clocks. */
function checkOf(warning: string): Check {
  if (warning.startsWith('GRANTS_FILE')) return 'state';
  return warning.includes('RETENTION_AGE') ? 'clock' : 'broker';
}

function reason(trouble: string | undefined): string {
  return trouble === undefined ? '' : `: ${trouble}`;
}

function* clockSymptoms(nodes: readonly Patient[]): ReturnType<Symptoms> {
  for (const { name, health, aheadMs } of nodes) {
    yield* nodeWarnings(name, health, 'clock');
    if (aheadMs === null || Math.abs(aheadMs) <= CLOCK_MS_MAX) continue;
    const seconds = Math.round(Math.abs(aheadMs) / 1_000);
    const direction = aheadMs > 0 ? 'ahead of' : 'behind';
    yield ['warning', `${name} is ${seconds} s ${direction} this machine. This affects timestamps, not order.`];
  }
}

function* versionSymptoms(nodes: readonly Patient[]): ReturnType<Symptoms> {
  for (const warning of outdatedWarnings(nodes)) yield ['fault', warning];
  const versions = new Set(nodes.map(({ health }) => health.version));
  if (versions.size < 2) return;
  const each = nodes.map(({ name, health }) => `${name} ${health.version}`);
  yield [
    'warning',
    `The nodes run different versions: ${each.join(', ')}. That is expected only during a rolling upgrade.`,
  ];
}

function* diskSymptoms(nodes: readonly Patient[]): ReturnType<Symptoms> {
  if (nodes.some(({ isDenied }) => isDenied))
    yield ['warning', 'Free space is not checked: this token may not read /metrics.'];
  // The master also knows of nodes that this machine cannot reach.
  const full = new Set(nodes.flatMap(({ health }) => health.full ?? []));
  for (const { name, health, disk } of nodes) {
    const isFull = full.delete(health.node) || health.storage !== undefined;
    const has = disk === null ? 'has a full disk' : `has ${sizeOf(disk.freeBytes)} free`;
    if (isFull || (disk !== null && disk.freeBytes < disk.freeBytesMin)) yield ['fault', `${name} ${has}: ${FULL}`];
    else if (disk !== null && disk.freeBytes < ROOM * disk.freeBytesMin)
      yield ['warning', `${name} ${has}: below ${sizeOf(disk.freeBytesMin)} it refuses appends.`];
  }
  for (const { name, health } of nodes) for (const loss of health.losses ?? []) yield ['fault', `${name}: ${loss}.`];
  for (const node of nodes.flatMap(({ health }) => health.unpurged ?? []))
    yield ['warning', `${node} has not confirmed the last purge, and may still hold the entries.`];
  for (const node of full) yield ['fault', `${node} has a full disk: ${FULL}`];
}

function leastFree(nodes: readonly Patient[]): string {
  const free = nodes.flatMap(({ disk }) => disk?.freeBytes ?? []);
  return free.length === 0 ? 'No node reports a disk.' : `The fullest disk has ${sizeOf(Math.min(...free))} free.`;
}
