/**
 * Turns the facts that examine.ts has collected from the nodes into the findings of `rlog doctor`. Every
 * check is a pure function of those facts.
 */

import { sizeOf } from '#cli/io/output';
import type { Health } from '#client/answers';
import { capitalLabel } from '#protocol/node-label';
import { masterOf } from '../nodes';
import type { Examined } from './examine';
import type { Finding } from './finding';

/**
 * A clock offset up to this limit is not reported. The estimate from the `Date` header can be off by half a
 * second, plus the latency of the response.
 */
const CLOCK_MS_MAX = 2_000;
const FULL = 'it refuses appends. Free space with rlog trim or retention.';
/** A disk gets a warning if its free space is below this multiple of DISK_FREE_MIN. */
const LOW_SPACE_FACTOR = 2;

interface Erasing {
  readonly obstacle?: string;
}

/** The fields of `/health` that the checks read, from a master or a secondary. */
interface Details extends Health {
  readonly log: string | null;
  readonly version: string;
  readonly waitingFor?: string;
  readonly reason?: string;
  readonly warning?: string;
  readonly lagging?: true;
  readonly unsurvivable?: { readonly detail: string };
  readonly foreign?: unknown;
  /** The node's shortage of disk space. It is present only while the free space is below DISK_FREE_MIN. */
  readonly storage?: unknown;
  /** Sentences about data that corruption has destroyed on this node, and that is not repaired yet. */
  readonly losses?: readonly string[];
  readonly full?: readonly string[];
  readonly unpurged?: readonly string[];
  /** This node's own unfinished erasure. */
  readonly erasing?: Erasing;
  /** The master's list of the nodes that have not finished an erasure. */
  readonly unerased?: readonly (Erasing & { readonly node: string; readonly isReachable: boolean })[];
  readonly broker: {
    readonly connected: boolean;
    readonly blocked: boolean;
    /** The reason why the master cannot check the broker's policies, in the form "not known: …". */
    readonly policies?: string;
    readonly trouble?: string;
  };
  readonly secondaries?: readonly {
    readonly id: string;
    readonly status: string;
    readonly queue?: { readonly overflowed: boolean };
  }[];
}

/** A node that has reported its health. */
interface AnsweringNode extends Examined {
  readonly health: Details;
}

type Check = Finding['check'];
/**
 * A check, which yields the severity and text of each problem that it finds. `silent` lists the nodes that
 * have not reported their health.
 */
type Problems = (
  nodes: readonly AnsweringNode[],
  silent: readonly Examined[],
) => Iterable<readonly [Exclude<Finding['result'], 'ok'>, string]>;

/**
 * The grammatical subject of an `ok` finding. If a node is silent, the finding covers only the nodes that
 * answer.
 */
type Subject = typeof ALL;
const ALL = { all: 'All nodes', every: 'Every node' };
const ANSWERING: Subject = { all: 'All nodes that answer', every: 'Every node that answers' };

/**
 * Each row has the name of a check, the function that finds its problems, and the function that returns the
 * text of its `ok` finding.
 */
const CHECKS: readonly (readonly [Check, Problems, (nodes: readonly AnsweringNode[], subject: Subject) => string])[] = [
  ['log', logProblems, logOkText],
  ['state', stateProblems, () => 'A master leads, and every member is healthy.'],
  ['broker', brokerProblems, brokerOkText],
  ['clock', clockProblems, () => 'The clocks agree with that of this machine.'],
  ['version', versionProblems, ([node], { all }) => `${all} run version ${node?.health.version}.`],
  ['disk', diskProblems, leastFree],
];

