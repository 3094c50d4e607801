/**
 * Defines the settings that the master and a secondary share: their environment variables, and the
 * typed object that is read from them.
 */

import { STORE_KINDS, type StoreKind } from '#protocol/store-kind';
import { type AccessToken, accessTokens, TOKEN_RELATIONS, TOKEN_SETTINGS, tokenFields } from './access-tokens';
import {
  CERTIFICATE_RELATIONS,
  certificateFields,
  HTTP_TLS_VARIABLES,
  peerFault,
  type ServerCertificateFiles,
  serverCertificateFiles,
} from './certificate-files';
import { settingWarnings } from './config/warnings';
import type { CredentialFile } from './credential-file';
import type { GrantsFile } from './grants/file';
import { isLoopback } from './loopback';
import {
  brokerUrlsField,
  brokerUrlsFileField,
  consumersField,
  flagField,
  hostField,
  hostNamesField,
  logIdField,
  nameField,
  nodeUrlsField,
  originsField,
  pathField,
  webUrlField,
  wholeNumberField,
  wordField,
} from './setting-fields';
import {
  type Environment,
  misspelt,
  type SettingFault,
  type SettingFields,
  type SettingRelation,
  type SettingValues,
} from './settings';

/** The values of LOG_LEVEL: pino's levels. */
export const LOG_LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * The upper bound of most timeout and interval settings: one day. None of them is meant to be longer, and
 * Node's timers overflow after 24 days.
 */
export const DURATION_MS_MAX = 86_400_000;
const GIBIBYTE = 2 ** 30;
/**
 * The interval at which the driver sends a tick to a node's core. The core checks its timers at ticks, so
 * this is also the shortest heartbeat interval.
 */
export const TICK_MS = 20;
/**
 * The default of HEARTBEAT_INTERVAL_MS. Other timers are derived from that setting, among them
 * `missedHeartbeatsMs` and the defaults of SUSPECT_AFTER_MS and UNHEALTHY_AFTER_MS
 * (services/master/config.ts).
 */
const HEARTBEAT_MS = 500;
/**
 * The shortest election timeout. The master has to announce itself eight times per timeout, and its timers
 * fire only at ticks. The timeout must therefore last at least eight ticks.
 */
const ELECTION_MS_MIN = 10 * TICK_MS;

/** Limits on the resources of a node that clients can occupy. */
export interface ClientLimits {
  /**
   * The maximum number of concurrent clients. Each kind is counted separately: tails that follow the log,
   * reads that are being sent, and each kind of request that waits for something other than its own append.
   */
  readonly readersMax: number;
  /** The longest time that a request may wait for a seq to appear, or for a stored entry to be replicated. */
  readonly waitMsMax: number;
  /** A client is disconnected if it reads none of its response, or sends none of its body, for this long. */
  readonly stalledMs: number;
  /**
   * The grace period for a client that resumes a tail at a bare seq (not a resume token) beyond the head. The
   * client may have read that entry at the master, and this node may not have heard of it yet. So the node
   * waits this long before it sends `event: reset`, which makes the client discard entries.
   */
  readonly seqGraceMs: number;
}

/** The default limits, which settings can override. */
export const CLIENT_LIMITS: ClientLimits = Object.freeze({
  readersMax: 1_000,
  waitMsMax: 3_600_000,
  stalledMs: 10_000,
  seqGraceMs: missedHeartbeatsMs({ heartbeatIntervalMs: HEARTBEAT_MS }),
});

/** A consumer whose lag is measured. */
export interface WatchedConsumer {
  readonly name: string;
  /**
   * The consumer's input stream. If it is null, the consumer's last position entry determines the input. If
   * retention trims that entry, a node that joins later can learn the input only from this setting.
   */
  readonly stream: string | null;
}

/**
 * The settings of a node. A name that ends in `Ms` is in milliseconds, and one that ends in `S` is in
 * seconds.
 */
