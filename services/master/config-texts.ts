/**
 * Describes each environment variable of a master. docs/reference/configuration.md is generated from these
 * texts.
 */
import { NODE_TEXTS, type SettingTexts } from '#process/config/texts';
import type { MASTER_FIELDS } from './config';

export const MASTER_TEXTS: SettingTexts<typeof MASTER_FIELDS> = {
  ...NODE_TEXTS,
  SECONDARIES: {
    does: 'Ids of the members, comma-separated. The master adds new members when it starts. Leaving a member out does not [remove it](../operations/membership.md#removing-a-node). Without this setting, a [restored log](../operations/backup-retention.md#the-members-of-a-restored-log) takes its former members.',
  },
  OPEN_MEMBERSHIP: {
    does: 'Lets nodes join that `SECONDARIES` does not name. You must also set `SECONDARIES` or `LOG_ID`.',
  },
  DEFAULT_W: { does: 'Default write concern: a number of nodes, `majority` or `all`.' },
  QUORUM_APPEND: {
    does: '`false` disables voting and the read-only mode, and can lose acknowledged entries. For demonstrations only.',
  },
  STANDBY: {
    does: 'Set `true` on every master process but one. A [standby](../operations/availability.md#standby-master) can take over a log but never bootstraps one.',
  },
  SUSPECT_AFTER_MS: {
    does: 'Silence after which a member is Suspected. Must exceed two heartbeats.',
    unit: 'ms',
    unset: 'three heartbeats',
  },
  UNHEALTHY_AFTER_MS: {
    does: 'Silence after which a member is Unhealthy and no longer counts towards the quorum.',
    unit: 'ms',
    unset: 'twice `SUSPECT_AFTER_MS`',
  },
  MAX_MESSAGE_BYTES: {
    does: 'Maximum size of a message in UTF-8. At most 2.5 MiB.',
    unit: 'bytes',
    unset: '`1MiB`, or `MAX_BODY_BYTES` if that is less',
  },
  MAX_IN_FLIGHT_BYTES: {
    does: 'Maximum size of entries not yet synced or confirmed by the broker. Beyond it, appends get 503 `overloaded`.',
    unit: 'bytes',
  },
  HISTORY_ENTRIES: {
    does: 'Number of recent entries whose [timeline of replication](../http-api.md#get-messagesseqhistory) the master keeps; 0 for none.',
  },
  RETENTION_ENTRIES: {
    does: 'Minimum number of entries to retain. Older segments are trimmed.',
    unset: 'all are kept',
  },
  RETENTION_BYTES: {
    does: 'Retention by size. If several limits are set, the strictest applies.',
    unit: 'bytes',
    unset: 'all are kept',
  },
  RETENTION_AGE: {
    does: 'Entries [expire](../operations/backup-retention.md#retention) at this age: `30D`, `12h`. Tolerates [one wrong clock](../operations/backup-retention.md#wrong-clocks).',
    unset: 'all are kept',
  },
  ID_RETENTION: {
    does: 'The log remembers the ids of at least this many recent entries, even after they are trimmed. A retry whose id has been forgotten is appended again.',
    unset: 'all stay known',
  },
  APPEND_QUEUE: { does: 'Accepts [appends over AMQP](../amqp.md) from `<log>.appends`.' },
  COMMITTED_STREAM: {
    does: 'Publishes committed entries to the [RabbitMQ stream](../amqp.md) `<log>.committed`.',
  },
  COMMITTED_STREAM_MAX_AGE: { does: 'Retention of the stream by age: `7D`, `12h`.' },
  COMMITTED_STREAM_MAX_BYTES: { does: 'Retention of the stream by size; 0 for no limit.', unit: 'bytes' },
  QUEUE_TYPE: {
    does: "Type of the members' queues: [`classic` or `quorum`](../operations/rabbitmq.md#classic-or-quorum-queues).",
  },
  QUEUE_MAX_BYTES: {
    does: "Size limit of each member's queue. Beyond it, the broker drops the oldest batches and the member fetches them.",
    unit: 'bytes',
  },
};
