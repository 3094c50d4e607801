/**
 * Holds the description of each setting, from which docs/reference/configuration.md is generated.
 * `SettingTexts` requires a text for every field, so a new variable does not compile without one.
 */
import type { nodeFields } from '../node-settings';
import type { SettingFields } from '../settings';

/** The description of one variable in the manual. */
export interface SettingText {
  /** A few sentences in Markdown. */
  readonly does: string;
  readonly unit?: 'ms' | 's' | 'bytes';
  /** The text that is shown as the default, if the default depends on something else. */
  readonly unset?: string;
}

/** A text for every variable of `Fields`. */
export type SettingTexts<Fields extends SettingFields> = { readonly [Variable in keyof Fields]: SettingText };

/** The descriptions of the variables that both roles have. */
export const NODE_TEXTS: SettingTexts<ReturnType<typeof nodeFields>> = {
  NODE_ID: { does: 'Unique name of this node: letters, digits, `-`, `_`.' },
  LOG_LEVEL: { does: '`fatal`, `error`, `warn`, `info`, `debug`, `trace` or `silent`.' },
  LOG_REPLICATION: { does: 'Log [each step of replication](logs.md#replication). `npm start` and Compose set it.' },
  HTTP_HOST: {
    does: 'Address to listen on. Beyond loopback, the node needs a [credential](../operations/deploy.md#security).',
  },
  HTTP_PORT: { does: 'Port to listen on. 0 picks a free port and logs it.' },
  PUBLIC_URL: {
    does: 'Address advertised to peers and used in redirects. Set it if `HTTP_HOST` is `0.0.0.0` and the nodes are on several machines.',
    unset: 'from host and port',
  },
  PEER_URLS: {
    does: 'Internal addresses of peers that are unreachable at their `PUBLIC_URL`: `secondary-1=http://secondary-1:8001`, comma-separated. The console needs it in containers.',
  },
  FORWARD_TO_MASTER: {
    does: '[Forwards](../http-api.md#forwarding) requests to the master instead of redirecting them.',
  },
  MAX_BODY_BYTES: { does: 'Maximum size of a request body.', unit: 'bytes' },
  READ_TOKEN: {
    does: 'Bearer token that allows reads. Setting any token enables [authentication](../http-api.md#authentication).',
  },
  APPEND_TOKEN: { does: 'Bearer token that allows appends and reads.' },
  API_TOKEN: { does: 'Bearer token that allows everything.' },
  READ_TOKEN_FILE: { does: 'File containing the token. Reloaded when it changes.' },
  APPEND_TOKEN_FILE: { does: 'File containing the token. Reloaded when it changes.' },
  API_TOKEN_FILE: { does: 'File containing the token. Reloaded when it changes.' },
  GRANTS_FILE: {
    does: 'JSON file of [named callers](../sharing.md), their tokens and their streams. Needs `API_TOKEN`. Reloaded when it changes.',
  },
  ALLOW_ANONYMOUS: {
    does: 'Lets a node without a token or mutual TLS listen beyond loopback. Everybody who reaches it can then read, append and purge.',
  },
  ALLOWED_HOSTS: {
    does: 'Further [host names](../http-api.md#nodes-without-a-token) under which a node without a token may be called, comma-separated: `log.example`, or `.example` for a whole domain.',
  },
  CORS_ORIGINS: {
    does: 'Origins whose pages may call this node from a browser, comma-separated: `https://app.example`; `*` for any.',
  },
  HTTP_TLS_CERT_FILE: {
    does: 'Enables HTTPS with this certificate chain (PEM). Reloaded when it changes.',
  },
  HTTP_TLS_KEY_FILE: { does: 'Private key of the certificate.' },
  HTTP_TLS_CLIENT_CA_FILE: {
    does: 'Requires a client certificate from one of these CAs (mutual TLS), even for probes.',
  },
  HTTP_TLS_PEER_CERT_FILE: {
    does: 'With mutual TLS, the client certificate chain for calls to other nodes. Reloaded when it changes.',
    unset: '`HTTP_TLS_CERT_FILE`',
  },
  HTTP_TLS_PEER_KEY_FILE: { does: 'Private key of that certificate.', unset: '`HTTP_TLS_KEY_FILE`' },
  HTTP_TLS_PEER_CA_FILE: {
    does: 'With mutual TLS, the CAs of the server certificates of other nodes.',
    unset: '`HTTP_TLS_CLIENT_CA_FILE`',
  },
  AMQP_CA_FILE: {
    does: 'CA certificates for `amqps://`.',
    unset: 'the CAs of Node.js',
  },
  MAX_READERS: {
    does: 'How many tails a node serves at once. The same number limits its reads and, separately, [each kind of waiting request](../limits.md#waiting-requests). Further requests get 503 `overloaded`. The client may send a second copy of a request that waits, so allow two requests for each such call.',
  },
  MAX_WAIT_MS: { does: 'Longest wait for a seq or for the replication of an entry.', unit: 'ms' },
  STALLED_AFTER_MS: {
    does: 'Disconnects a client whose upload or download shows no progress for this long.',
    unit: 'ms',
  },
  AMQP_URL: {
    does: 'Address of RabbitMQ, `amqp://` or `amqps://`. For a cluster, list all brokers, separated by commas. The node tries them in turn. A promotable node starts with its [home broker](../operations/availability.md#home-brokers).',
  },
  AMQP_URL_FILE: { does: 'File that overrides `AMQP_URL`, read for every connection. `npm start` does not use it.' },
  AMQP_HEARTBEAT_S: { does: 'Heartbeat of the AMQP connections.', unit: 's' },
  AMQP_CONNECTIONS: {
    does: 'Connections per node. Use `1` if the broker [limits connections](../operations/rabbitmq.md#connections-and-flow-control).',
  },
  MANAGEMENT_URL: { does: "RabbitMQ's management API. With it `/health` and `/metrics` show the members' queues." },
  MANAGEMENT_PUBLIC_URL: {
    does: "The management UI for the console's links, if browsers cannot reach `MANAGEMENT_URL`.",
  },
  CONTROL_URL: {
    does: 'Address of the [launcher API](../cli.md#launcher-api), with its token as the password. `npm start` sets it.',
  },
  LOG_NAME: { does: 'Name of the log, and prefix of all its objects at the broker.' },
  LOG_ID: {
    does: 'The id of the log that the node belongs to, or `auto` or `new`. [Pin the id](../operations/recovery.md#log-id-and-bootstrap) on every node after the first start.',
  },
  PROMOTABLE: {
    does: 'Enables [automatic failover](../guarantees.md#automatic-failover). Set it on all nodes. They then take the settings of both roles and can share one `SECONDARIES` list.',
  },
  LOG_STORE: { does: '`disk` or `memory`. A node with `memory` loses its log when its process ends.' },
  DATA_DIR: { does: 'Folder of the log.', unset: '`./data/<NODE_ID>`' },
  DISK_FREE_MIN: { does: 'Free space below which entries are rejected. 0 disables the check.', unit: 'bytes' },
  SCRUB_BYTES: {
    does: 'Bytes per second that the node reads to find corruption. 0 disables the scrub.',
    unit: 'bytes',
  },
  SCRUB_INTERVAL_MS: {
    does: 'The [scrub](../operations/recovery.md#the-scrub) reads the whole log soon after the node starts. After each pass, it waits this long before it begins the next.',
    unit: 'ms',
  },
  HEARTBEAT_INTERVAL_MS: {
    does: 'Interval between heartbeats. Use the same value on all nodes. They may differ only during a rolling restart that shortens the timers.',
    unit: 'ms',
  },
  ELECTION_TIMEOUT_MS: {
    does: 'If the master is silent for this long, promotable nodes [elect another](../operations/availability.md#a-faster-failover). Must be at least 200 ms, and at least twice `HEARTBEAT_INTERVAL_MS`. After a restart of all nodes, the first election also waits this long.',
    unit: 'ms',
    unset: 'two heartbeats, and at least 1 s',
  },
  WATCHED_CONSUMERS: {
    does: 'Consumers that get [lag metrics](../operations/monitoring.md#consumer-lag), comma-separated: `name`, or `name=stream` for a consumer of one stream.',
  },
  GAP_TIMEOUT_MS: {
    does: 'How long a secondary waits for missing entries to arrive before it fetches them from the master.',
    unit: 'ms',
  },
};
