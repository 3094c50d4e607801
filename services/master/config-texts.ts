/** Says what each variable of a master does, for docs/reference/configuration.md. */
import { NODE_TEXTS, type SettingTexts } from '#process/config/texts';
import type { MASTER_FIELDS } from './config';

/** A text for every variable. */
export const MASTER_TEXTS: SettingTexts<typeof MASTER_FIELDS> = {
  ...NODE_TEXTS,
  SECONDARIES: {
    does: 'Ids of the members, comma-separated. New ones are added at a start; one that is left out stays until `DELETE /members/:id`.',
  },
  OPEN_MEMBERSHIP: { does: '`true`: unknown nodes may join. Needs `SECONDARIES` or `LOG_ID`.' },
  DEFAULT_W: { does: 'Write concern of an append that names none: a number of nodes, `majority` or `all`.' },
  QUORUM_APPEND: {
    does: '`false`: no votes, and never read-only. For demonstrations: an acknowledged entry can be lost then.',
  },
  STANDBY: { does: '`true` for every master process but one. A standby takes over a log and never begins one.' },
  SUSPECT_AFTER_MS: {
    does: 'A member that is silent for so long is Suspected. More than two heartbeats.',
    unit: 'ms',
    unset: 'three heartbeats',
  },
  UNHEALTHY_AFTER_MS: {
    does: 'A member that is silent for so long is Unhealthy, and does not count for the quorum.',
    unit: 'ms',
    unset: 'twice `SUSPECT_AFTER_MS`',
  },
  MAX_MESSAGE_BYTES: {
    does: 'Largest message of an append, in UTF-8.',
    unit: 'bytes',
    unset: '1048576, or `MAX_BODY_BYTES` if that is less',
  },
  MAX_IN_FLIGHT_BYTES: {
    does: 'Entries that are not yet durable or not yet confirmed by the broker. Above it appends get 503 `overloaded`.',
    unit: 'bytes',
  },
  HISTORY_ENTRIES: { does: 'Newest entries whose history is kept; 0 for none.' },
  RETENTION_ENTRIES: {
    does: 'Entries that are kept at least. Whole files of older ones are given up, about once a minute.',
    unset: 'all are kept',
  },
  RETENTION_BYTES: {
    does: 'As `RETENTION_ENTRIES`, by the size of the log. With several, the smallest part is kept.',
    unit: 'bytes',
    unset: 'all are kept',
  },
  RETENTION_AGE: {
    does: 'As `RETENTION_ENTRIES`, by the age of the entries: `30D`, `12h`. The time is that of a majority of the voters.',
    unset: 'all are kept',
  },
  ID_RETENTION: {
    does: "Entries whose clients' ids stay known at least, also after a trim. An append that is repeated later is appended again.",
    unset: 'all stay known',
  },
  APPEND_QUEUE: { does: '`true`: appends are taken from the queue `<log>.appends` too: [amqp.md](../amqp.md).' },
  COMMITTED_STREAM: {
    does: '`true`: committed entries also go to the RabbitMQ stream `<log>.committed`: [amqp.md](../amqp.md).',
  },
  COMMITTED_STREAM_MAX_AGE: { does: 'Age up to which the stream keeps entries: `7D`, `12h`.' },
  COMMITTED_STREAM_MAX_BYTES: { does: 'Size that the stream keeps; 0 for no bound.', unit: 'bytes' },
  QUEUE_TYPE: {
    does: "Type of the members' queues, `classic` or `quorum`: [which one when](../operations/rabbitmq.md#the-queues-of-the-members).",
  },
  QUEUE_MAX_BYTES: {
    does: 'Bound of the queue of each member. Above it the broker drops the oldest batches, and the member fetches them.',
    unit: 'bytes',
  },
};