/** Returns a finding for each problem, and an `ok` finding for each check that finds none. */
export function judge(nodes: readonly Examined[]): readonly Finding[] {
  const silent = nodes.filter(({ health }) => health === null);
  const answering = nodes.filter((node): node is AnsweringNode => node.health !== null);
  const reachability: Finding[] = silent.map(({ name, url, trouble, denial }) => {
    // An unreachable node's `trouble` already contains its URL.
    const troubleNamesNode = name === url && denial === undefined;
    return { check: 'nodes', result: 'fault', says: troubleNamesNode ? `${trouble}.` : `${name}: ${trouble}.` };
  });
  if (silent.length === 0) reachability.push({ check: 'nodes', result: 'ok', says: `${nodes.length} answer.` });
  if (answering.length === 0) return reachability;
  const subject = silent.length === 0 ? ALL : ANSWERING;
  const found = CHECKS.flatMap(([check, problemsOf, okText]): Finding[] => {
    const bad = [...problemsOf(answering, silent)].map(([result, says]) => ({ check, result, says }));
    return bad.length > 0 ? bad : [{ check, result: 'ok', says: okText(answering, subject) }];
  });
  return [...reachability, ...found];
}

/**
 * Returns the text of the broker's `ok` finding. The text mentions the queues only if a master has answered,
 * because only a master knows them.
 */
function brokerOkText(nodes: readonly AnsweringNode[], { every }: Subject): string {
  return `${every} is connected${masterOf(nodes) === null ? '' : '; no queue overflows, and no policy limits one'}.`;
}

function logOkText(nodes: readonly AnsweringNode[], { all }: Subject): string {
  const holders = nodes.filter(({ health }) => health.log !== null);
  const log = holders[0]?.health.log ?? '(none has begun)';
  const isShared = holders.length === 0 || holders.length === nodes.length;
  return isShared
    ? `${all} follow the log ${log}.`
    : `The log ${log} is on ${holders.map(({ name }) => name).join(', ')}; the other nodes are empty.`;
}

function* logProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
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

function* stateProblems(nodes: readonly AnsweringNode[], silent: readonly Examined[]): ReturnType<Problems> {
  const masters = nodes.filter(({ health }) => health.role === 'master');
  if (masterOf(nodes) === null) yield ['fault', absentMaster(silent)];
  for (const { name, health } of nodes)
    if (health.lagging) yield ['warning', `${name} is lagging: it lacks committed entries, so readers leave it.`];
  for (const { name, health } of nodes) yield* nodeWarnings(name, health, 'state');
  for (const { name, health } of masters) {
    const { status, waitingFor, unsurvivable, secondaries = [] } = health;
    const isWorking = status === 'ok' || status === 'degraded' || status === 'standby';
    const cause = waitingFor === undefined ? '' : `: it waits for ${waitingFor}`;
    if (!isWorking) yield ['fault', `${name} is ${status}${cause}. ${health.reason ?? ''}`.trimEnd()];
    for (const { id, status: state } of secondaries)
      if (state !== 'Healthy') yield ['warning', `${capitalLabel(id)} is ${state}.`];
    if (unsurvivable !== undefined) yield ['warning', unsurvivable.detail];
  }
}

function* brokerProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
  for (const { name, health } of nodes) {
    const { broker, secondaries = [] } = health;
    if (!broker.connected) yield ['fault', `${name} is not connected to the broker${reason(broker.trouble)}.`];
    if (broker.blocked) yield ['fault', `The broker blocks publishing by ${name}: its memory or disk alarm is on.`];
    if (broker.policies !== undefined) yield ['warning', `Its policies are ${broker.policies}.`];
    // A node warns about refused queues, harmful policies, and settings that endanger the log.
    yield* nodeWarnings(name, health, 'broker');
    for (const { id, queue } of secondaries)
      if (queue?.overflowed) yield ['warning', `The queue of ${id} has dropped batches: ${id} fetches them.`];
  }
}

/**
 * Yields those of a node's warnings that belong to `check`. `/health` joins all warnings into one text, so it
 * is split here.
 */
function* nodeWarnings(name: string, { warning }: Details, check: Check): ReturnType<Problems> {
  const sentences = warning?.split('; ').filter((each) => checkOf(each) === check) ?? [];
  if (sentences.length > 0) yield ['warning', `${name} warns: ${sentences.join('; ')}.`];
}

/**
 * Returns the check to which a node's warning belongs. Warnings about RETENTION_AGE are caused by wrong
 * clocks.
 */
