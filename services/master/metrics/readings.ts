/** Computes the values of a master's metrics from its current state. This file keeps no state of its own. */

import type { AdapterStatus } from '#node/broker-adapter';
import type { RoleReadings, Series } from '#node/metrics/catalogue';
import type { Distribution } from '#process/distribution';
import type { Exposure } from '../core/members/exposure';
import type { MasterView } from '../core/view';
import type { MemberHealth } from '../status/health-schema';
import type { AppendMeter } from './append-meter';

/** The sources of the metrics. */
interface MetricSources {
  readonly view: MasterView;
  readonly members: readonly MemberHealth[];
  /** The exposure, or null if the log cannot be read now. */
  readonly exposure: Exposure | null;
  readonly broker: Pick<AdapterStatus, 'dropped' | 'malformed'>;
  readonly appends: Pick<AppendMeter, 'totals' | 'durations'>;
  /** The distribution of the number of entries per published batch. */
  readonly batches: Distribution;
  /** The number of fetches that this node has sent. */
  readonly fetches: number;
  /** The number of appends from the AMQP queue that were rejected. The default is 0. */
  readonly rejected?: number;
  /**
   * The retention policy, whose warnings name the wrong clocks and timestamps that can delay a trim by age.
   * It is absent or null if the log is trimmed only on request.
   */
  readonly retention?: { readonly warnings: readonly string[] } | null;
  /**
   * The time at which the oldest waiting request arrived, on the clock of `now`. It is absent if no request
   * waits.
   */
  readonly waitingSince?: number | undefined;
  /** The current time, in milliseconds of the monotonic clock. */
  readonly now: number;
}

/**
 * Returns the current values of the metrics. A standby hears no members, so it reports nothing about them.
 */
export function masterReadings(parts: MetricSources): RoleReadings {
  const { view, broker, appends, batches, fetches, now } = parts;
  const { firstVisible: first, head, commit, counters, elections, link, phaseName, commitQuorum, voters } = view;
  const isStandby = phaseName === 'standby';
  const members = isStandby ? [] : parts.members;
  return {
    rlog_appends_total: appends.totals,
    rlog_append_duration_seconds: appends.durations,
    rlog_amqp_appends_rejected_total: parts.rejected ?? 0,
    rlog_head_seq: head,
    rlog_applied_seq: head,
    rlog_commit_seq: commit,
    rlog_first_seq: first,
    rlog_retention_clock_faults: parts.retention?.warnings.length ?? 0,
    rlog_member_lag_entries: members.flatMap(({ id, lag }) =>
      lag === null ? [] : { labels: { member: id }, value: lag },
    ),
    rlog_member_status: isStandby ? [] : statuses(members, view.foreign(now)),
    ...queueReadings(members),
    rlog_erasure_unfinished: phaseName === 'leader' ? erasureSeries(view) : [],
    ...exposureReadings(isStandby ? null : parts.exposure),
    rlog_waiting_clients: view.waiting,
    rlog_waiting_seconds: (now - (parts.waitingSince ?? now)) / 1000,
    rlog_in_flight_bytes: view.inFlightBytes,
    rlog_batches_total: batches.count,
    rlog_batch_entries: batches,
    rlog_resends_total: counters.resends,
    rlog_broker_connected: Number(link.connected),
    rlog_broker_blocked: Number(link.blocked),
    // These three count events of a secondary, which receives its entries from a queue.
    rlog_redeliveries_total: 0,
    rlog_duplicates_total: 0,
    rlog_gaps_total: 0,
    rlog_fetches_total: fetches,
    rlog_dropped_messages_total: [
      { labels: { reason: 'unsent' }, value: broker.dropped },
      { labels: { reason: 'malformed' }, value: broker.malformed },
    ],
    rlog_epoch: view.epoch.epoch,
    rlog_master_changes_total: view.masterChanges,
    rlog_is_master: Number(phaseName === 'leader'),
    rlog_hears_master: null,
    rlog_elections_total: [
      { labels: { outcome: 'won' }, value: elections.won },
      { labels: { outcome: 'lost' }, value: elections.lost },
    ],
    rlog_quorum_ok: isStandby ? null : Number(commitQuorum.ok),
    rlog_voters_lost: isStandby ? null : view.lostVoters.nodes.length,
    rlog_voters: voters.length === 0 ? null : voters.length,
  };
}

const STATUSES = ['Unknown', 'Healthy', 'Suspected', 'Unhealthy', 'Foreign', 'Differs'] as const;
type Status = (typeof STATUSES)[number];

/**
 * Returns a series for each node and status, with the value 1 for the node's current status. `Differs` means
 * that a member's entries diverge from this log's. A foreign node is included even if it is no member,
 * because it may hold entries that this log lacks.
 */
function statuses(
  members: readonly MemberHealth[],
  foreign: readonly { readonly id: string }[],
): readonly Series<'rlog_member_status'>[] {
  const found = new Map<string, Status>(
    members.map(({ id, status, differsAt }) => [id, differsAt === undefined ? status : 'Differs']),
  );
  for (const { id } of foreign) found.set(id, 'Foreign');
  return [...found].flatMap(([member, current]) =>
    STATUSES.map((status) => ({ labels: { member, status }, value: Number(status === current) })),
  );
}

function erasureSeries({ nodes, unerased }: MasterView): readonly Series<'rlog_erasure_unfinished'>[] {
  return nodes.map((member) => ({ labels: { member }, value: Number(unerased.some(({ node }) => node === member)) }));
}

function exposureReadings(
  exposure: Exposure | null,
): Pick<RoleReadings, 'rlog_exposed_entries' | 'rlog_exposed_seconds'> {
  if (exposure === null) return { rlog_exposed_entries: [], rlog_exposed_seconds: null };
  const { masterOnly, belowMajority, oldestMs } = exposure;
  return {
    // Each series counts the entries that are not known to be on as many nodes as its label `below` says.
    rlog_exposed_entries: [
      { labels: { below: '2' }, value: masterOnly },
      { labels: { below: 'majority' }, value: belowMajority },
    ],
    rlog_exposed_seconds: oldestMs / 1000,
  };
}

function queueReadings(members: readonly MemberHealth[]) {
  const queues = members.flatMap(({ id: member, queue }) => (queue === undefined ? [] : { labels: { member }, queue }));
  return {
    rlog_member_queue_messages: queues.map(({ labels, queue }) => ({ labels, value: queue.messages })),
    rlog_member_queue_bytes: queues.map(({ labels, queue }) => ({ labels, value: queue.bytes })),
    rlog_member_queue_overflowed: queues.map(({ labels, queue }) => ({ labels, value: Number(queue.overflowed) })),
  };
}