export interface NodeSettings {
  readonly nodeId: string;
  readonly logLevel: LogLevel;
  /** Whether each step of replication is logged. */
  readonly logsReplication: boolean;
  readonly http: {
    readonly host: string;
    /** The port to listen on, or 0 for any free port. */
    readonly port: number;
    /**
     * The URL that this node advertises to other nodes, or null to derive it from the address of the server.
     */
    readonly publicUrl: string | null;
    readonly bodyBytesMax: number;
    /** The bearer tokens that the node accepts. If the list is empty, requests need no token. */
    readonly tokens: readonly AccessToken[];
    /** The named callers. The field is absent if GRANTS_FILE is not set. */
    readonly grants?: GrantsFile;
    /** The names in ALLOWED_HOSTS and PEER_URLS, which a node without a credential accepts in `Host`. */
    readonly allowedHosts: readonly string[];
    /** The origins whose web pages may call this node. `*` allows any origin. */
    readonly corsOrigins: readonly string[];
    /** The TLS files of the server, or null if it speaks plain HTTP. */
    readonly certificate: ServerCertificateFiles | null;
    readonly limits: ClientLimits;
    /** Whether requests that only the master can serve are forwarded to it instead of being redirected. */
    readonly forwardsToMaster: boolean;
  };
  readonly broker: {
    /** The AMQP URLs, which are tried in turn. There is at least one. */
    readonly urls: readonly string[];
    /**
     * The file that `urls` came from, or null if they came from a variable. It is reread for each connection.
     */
    readonly urlsFile: CredentialFile<readonly string[]> | null;
    readonly heartbeatS: number;
    /** The number of AMQP connections that this node opens. */
    readonly connections: 1 | 2;
    readonly managementUrl: string | null;
    /** The URL at which browsers reach the management UI, or null if they can use `managementUrl`. */
    readonly managementPublicUrl: string | null;
    /** The file with the CAs of the broker's certificate, or null to use Node's default CAs. */
    readonly caFile: string | null;
  };
  /**
   * The URL of the launcher's API, which stops and starts the nodes of this cluster. Its password is the
   * launcher's token. Null means that there is no such API.
   */
  readonly controlUrl: string | null;
  /**
   * The URLs at which this node calls other nodes, by node id. Unlisted nodes are called at their advertised
   * URL.
   */
  readonly peerUrls: Readonly<Record<string, string>>;
  /** The prefix of the names of all exchanges and queues. */
  readonly logName: string;
  /**
   * The id of the log that this node follows, or `auto` or `new` to accept any log. With `new`, a master with
   * an empty folder bootstraps under weaker conditions than with `auto` (docs/operations/recovery.md).
   */
  readonly logId: string;
  /** Whether this node can change its role between secondary and master. */
  readonly promotable: boolean;
  /** The store's kind and folder. A memory store does not keep its log in `directory`. */
  readonly store: { readonly kind: StoreKind; readonly directory: string };
  /** New entries are rejected while the log's disk has fewer free bytes than this. 0 disables the check. */
  readonly diskFreeBytesMin: number;
  /** The rate at which the scrub reads the store. 0 disables the scrub. */
  readonly scrubBytesPerSecond: number;
  readonly scrubIntervalMs: number;
  readonly heartbeatIntervalMs: number;
  /** If this setting is absent, the timeout is derived from the heartbeat interval. */
  readonly electionTimeoutMs?: number | undefined;
  /** The time that a secondary waits for a gap in the received records to fill, before it fetches them. */
  readonly gapTimeoutMs: number;
  readonly watchedConsumers: readonly WatchedConsumer[];
  /** The environment variables that are probably misspelt names of settings. */
  readonly misspelt: readonly SettingFault[];
  /** The settings whose values are probably unintended. */
  readonly warnings: readonly SettingFault[];
}

/**
 * Returns the fields that read the variables of `NodeSettings`. Without `fallback.nodeId`, NODE_ID must be
 * set.
 */
