/**
 * Says what each setting does, for docs/reference/configuration.md. A table needs a text for every variable of
 * its fields, so a new variable does not compile without one.
 */
import type { nodeFields } from '../node-settings';
import type { SettingFields } from '../settings';

/** What an operator is told of a variable. */
export interface SettingText {
  /** One or two sentences in Markdown. */
  readonly does: string;
  readonly unit?: 'ms' | 's' | 'bytes';
  /** Says what applies when the variable is not set and its default depends on something else. */
  readonly unset?: string;
}

/** A text for every variable of `Fields`. */
export type SettingTexts<Fields extends SettingFields> = { readonly [Variable in keyof Fields]: SettingText };

/** The variables that both roles have. */
export const NODE_TEXTS: SettingTexts<ReturnType<typeof nodeFields>> = {
  NODE_ID: { does: 'Name of this node in the log: letters, digits, `-`, `_`. No two nodes have the same.' },
  LOG_LEVEL: { does: '`fatal`, `error`, `warn`, `info`, `debug`, `trace` or `silent`.' },
  HTTP_HOST: { does: 'Address to listen on. `0.0.0.0` for all; set a token then.' },
  HTTP_PORT: { does: 'Port to listen on. 0 takes a free one, which the process logs.' },
  PUBLIC_URL: {
    does: 'The HTTP address of this node that others are told, and that clients are sent to. Set it where `HTTP_HOST` is `0.0.0.0` and the nodes are on several machines.',
    unset: 'from host and port',
  },
  PEER_URLS: {
    does: 'Where this node reaches others that it does not reach at their `PUBLIC_URL`: `secondary-1=http://secondary-1:8001`, comma-separated. The console needs it in containers.',
  },
  MAX_BODY_BYTES: { does: 'Largest body of a request.', unit: 'bytes' },
  READ_TOKEN: {
    does: 'With a token set, every request except the probes needs `Authorization: Bearer …`. This one permits to read.',
  },
  APPEND_TOKEN: { does: 'Permits to append and to read.' },
  API_TOKEN: { does: 'Permits everything.' },
  READ_TOKEN_FILE: { does: 'File with the token, which is read again when it changes.' },
  APPEND_TOKEN_FILE: { does: 'As `READ_TOKEN_FILE`.' },
  API_TOKEN_FILE: { does: 'As `READ_TOKEN_FILE`.' },
  CORS_ORIGINS: {
    does: 'Origins whose pages may call this node from a browser, comma-separated: `https://app.example`; `*` for any.',
  },
  HTTP_TLS_CERT_FILE: {
    does: 'The node speaks HTTPS with this certificate (PEM, with its chain). Read again when it changes.',
  },
  HTTP_TLS_KEY_FILE: { does: 'The key of the certificate.' },
  HTTP_TLS_CLIENT_CA_FILE: {
    does: 'Clients must show a certificate of one of these authorities, probes included.',
  },
  AMQP_CA_FILE: {
    does: "Authorities of the broker's certificate, for `amqps://`.",
    unset: 'those that Node.js knows',
  },
  MAX_READERS: {
    does: 'Clients at once, of each kind: readers that follow the log, reads that are being sent, requests that wait.',
  },
  MAX_READ_BYTES: { does: 'What was read for clients and not taken by them.', unit: 'bytes' },
  MAX_WAIT_MS: { does: 'Longest wait for a seq or for the replication of an entry.', unit: 'ms' },
  STALLED_AFTER_MS: {
    does: 'A client that takes nothing of its answer, or sends nothing of its body, for so long is cut off.',
    unit: 'ms',
  },
  AMQP_URL: { does: 'Address of RabbitMQ, `amqp://` or `amqps://`. Several, comma-separated, are tried in turn.' },
  AMQP_HEARTBEAT_S: { does: 'Heartbeat of the AMQP connections.', unit: 's' },
  AMQP_CONNECTIONS: { does: '`1` where the broker allows few connections: [broker.md](../operations/rabbitmq.md).' },
  MANAGEMENT_URL: { does: "RabbitMQ's management API. With it `/health` and `/metrics` show the members' queues." },
  CONTROL_URL: {
    does: 'Where nodes can be stopped and started over HTTP, with the token as its password. `npm start` sets it: [cli.md](../cli.md#stop-and-start-over-http).',
  },
  LOG_NAME: { does: 'Name of the log, and prefix of all its objects at the broker.' },
  LOG_ID: {
    does: 'The log to follow: an id, `auto` or `new`. Set the id for all nodes after the first start: [operations.md](../operations/recovery.md#how-a-log-begins-and-log_id).',
  },
  PROMOTABLE: {
    does: '`true`: this node may become the master, and a secondary again. Set it on all nodes; they have the settings of both roles then, and `SECONDARIES` may be the same list everywhere.',
  },
  LOG_STORE: { does: '`disk`, or `memory`: lost with the process.' },
  DATA_DIR: { does: 'Folder of the log.', unset: '`./data/<NODE_ID>`' },
  DISK_FREE_MIN: { does: 'While the disk has less free, no entry is taken. 0 for no minimum.', unit: 'bytes' },
  HEARTBEAT_INTERVAL_MS: {
    does: 'How often a node says that it is alive. Must be the same on all nodes.',
    unit: 'ms',
  },
  GAP_TIMEOUT_MS: { does: 'How long a secondary waits for a gap to fill before it fetches.', unit: 'ms' },
};
