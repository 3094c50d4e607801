/**
 * Writes the page that Prometheus scrapes. It has the metrics of the node's role, those that all nodes share,
 * and prom-client's own metrics of Node.js. Gauges are read from the node's state at each scrape, so nothing
 * is kept up to date for them.
 *
 * prom-client is loaded at the first scrape, so that a node starts sooner. Its counts for Node.js begin then.
 */
import type { Metric, Registry } from 'prom-client';
import { hasDefaultLogin } from '#amqp/default-login';
import { grantsFingerprint } from '#http/grants/fingerprint';
import type { LogReader } from '#http/reading/log-reader';
import { reloadWarnings } from '#node/credential-warnings';
import type { Distribution } from '#process/distribution';
import type { NodeSettings } from '#process/node-settings';
import { VERSION } from '#process/version';
import { freeBytesOf } from '#storage/disk/io/disk-space';
import type { LogStore } from '#storage/log-store';
import {
  METRICS,
  type MetricName,
  type Readings,
  type RoleReadings,
  type Series,
  type SharedReadings,
} from './catalogue';
import { ConsumerLag } from './consumer-lag';
import { RequestCounts } from './request-counts';

/** A line of the page, as prom-client writes it. */
interface Sample {
  /** The name of the line, if it differs from the metric's own name. */
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

/** The node in its present role. */
interface Source {
  readonly settings: Pick<NodeSettings, 'store' | 'diskFreeBytesMin'>;
  readonly store: Pick<LogStore, 'scrubbedAt' | 'losses' | 'kind' | 'bytes' | 'shortage' | 'syncs'>;
  readonly node: { readonly reader: LogReader; readings(): Promise<RoleReadings> };
}

/** The metrics of one process. */
export class MetricsPage {
  readonly requests = new RequestCounts();
  private readonly consumers: ConsumerLag;
  private registry: Registry | null = null;
  private source: Source | null = null;
  private readings: Readings | null = null;

  constructor(
    private readonly settings: Pick<NodeSettings, 'logName' | 'nodeId'> &
      Partial<Pick<NodeSettings, 'watchedConsumers' | 'http' | 'broker'>>,
  ) {
    this.consumers = new ConsumerLag(settings.watchedConsumers ?? []);
  }

  /** Makes the page show this role instance. The host calls it again after each role change or repair. */
  show(source: Source): void {
    this.source = source;
  }

  /**
   * Resolves with the page in Prometheus' text format. Before the first `show`, only the metrics of Node.js
   * have values.
   */
  async text(): Promise<string> {
    const { source } = this;
    if (source !== null) {
      const [role, shared] = await Promise.all([source.node.readings(), this.sharedReadings(source)]);
      this.readings = { ...role, ...shared };
    }
    this.registry ??= this.newRegistry();
    return this.registry.metrics();
  }

  private newRegistry(): Registry {
    const { collectDefaultMetrics, Registry } = require('prom-client') as typeof import('prom-client');
    const registry = new Registry();
    registry.setDefaultLabels({ log: this.settings.logName, node: this.settings.nodeId });
    for (const name of Object.keys(METRICS) as MetricName[]) registry.registerMetric(this.metric(name));
    // `promtool check metrics` objects to the names of the gauges `nodejs_active_*_total`. They are
    // prom-client's standard metrics, so they keep those names.
    collectDefaultMetrics({ register: registry });
    return registry;
  }

  /**
   * Returns a minimal stand-in for a prom-client metric. The registry only asks a metric for its name and, at
   * each scrape, calls `get`.
   */
  private metric(name: MetricName): Metric {
    const { type, help } = METRICS[name];
    const get = async () => ({ name, type, help, values: samplesOf(name, this.readings?.[name] ?? null) });
    return { name, get } as unknown as Metric;
  }

  private async sharedReadings({ settings, store, node }: Source): Promise<SharedReadings> {
    const isOnDisk = store.kind === 'disk';
    const { http } = this.settings;
    const filterIndex = node.reader.filters?.status;
    return {
      ...(await this.consumers.readings(node.reader, Date.now())),
      rlog_store_bytes: store.bytes,
      rlog_store_free_bytes: isOnDisk ? await knownFreeBytes(settings.store.directory) : null,
      rlog_store_free_min_bytes: isOnDisk ? settings.diskFreeBytesMin : null,
      rlog_store_full: isOnDisk ? Number(store.shortage !== null) : null,
      rlog_store_scrub_timestamp_seconds: isOnDisk ? (store.scrubbedAt ?? 0) / 1000 : null,
      rlog_store_losses: isOnDisk ? store.losses.length : null,
      rlog_filter_index_pending_entries: filterIndex?.pendingEntries ?? null,
      rlog_filter_index_bytes: filterIndex?.bytes ?? null,
      rlog_store_sync_duration_seconds: store.syncs,
      rlog_broker_default_login: defaultLoginOf(this.settings),
      rlog_grants_fingerprint: Number.parseInt((http && grantsFingerprint(http)) ?? '0', 16),
      rlog_grants_reload_failed: Number(http !== undefined && reloadWarnings(http).length > 0),
      rlog_http_requests_total: this.requests.series,
      rlog_build_info: [{ labels: { version: VERSION }, value: 1 }],
    };
  }
}

/** Returns 1 if the node uses a default login at the broker, or null if its own clients need no credential. */
function defaultLoginOf({ http, broker }: Partial<Pick<NodeSettings, 'http' | 'broker'>>): number | null {
  if (broker === undefined || !(http?.tokens.length || http?.certificate?.clientCa)) return null;
  const { urls, urlsFile, managementUrl } = broker;
  return Number(
    [...(urlsFile?.current() ?? urls), ...(managementUrl === null ? [] : [managementUrl])].some(hasDefaultLogin),
  );
}

/**
 * Resolves with the free bytes of the disk that holds `directory`, or with null if the file system does not
 * report them.
 */
export async function knownFreeBytes(directory: string): Promise<number | null> {
  const freeBytes = await freeBytesOf(directory).catch(() => Number.POSITIVE_INFINITY);
  return Number.isFinite(freeBytes) ? freeBytes : null;
}

function samplesOf(name: MetricName, reading: Readings[MetricName]): readonly Sample[] {
  if (reading === null) return [];
  const series = isSeries(reading) ? reading : [{ labels: {}, value: reading }];
  return series.flatMap(({ labels, value }) =>
    typeof value === 'number' ? { labels, value } : bucketsOf(name, labels, value),
  );
}

function isSeries(reading: NonNullable<Readings[MetricName]>): reading is readonly Series[] {
  return Array.isArray(reading);
}

function bucketsOf(name: MetricName, labels: Sample['labels'], values: Distribution): readonly Sample[] {
  const { bounds, cumulative, count, sum } = values;
  const bucket = (le: number | string, value: number) => ({
    metricName: `${name}_bucket`,
    labels: { ...labels, le },
    value,
  });
  return [
    ...bounds.map((bound, at) => bucket(bound, cumulative[at] ?? 0)),
    bucket('+Inf', count),
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}
