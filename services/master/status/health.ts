/**
 * Builds a master's answers to `/health`, `/members` and `/readyz`: its positions, which members are up, and
 * which losses the log would not survive. Most facts come from the core's view, and nothing here affects the
 * log.
 */

import type { Readiness } from '#http/probe-routes';
import { VERSION } from '#process/version';
import { logIdOf } from '#protocol/identity';
import { capitalLabel, nodeLabel } from '#protocol/node-label';
import { majority, nodeCount } from '#protocol/write-concern';
import type { Shortage } from '#storage/log-store';
import { tooLittleSpace } from '#storage/storage-fault';
import type { QueueWatch } from '../broker/queue-watch';
import type { MasterSettings } from '../config';
import type { Counters } from '../core/counters';
import type { MasterView } from '../core/view';
import type { MasterHealth, MemberHealth, Unsurvivable } from './health-schema';

const WITHOUT_QUORUM =
  'QUORUM_APPEND=false: an acknowledged entry can be lost with a minority, and two masters can lead at once';

const STANDBY_NEVER_LEADS =
  'any node of this log may lead, so this standby never does: set PROMOTABLE=true here, and not STANDBY';

/** `rlog doctor` searches the warnings for this text. */
const UNLISTED = 'Unlisted nodes get no entries';
const UNLISTED_REMEDY = 'Add each with "rlog members add" or to SECONDARIES of the master, or stop it';

interface HealthParts {
  readonly view: MasterView;
  readonly settings: MasterSettings;
  readonly members: readonly MemberHealth[];
  /** The disk's shortage of free space, or null while it has enough. */
  readonly shortage: Shortage | null;
  /** Messages about data that corruption has destroyed, and that no repair has restored yet. */
  readonly losses?: readonly string[];
  /** Warnings about the broker, retention and GRANTS_FILE. */
  readonly hindrances: readonly string[];
  /** The reason why the broker's policies on the log's queues are unknown, or null if they are known. */
  readonly policiesUnknown: string | null;
  /** The counters of the driver and the broker adapter. */
  readonly counted: Omit<MasterHealth['counters'], keyof Counters>;
}

export function masterHealth(parts: HealthParts, now: number): MasterHealth {
  const { view, settings, members, shortage, losses = [], hindrances, policiesUnknown, counted } = parts;
  const {
    firstVisible: first,
    idsFrom,
    head,
    commit,
    commitQuorum: quorum,
    forcedEpoch,
    otherLeader: holder,
    identity,
    // These nodes may never have held the log, because the log is still being set up.
    young,
  } = view;
  // A bootstrap that only lacks a quorum refuses appends with `no-quorum`. Treating it as a leader makes its
  // status `read-only` instead of `recovering`.
  const phase = view.isBootstrapping(now) && !quorum.ok ? 'leader' : view.phaseName;
  const refusal = view.refusal(now);
  const readOnly = refusal !== null || shortage !== null;
  const unsurvivable = view.phaseName === 'leader' && settings.quorumAppend ? unsurvivableLosses(view) : null;
  const foreign = view.foreign(now);
  // `unpurged` lists the members that have not confirmed the last purge.
  const { fullNodes: full, unpurged, unerased } = view;
  const warnings = [...warningsOf(view, settings), ...hindrances];
  const unlisted = view.unlisted(now);
  if (unlisted.length > 0) warnings.push(`${UNLISTED}: ${unlisted.join(', ')}. ${UNLISTED_REMEDY}`);
  const isHealthy =
    members.every((member) => member.status === 'Healthy') &&
    view.isConfigurationComplete &&
    foreign.length + full.length + losses.length === 0 &&
    warnings.length === 0;
  const status = statusOf(phase, readOnly, isHealthy);
  const { votersUp, committedVoters: voters } = view;
  return {
    node: settings.nodeId,
    role: 'master',
    version: VERSION,
    status,
    log: identity === null ? null : logIdOf(identity),
    ...(identity?.includes('/') === true ? { branch: identity } : {}),
    format: view.outline.format,
    epoch: view.epoch.epoch,
    first,
    ...(idsFrom > 1 ? { idsFrom } : {}),
    head,
    commit,
    quorum,
    readOnly,
    ...(status === 'read-only' && refusal !== null ? { reason: refusal.detail } : {}),
    broker: { ...view.link, ...(policiesUnknown === null ? {} : { policies: `not known: ${policiesUnknown}` }) },
    voters: { names: voters, up: votersUp === null ? null : votersUp.filter((node) => voters.includes(node)).length },
    counters: { ...view.counters, ...counted },
    secondaries: members.map(({ voter: _, ...secondary }) => secondary),
    young,
    foreign: foreign.map(shownForeign),
    ...(settings.retention === null ? {} : { retention: settings.retention }),
    ...(shortage === null ? {} : { storage: shortage }),
    ...(full.length > 0 ? { full } : {}),
    ...(unpurged.length > 0 ? { unpurged } : {}),
    ...(unerased.length > 0 ? { unerased } : {}),
    ...(unsurvivable === null ? {} : { unsurvivable }),
    ...(unlisted.length > 0 ? { unlisted } : {}),
    ...(status === 'recovering' ? { waitingFor: view.waitingFor(now) } : {}),
    ...(status === 'standby' ? { holder: holder?.node ?? null, holderUrl: holder?.httpUrl ?? null } : {}),
    ...(forcedEpoch === null ? {} : { forcedEpoch }),
    ...(losses.length > 0 ? { losses } : {}),
    ...(warnings.length > 0 ? { warning: warnings.join('; ') } : {}),
  };
}

