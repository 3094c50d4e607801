/**
 * Names every metric that a node exports beside those of Node.js. The names, labels and types are stable,
 * because alerts and dashboards rely on them. Every series also has the labels `log` (LOG_NAME) and `node`.
 * docs/reference/metrics.md lists the metrics.
 *
 * Both roles export all of them. A metric that does not apply to a role has no series there, or is 0 if it
 * counts something that has not happened.
 */
import type { Distribution } from '#process/distribution';

interface Metric {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels?: readonly string[];
  readonly help: string;
}

export const METRICS = {
  rlog_appends_total: {
    type: 'counter',
    labels: ['w', 'outcome'],
    help: 'Appends by requested write concern and by outcome: acknowledged, repeated, client-left, or the name of the problem. An atomic bulk append counts once. A client that gets no answer may send a copy of its append. The copy counts as repeated if the master answers it, and as client-left if the client withdraws it.',
  },
  rlog_append_duration_seconds: {
    type: 'histogram',
    labels: ['w'],
    help: 'Time from the arrival of an append to its answer, for appends that got a seq. If a client sends a copy of an append and the master answers it, the copy is timed from its own arrival.',
  },
  rlog_amqp_appends_rejected_total: {
    type: 'counter',
    help: 'Messages of the append queue that this master has copied to the rejected queue.',
  },
  rlog_head_seq: { type: 'gauge', help: 'Last entry of the log, as far as this node knows.' },
  rlog_applied_seq: { type: 'gauge', help: 'Last entry that this node holds durably.' },
  rlog_commit_seq: { type: 'gauge', help: 'Last entry that a majority of the voters is known to hold.' },
  rlog_first_seq: { type: 'gauge', help: 'First retained entry; head + 1 if there is none.' },
  rlog_retention_clock_faults: {
    type: 'gauge',
    help: 'Wrong clocks and timestamps that can delay RETENTION_AGE. Exported by the master, whose /health names them.',
  },
  rlog_member_lag_entries: {
    type: 'gauge',
    labels: ['member'],
    help: 'Replication lag of a member, in entries.',
  },
  rlog_member_status: {
    type: 'gauge',
    labels: ['member', 'status'],
    help: 'One series for each status, 1 for the current one: Unknown, Healthy, Suspected, Unhealthy; Foreign (holds another log); Differs (its log has diverged).',
  },
  rlog_member_queue_messages: {
    type: 'gauge',
    labels: ['member'],
    help: 'Batches that wait in the queue of a member. Needs MANAGEMENT_URL.',
  },
  rlog_member_queue_bytes: {
    type: 'gauge',
    labels: ['member'],
    help: 'Bytes of the batches that wait in the queue of a member. Needs MANAGEMENT_URL.',
  },
  rlog_member_queue_overflowed: {
    type: 'gauge',
    labels: ['member'],
    help: '1 while the queue of a member has dropped batches, which the member has to fetch. Needs MANAGEMENT_URL.',
  },
  rlog_erasure_unfinished: {
    type: 'gauge',
    labels: ['member'],
    help: '1 while a node is not known to have finished every erasure. The master exports it for itself and each member.',
  },
  rlog_exposed_entries: {
    type: 'gauge',
    labels: ['below'],
    help: 'Under-replicated entries: those on fewer than 2 nodes, or on fewer than a majority.',
  },
  rlog_exposed_seconds: {
    type: 'gauge',
    help: 'Age of the oldest entry that is not committed; 0 when all are.',
  },
  rlog_consumer_lag_entries: {
    type: 'gauge',
    labels: ['consumer'],
    help: 'Committed input entries that a consumer has not processed. Needs WATCHED_CONSUMERS.',
  },
  rlog_consumer_lag_seconds: {
    type: 'gauge',
    labels: ['consumer'],
    help: 'Age of the oldest input entry that a consumer has not processed; 0 when it has caught up. Needs WATCHED_CONSUMERS.',
  },
  rlog_waiting_clients: {
    type: 'gauge',
    help: "Requests that wait for their write concern, the clients' copies included.",
  },
  rlog_waiting_seconds: {
    type: 'gauge',
    help: 'Age of the oldest request that waits for its write concern; 0 if none waits.',
  },
  rlog_in_flight_bytes: {
    type: 'gauge',
    help: 'Bytes of entries that are not yet durable or not yet confirmed by the broker.',
  },
  rlog_batches_total: { type: 'counter', help: 'Batches of records: published by a master, received by a secondary.' },
  rlog_batch_entries: { type: 'histogram', help: 'Entries in a batch.' },
  rlog_resends_total: {
    type: 'counter',
    help: 'Batches whose publication failed, after which the unconfirmed records are published again.',
  },
  rlog_broker_connected: { type: 'gauge', help: '1 while this node is connected to the broker.' },
  rlog_broker_blocked: {
    type: 'gauge',
    help: '1 while the broker blocks publishers: its memory or disk alarm is on.',
  },
  rlog_redeliveries_total: { type: 'counter', help: 'Deliveries that the broker marked as delivered before.' },
  rlog_duplicates_total: { type: 'counter', help: 'Duplicate records that were ignored.' },
  rlog_gaps_total: { type: 'counter', help: 'Gaps that opened in the records received.' },
  rlog_fetches_total: { type: 'counter', help: 'Fetches sent for missing records.' },
  rlog_dropped_messages_total: {
    type: 'counter',
    labels: ['reason'],
    help: 'Messages between nodes that were dropped: unsent (disconnected, blocked or full), malformed, stale-epoch. The protocol retries as needed.',
  },
  rlog_epoch: { type: 'gauge', help: 'Epoch that this node leads or follows.' },
  rlog_is_master: { type: 'gauge', help: '1 while this node is the elected master.' },
  rlog_hears_master: {
    type: 'gauge',
    help: '1 while this node hears from a master. Secondaries export it, so that alerts can tell a dead master from one that cannot be scraped.',
  },
  rlog_master_changes_total: {
    type: 'counter',
    help: 'Failovers, leadership transfers and restarts of the master since the log began. It is read from the log, so it survives role changes and restarts.',
  },
  rlog_elections_total: {
    type: 'counter',
    labels: ['outcome'],
    help: 'Elections in which this node was the candidate: won or lost.',
  },
  rlog_quorum_ok: {
    type: 'gauge',
    help: '1 while enough voters are up to commit an entry, like `quorum.ok` in `/health`. Exported by the master, also while it recovers.',
  },
  rlog_voters: { type: 'gauge', help: 'Voters of the newest configuration in the log of this node.' },
  rlog_voters_lost: {
    type: 'gauge',
    help: 'Voters whose node has come back with a new store. If a majority stays lost, the log needs a force.',
  },
  rlog_store_sync_duration_seconds: {
    type: 'histogram',
    help: 'Duration of a sync of the log to the disk. None with LOG_STORE=memory.',
  },
  rlog_store_bytes: { type: 'gauge', help: 'Bytes of the log of this node.' },
  rlog_store_full: { type: 'gauge', help: '1 while the disk is full, or below DISK_FREE_MIN.' },
  rlog_store_scrub_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the last complete scrub ended. 0 until the first one after a start.',
  },
  rlog_store_losses: { type: 'gauge', help: 'Number of the "losses" in /health: corruption that is not repaired yet.' },
  rlog_filter_index_pending_entries: {
    type: 'gauge',
    help: 'Entries that the index of prefixes, types and headers does not cover yet. A filtered read scans them.',
  },
  rlog_filter_index_bytes: { type: 'gauge', help: 'Bytes of that index.' },
  rlog_store_free_bytes: { type: 'gauge', help: 'Free bytes of the disk with the log.' },
  rlog_store_free_min_bytes: {
    type: 'gauge',
    help: 'DISK_FREE_MIN: free bytes below which writes are refused.',
  },
  rlog_broker_default_login: {
    type: 'gauge',
    help: '1 if the node logs in to the broker with a password from a manual, which is a way around its tokens. Only a node that needs a credential has it.',
  },
  rlog_grants_fingerprint: {
    type: 'gauge',
    help: '`grants` of `/health` as a number; 0 without GRANTS_FILE. It must be equal on all nodes.',
  },
  rlog_grants_reload_failed: {
    type: 'gauge',
    help: '1 while GRANTS_FILE or a token file cannot be reloaded. `/health` says why.',
  },
  rlog_http_requests_total: {
    type: 'counter',
    labels: ['method', 'route', 'code'],
    help: 'HTTP requests by the pattern of their route and by status. The route is none if the path is unknown, or if the request was refused before routing. Status 499 means that the client disconnected before the response.',
  },
  rlog_build_info: { type: 'gauge', labels: ['version'], help: 'Always 1; the version is in the label.' },
} as const satisfies Readonly<Record<`rlog_${string}`, Metric>>;

