/** Derives a secondary's Prometheus metrics from its current state whenever they are scraped. */
import type { RoleReadings } from '#node/metrics/catalogue';
import type { Distribution } from '#process/distribution';
import type { SecondaryBrokerStatus } from '../broker/secondary-broker';
import type { SecondaryView } from '../core/view';

interface SecondaryParts {
  readonly view: SecondaryView;
  readonly broker: Pick<SecondaryBrokerStatus, 'blocked' | 'redelivered' | 'dropped' | 'malformed'>;
  /** The distribution of entries per received batch. */
  readonly batches: Distribution;
}

/**
 * Returns the current values. A metric that only a master can measure is 0, or has no series (`[]` or null).
 */
export function secondaryReadings({ view, broker, batches }: SecondaryParts): RoleReadings {
  const { firstVisible: first, applied, head, commit, counters, epoch, isConnected, outline } = view;
  return {
    rlog_appends_total: [],
    rlog_append_duration_seconds: [],
    rlog_amqp_appends_rejected_total: 0,
    rlog_head_seq: head,
    rlog_applied_seq: applied,
    rlog_commit_seq: commit,
    rlog_first_seq: first,
    rlog_member_lag_entries: [],
    rlog_member_status: [],
    rlog_member_queue_messages: [],
    rlog_member_queue_bytes: [],
    rlog_member_queue_overflowed: [],
    rlog_erasure_unfinished: [],
    rlog_exposed_entries: [],
    rlog_exposed_seconds: null,
    rlog_waiting_clients: 0,
    rlog_waiting_seconds: 0,
    rlog_in_flight_bytes: 0,
    rlog_batches_total: batches.count,
    rlog_batch_entries: batches,
    rlog_resends_total: 0,
    rlog_broker_connected: Number(isConnected),
    rlog_broker_blocked: Number(broker.blocked),
    rlog_redeliveries_total: broker.redelivered,
    rlog_duplicates_total: counters.duplicates,
    rlog_gaps_total: counters.gaps,
    rlog_fetches_total: counters.fetches,
    rlog_dropped_messages_total: [
      { labels: { reason: 'unsent' }, value: broker.dropped },
      { labels: { reason: 'malformed' }, value: broker.malformed },
      { labels: { reason: 'stale-epoch' }, value: counters.staleEpoch },
    ],
    rlog_epoch: epoch,
    rlog_master_changes_total: view.masterChanges,
    rlog_is_master: 0,
    rlog_hears_master: Number(view.leaderAt(performance.now()) !== null),
    // A secondary never stands for election. On a promotable node, the master's role reports the elections in
    // the same two series.
    rlog_elections_total: [
      { labels: { outcome: 'won' }, value: 0 },
      { labels: { outcome: 'lost' }, value: 0 },
    ],
    rlog_retention_clock_faults: null,
    rlog_quorum_ok: null,
    rlog_voters_lost: null,
    rlog_voters: outline.newestConfiguration().members?.voters.length ?? null,
  };
}