function checkOf(warning: string): Check {
  if (/^[A-Z_]+_FILE /.test(warning) || warning.startsWith('Unlisted nodes')) return 'state';
  if (warning.startsWith('The disk ')) return 'disk';
  return warning.includes('RETENTION_AGE') ? 'clock' : 'broker';
}

function reason(trouble: string | undefined): string {
  return trouble === undefined ? '' : `: ${trouble}`;
}

function* clockProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
  for (const { name, health, aheadMs } of nodes) {
    yield* nodeWarnings(name, health, 'clock');
    if (aheadMs === null || Math.abs(aheadMs) <= CLOCK_MS_MAX) continue;
    const seconds = Math.round(Math.abs(aheadMs) / 1_000);
    const direction = aheadMs > 0 ? 'ahead of' : 'behind';
    yield ['warning', `${name} is ${seconds} s ${direction} this machine. This affects timestamps, not order.`];
  }
}

function* versionProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
  const versions = new Set(nodes.map(({ health }) => health.version));
  if (versions.size < 2) return;
  const each = nodes.map(({ name, health }) => `${name} ${health.version}`);
  yield [
    'warning',
    `The nodes run different versions: ${each.join(', ')}. That is expected only during a rolling upgrade.`,
  ];
}

function* diskProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
  if (nodes.some(({ isDenied }) => isDenied))
    yield ['warning', 'Free space is not checked: this token may not read /metrics.'];
  // The master lists the nodes with full disks, including nodes that this machine cannot reach. The loop
  // removes those that have answered, and the rest are reported at the end.
  const full = new Set(nodes.flatMap(({ health }) => health.full ?? []));
  for (const { name, health, disk } of nodes) {
    const isFull = full.delete(health.node) || health.storage !== undefined;
    const has = disk === null ? 'has a full disk' : `has ${sizeOf(disk.freeBytes)} free`;
    if (isFull || (disk !== null && disk.freeBytes < disk.freeBytesMin)) yield ['fault', `${name} ${has}: ${FULL}`];
    else if (disk !== null && disk.freeBytes < LOW_SPACE_FACTOR * disk.freeBytesMin)
      yield ['warning', `${name} ${has}: below ${sizeOf(disk.freeBytesMin)} it refuses appends.`];
  }
  for (const { name, health } of nodes)
    for (const [, says] of nodeWarnings(name, health, 'disk')) yield ['fault', says];
  for (const { name, health } of nodes) for (const loss of health.losses ?? []) yield ['fault', `${name}: ${loss}.`];
  for (const node of nodes.flatMap(({ health }) => health.unpurged ?? []))
    yield ['warning', `${node} has not confirmed the last purge, and may still hold the entries.`];
  for (const node of full) yield ['fault', `${node} has a full disk: ${FULL}`];
  yield* erasureProblems(nodes);
}

/** An erasure that is merely running gets a warning. One that cannot finish by itself is a fault. */
function* erasureProblems(nodes: readonly AnsweringNode[]): ReturnType<Problems> {
  const obstacles = new Map<string, string | undefined>();
  for (const { node, isReachable, obstacle } of nodes.flatMap(({ health }) => health.unerased ?? []))
    obstacles.set(node, obstacle ?? (isReachable ? undefined : 'It is unreachable.'));
  for (const { node, erasing } of nodes.map(({ health }) => health))
    if (erasing !== undefined) obstacles.set(node, erasing.obstacle ?? obstacles.get(node));
  for (const [node, obstacle] of obstacles) {
    const says = `${node} has not finished an erasure, and may still hold the entries.`;
    yield obstacle === undefined ? ['warning', says] : ['fault', `${says} ${obstacle}`];
  }
}

function leastFree(nodes: readonly AnsweringNode[]): string {
  const free = nodes.flatMap(({ disk }) => disk?.freeBytes ?? []);
  return free.length === 0 ? 'No node reports a disk.' : `The fullest disk has ${sizeOf(Math.min(...free))} free.`;
}