type Metrics = typeof METRICS;
export type MetricName = keyof Metrics;

type ValueOf<Name extends MetricName> = Metrics[Name]['type'] extends 'histogram' ? Distribution : number;
type LabelOf<Name extends MetricName> = Metrics[Name] extends {
  readonly labels: readonly (infer Label extends string)[];
}
  ? Label
  : never;

/** One series of a metric with labels. */
export interface Series<Name extends MetricName = MetricName> {
  readonly labels: Readonly<Record<LabelOf<Name>, string>>;
  readonly value: ValueOf<Name>;
}

/**
 * A metric's value at a scrape. A metric with labels has a list of series. One without labels has a single
 * value, or null if it has no series.
 */
export type Reading<Name extends MetricName> = [LabelOf<Name>] extends [never]
  ? ValueOf<Name> | null
  : readonly Series<Name>[];

/** The readings of all metrics. */
export type Readings = { readonly [Name in MetricName]: Reading<Name> };

/** Metrics that do not depend on the role of a node. */
type SharedMetric =
  | 'rlog_http_requests_total'
  | 'rlog_build_info'
  | 'rlog_broker_default_login'
  | `rlog_grants_${'fingerprint' | 'reload_failed'}`
  | `rlog_filter_index_${'pending_entries' | 'bytes'}`
  | `rlog_consumer_lag_${'entries' | 'seconds'}`
  | `rlog_store_${'bytes' | 'full' | 'free_bytes' | 'free_min_bytes' | 'sync_duration_seconds'}`
  | `rlog_store_${'scrub_timestamp_seconds' | 'losses'}`;

/** The readings that a role gives. */
export type RoleReadings = Omit<Readings, SharedMetric>;
/** The readings that do not depend on the role. */
export type SharedReadings = Pick<Readings, SharedMetric>;