export function nodeFields(fallback: { readonly nodeId?: string; readonly httpPort: number }) {
  return {
    NODE_ID: nameField(fallback.nodeId),
    LOG_LEVEL: wordField(LOG_LEVELS, 'info'),
    LOG_REPLICATION: flagField(false),
    HTTP_HOST: hostField('127.0.0.1'),
    HTTP_PORT: wholeNumberField({ min: 0, max: 65_535, fallback: fallback.httpPort }),
    PUBLIC_URL: webUrlField(),
    PEER_URLS: nodeUrlsField(),
    FORWARD_TO_MASTER: flagField(false),
    MAX_BODY_BYTES: wholeNumberField({ unit: 'bytes', min: 1, max: GIBIBYTE, fallback: 16 * 2 ** 20 }),
    ...tokenFields(),
    ALLOW_ANONYMOUS: flagField(false),
    ALLOWED_HOSTS: hostNamesField(),
    CORS_ORIGINS: originsField(),
    ...certificateFields(),
    MAX_READERS: wholeNumberField({ min: 1, max: 1_000_000, fallback: CLIENT_LIMITS.readersMax }),
    MAX_WAIT_MS: wholeNumberField({ unit: 'ms', min: 1, max: DURATION_MS_MAX, fallback: CLIENT_LIMITS.waitMsMax }),
    STALLED_AFTER_MS: wholeNumberField({
      unit: 'ms',
      min: 100,
      max: DURATION_MS_MAX,
      fallback: CLIENT_LIMITS.stalledMs,
    }),
    AMQP_URL: brokerUrlsField('amqp://guest:guest@127.0.0.1:5672'),
    AMQP_URL_FILE: brokerUrlsFileField(),
    AMQP_HEARTBEAT_S: wholeNumberField({ unit: 's', min: 1, max: 3600, fallback: 5 }),
    AMQP_CONNECTIONS: wordField(['2', '1'], '2'),
    MANAGEMENT_URL: webUrlField(),
    MANAGEMENT_PUBLIC_URL: webUrlField(),
    CONTROL_URL: webUrlField(),
    LOG_NAME: nameField('rlog'),
    LOG_ID: logIdField(),
    PROMOTABLE: flagField(false),
    LOG_STORE: wordField(STORE_KINDS, 'disk'),
    DATA_DIR: pathField(),
    DISK_FREE_MIN: wholeNumberField({ unit: 'bytes', min: 0, max: Number.MAX_SAFE_INTEGER, fallback: GIBIBYTE / 4 }),
    SCRUB_BYTES: wholeNumberField({ unit: 'bytes', min: 0, max: Number.MAX_SAFE_INTEGER, fallback: GIBIBYTE / 256 }),
    SCRUB_INTERVAL_MS: wholeNumberField({ unit: 'ms', min: 0, max: 2 ** 31 - 1, fallback: 3_600_000 }),
    HEARTBEAT_INTERVAL_MS: wholeNumberField({ unit: 'ms', min: TICK_MS, max: DURATION_MS_MAX, fallback: HEARTBEAT_MS }),
    ELECTION_TIMEOUT_MS: wholeNumberField({ unit: 'ms', min: ELECTION_MS_MIN, max: DURATION_MS_MAX, fallback: null }),
    GAP_TIMEOUT_MS: wholeNumberField({ unit: 'ms', min: 1, max: DURATION_MS_MAX, fallback: 200 }),
    WATCHED_CONSUMERS: consumersField(),
  } satisfies SettingFields;
}

/** The rules that involve several variables of `nodeFields`. */
export const NODE_RELATIONS: readonly SettingRelation<ReturnType<typeof nodeFields>>[] = [
  ...TOKEN_RELATIONS,
  ...CERTIFICATE_RELATIONS,
  {
    variable: 'HTTP_HOST',
    needs: [...TOKEN_SETTINGS, 'HTTP_TLS_CLIENT_CA_FILE', 'ALLOW_ANONYMOUS'],
    fault: (values) => {
      const hasCredential = accessTokens(values).length > 0 || values.HTTP_TLS_CLIENT_CA_FILE !== null;
      return hasCredential || values.ALLOW_ANONYMOUS || isLoopback(values.HTTP_HOST)
        ? null
        : `is ${values.HTTP_HOST}, which is not loopback, so the node needs a credential: set API_TOKEN, APPEND_TOKEN or READ_TOKEN (or their _FILE forms), or HTTP_TLS_CLIENT_CA_FILE. To let everybody read, append and purge, set ALLOW_ANONYMOUS=true`;
    },
  },
  {
    variable: 'ELECTION_TIMEOUT_MS',
    needs: ['HEARTBEAT_INTERVAL_MS'],
    fault: ({ ELECTION_TIMEOUT_MS: timeoutMs, HEARTBEAT_INTERVAL_MS: intervalMs }) =>
      timeoutMs === null || timeoutMs >= 2 * intervalMs
        ? null
        : `must be at least twice HEARTBEAT_INTERVAL_MS (${intervalMs}), not ${timeoutMs}: one late heartbeat must not cause an election`,
  },
  {
    variable: 'FORWARD_TO_MASTER',
    needs: ['PEER_URLS', ...HTTP_TLS_VARIABLES],
    fault: (values) => {
      // If any peer has a plain HTTP URL, forwarding may need no client certificate, so the check is skipped.
      const hasPlainPeer = Object.values(values.PEER_URLS).some((url) => url.startsWith('http:'));
      return values.FORWARD_TO_MASTER && !hasPlainPeer ? peerFault(values) : null;
    },
  },
];