export function masterReadiness(view: MasterView, shortage: Shortage | null, now: number): Readiness {
  if (shortage !== null) return { ready: false, reason: tooLittleSpace('appends are refused', shortage).message };
  const reason = view.whyNotReady(now);
  return reason === null ? { ready: true } : { ready: false, reason };
}

export function memberHealth(view: MasterView, queues: QueueWatch | null, now: number): readonly MemberHealth[] {
  return view.members.map((id) => {
    const { status, acked, lastSeenMs, left, httpUrl, voter, differsAt, full } = view.member(now, id);
    // A standby receives no acks, so its positions are those of an earlier leadership.
    const isKnown = lastSeenMs !== null && view.phaseName !== 'standby';
    const member = {
      id,
      status,
      acked: isKnown ? acked : null,
      lag: isKnown ? view.head - acked : null,
      lastSeenMs,
      httpUrl,
      voter,
      ...(left === true ? { left } : {}),
      ...(full === true ? { full } : {}),
    };
    const queue = queues?.of(id) ?? null;
    return { ...member, ...(queue === null ? {} : { queue }), ...(differsAt === null ? {} : { differsAt }) };
  });
}

/**
 * Returns the smallest loss of disks that the log would not survive, if some nodes are not voters yet. A
 * minority of the nodes may then be a majority of the voters, so the log can be less safe than its size
 * suggests. Returns null if every node is a voter, or if the log has no voters.
 */
function unsurvivableLosses({ committedVoters: voters, members, nodes: names }: MasterView): Unsurvivable | null {
  const nodes = nodeCount(members.length);
  if (voters.length >= nodes || voters.length === 0) return null;
  const disks = voters.length - majority(voters.length) + 1;
  const which = `${voters.length === disks ? '' : `${disks} of `}${voters.map(nodeLabel).join(', ')}`;
  const missing = names.filter((id) => !voters.includes(id));
  const detail =
    `${voters.length} of ${nodes} nodes are voters. Losing the ${disks === 1 ? 'disk' : 'disks'} of ${which} would need a forced reconfiguration, and could ` +
    `lose acknowledged entries. ${missing.map(capitalLabel).join(', ')} ${missing.length === 1 ? 'is' : 'are'} promoted once up and caught up.`;
  return { disks, of: voters, detail };
}

function warningsOf(
  { identity, outline, isStandbyForever, members, timeStep }: MasterView,
  settings: MasterSettings,
): readonly string[] {
  const warnings = settings.quorumAppend ? [] : [WITHOUT_QUORUM];
  if (isStandbyForever) warnings.push(STANDBY_NEVER_LEADS);
  if (timeStep !== null)
    warnings.push(
      `ts steps back by more than an hour at seq ${timeStep.seq}, from ${timeStep.previousTs} to ${timeStep.ts}, so a start at a time can miss entries: check the clocks, and start by seq to read across that entry`,
    );
  const hasLog = outline.newestConfiguration().members !== null;
  const logId = identity === null ? '' : logIdOf(identity);
  if (hasLog && settings.logId === 'new')
    warnings.push(
      `LOG_ID=new, but the log already exists: set LOG_ID=${logId}, or a lost disk could bootstrap a second log`,
    );
  // A master that has lost its disk waits only for a majority of the nodes that its settings name, so every
  // member should be named. The node that bootstrapped the log is exempt, because SECONDARIES normally omits
  // it.
  const unnamed = members.filter(
    (node) => !settings.secondaries.includes(node) && node !== outline.bootstrapVoter?.node,
  );
  if (hasLog && settings.logId === 'auto' && settings.openMembership && unnamed.length > 0)
    warnings.push(
      `OPEN_MEMBERSHIP=true with LOG_ID=auto, and SECONDARIES does not name ${unnamed.join(', ')}: complete it or set LOG_ID=${logId}, or a lost disk could bootstrap a second log`,
    );
  return warnings;
}

function shownForeign({ id, log, lastSeq }: ReturnType<MasterView['foreign']>[number]) {
  return { id, log: log === null ? null : logIdOf(log), lastSeq };
}

function statusOf(phase: MasterView['phaseName'], readOnly: boolean, isHealthy: boolean): MasterHealth['status'] {
  if (phase !== 'leader') return phase;
  if (readOnly) return 'read-only';
  return isHealthy ? 'ok' : 'degraded';
}
