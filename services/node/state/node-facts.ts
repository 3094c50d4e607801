/** Adds a node's release, settings and disk usage to its report, in either role. */
import { unescape as decode } from 'node:querystring';
import { knownFreeBytes } from '#node/metrics/page';
import type { NodeSettings } from '#process/node-settings';
import { VERSION } from '#process/version';
import type { LogStore } from '#storage/log-store';
import type { ReportedSetup, ReportedStorage } from './report';

/**
 * The interval at which free space is measured. That happens in the background, and only while reports are
 * being read.
 */
const MEASURE_EVERY_MS = 5_000;
/** An older measurement is reported as unknown. */
const MEASUREMENT_AGE_MS_MAX = 3 * MEASURE_EVERY_MS;

export class NodeFacts {
  private readonly management: ReportedSetup['management'];
  private free: { readonly bytes: number | null; readonly atMs: number } = { bytes: null, atMs: -Infinity };
  private isMeasuring = false;

  constructor(
    private readonly settings: NodeSettings,
    private readonly store: Pick<LogStore, 'kind' | 'bytes' | 'rewriteCount'>,
  ) {
    this.management = managementOf(settings.broker);
  }

  read(format: number | null): { readonly setup: ReportedSetup; readonly storage: ReportedStorage } {
    const { logName, promotable, diskFreeBytesMin: freeBytesMin } = this.settings;
    const disk = this.store.kind === 'disk' ? { freeBytes: this.freeBytes(), freeBytesMin } : null;
    const { bytes: logBytes, rewriteCount: rewrites } = this.store;
    return {
      setup: { version: VERSION, format, logName, promotable, management: this.management },
      storage: { logBytes, ...(rewrites > 0 && { rewrites }), disk },
    };
  }

  private freeBytes(): number | null {
    const ageMs = performance.now() - this.free.atMs;
    if (ageMs >= MEASURE_EVERY_MS && !this.isMeasuring) void this.measure();
    return ageMs <= MEASUREMENT_AGE_MS_MAX ? this.free.bytes : null;
  }

  private async measure(): Promise<void> {
    this.isMeasuring = true;
    this.free = { bytes: await knownFreeBytes(this.settings.store.directory), atMs: performance.now() };
    this.isMeasuring = false;
  }
}

type BrokerSettings = Pick<NodeSettings['broker'], 'urls' | 'managementUrl' | 'managementPublicUrl'>;

/**
 * Returns the address and vhost of RabbitMQ's management UI, or null if none is configured. Every reader of
 * the log sees the result, so credentials and the query are removed.
 */
export function managementOf({
  urls: [amqpUrl],
  managementUrl,
  managementPublicUrl,
}: BrokerSettings): ReportedSetup['management'] {
  const url = managementPublicUrl ?? managementUrl;
  if (url === null || amqpUrl === undefined) return null;
  const { origin, pathname } = new URL(url);
  return { url: origin + pathname.replace(/\/$/, ''), vhost: decode(new URL(amqpUrl).pathname.slice(1)) || '/' };
}

/**
 * Returns the fields of `/health` that describe the last scrub. There are none before the first scrub has
 * ended.
 */
export function scrubOf({
  scrubbedAt,
  scrubSource,
}: LogStore): Pick<LogStore, 'scrubSource'> & { readonly scrubbedAt?: string } {
  return scrubbedAt === null || scrubSource === undefined
    ? {}
    : { scrubbedAt: new Date(scrubbedAt).toISOString(), scrubSource };
}