type NodeValues = SettingValues<ReturnType<typeof nodeFields>>;

/** Fills in the default of DATA_DIR, and replaces AMQP_URL with the URLs in AMQP_URL_FILE if that is set. */
export function withNodeDefaults<Values extends NodeValues>(values: Values): Values & { readonly DATA_DIR: string } {
  return {
    ...values,
    AMQP_URL: values.AMQP_URL_FILE?.current() ?? values.AMQP_URL,
    DATA_DIR: values.DATA_DIR ?? `./data/${values.NODE_ID}`,
  };
}

/**
 * Converts the values of the variables to settings.
 *
 * @param from the environment and all fields of the node's role, which are needed to find misspelt variables
 * and suspicious values
 */
export function nodeSettings(
  values: NodeValues & { readonly DATA_DIR: string },
  from: { readonly environment: Environment; readonly fields: SettingFields },
): NodeSettings {
  return {
    nodeId: values.NODE_ID,
    logLevel: values.LOG_LEVEL,
    logsReplication: values.LOG_REPLICATION,
    http: Object.freeze({
      host: values.HTTP_HOST,
      port: values.HTTP_PORT,
      publicUrl: values.PUBLIC_URL,
      bodyBytesMax: values.MAX_BODY_BYTES,
      tokens: accessTokens(values),
      ...(values.GRANTS_FILE !== null && { grants: values.GRANTS_FILE }),
      allowedHosts: Object.freeze([
        ...values.ALLOWED_HOSTS,
        ...Object.values(values.PEER_URLS).map((url) => new URL(url).host),
      ]),
      corsOrigins: Object.freeze(values.CORS_ORIGINS),
      certificate: serverCertificateFiles(values),
      forwardsToMaster: values.FORWARD_TO_MASTER,
      limits: Object.freeze({
        readersMax: values.MAX_READERS,
        waitMsMax: values.MAX_WAIT_MS,
        stalledMs: values.STALLED_AFTER_MS,
        seqGraceMs: missedHeartbeatsMs({ heartbeatIntervalMs: values.HEARTBEAT_INTERVAL_MS }),
      }),
    }),
    broker: Object.freeze({
      urls: Object.freeze(values.AMQP_URL),
      urlsFile: values.AMQP_URL_FILE,
      heartbeatS: values.AMQP_HEARTBEAT_S,
      connections: values.AMQP_CONNECTIONS === '1' ? 1 : 2,
      managementUrl: values.MANAGEMENT_URL,
      managementPublicUrl: values.MANAGEMENT_PUBLIC_URL,
      caFile: values.AMQP_CA_FILE,
    }),
    controlUrl: values.CONTROL_URL,
    peerUrls: Object.freeze(values.PEER_URLS),
    logName: values.LOG_NAME,
    logId: values.LOG_ID,
    promotable: values.PROMOTABLE,
    store: Object.freeze({ kind: values.LOG_STORE, directory: values.DATA_DIR }),
    diskFreeBytesMin: values.DISK_FREE_MIN,
    scrubBytesPerSecond: values.SCRUB_BYTES,
    scrubIntervalMs: values.SCRUB_INTERVAL_MS,
    heartbeatIntervalMs: values.HEARTBEAT_INTERVAL_MS,
    electionTimeoutMs: values.ELECTION_TIMEOUT_MS ?? undefined,
    gapTimeoutMs: values.GAP_TIMEOUT_MS,
    watchedConsumers: Object.freeze(values.WATCHED_CONSUMERS.map(watchedConsumer)),
    misspelt: Object.freeze(misspelt(from.environment, from.fields)),
    warnings: Object.freeze(settingWarnings(from.environment, Object.keys(from.fields))),
  };
}

function watchedConsumer(text: string): WatchedConsumer {
  const [name = '', stream = null] = text.split('=');
  return { name, stream };
}

/** Returns the log id that LOG_ID pins, or null if the node accepts any log. */
export function namedLogId({ logId }: Pick<NodeSettings, 'logId'>): string | null {
  return logId === 'auto' || logId === 'new' ? null : logId;
}

/**
 * Returns the time within which a running node is heard from, even if one heartbeat is lost and the next is
 * late.
 */
export function missedHeartbeatsMs({ heartbeatIntervalMs }: Pick<NodeSettings, 'heartbeatIntervalMs'>): number {
  return 3 * heartbeatIntervalMs;
}
