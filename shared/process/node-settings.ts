/**
 * Defines the settings that the master and a secondary share: their environment variables, and the
 * typed object that is read from them.
 */

import { STORE_KINDS, type StoreKind } from '#protocol/store-kind';
import { type AccessToken, accessTokens, TOKEN_RELATIONS, tokenFields } from './access-tokens';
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
import {
  brokerUrlsField,
  brokerUrlsFileField,
  consumersField,
  flagField,
  hostField,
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
/** One of `LOG_LEVELS`. */
export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * Largest duration in a setting: one day. No interval of this log is meant to be longer, and Node's
 * timers end at 24 days.
 */
export const DURATION_MS_MAX = 86_400_000;
const GIBIBYTE = 2 ** 30;
/** Interval of the driver's ticks, the smallest heartbeat interval: a machine acts at ticks. */
export const TICK_MS = 20;
/**
 * Default of HEARTBEAT_INTERVAL_MS. What depends on it is derived from it: SUSPECT_AFTER_MS and
 * UNHEALTHY_AFTER_MS (services/master/config.ts), and what `missedHeartbeatsMs` returns.
 */
const HEARTBEAT_MS = 500;
/** The master announces itself at least eight times in a timeout, and only at a tick. */
const ELECTION_MS_MIN = 10 * TICK_MS;

/** Limits on what clients may hold of a node. */
export interface ClientLimits {
  /**
   * Clients at once, of each kind: readers that follow the log, reads that are being sent, requests
   * that wait for something other than their own append.
   */
  readonly readersMax: number;
  /** New reads are refused while so many bytes were read for readers and not taken by them. */
  readonly readBytesMax: number;
  /** Longest wait for a seq, or for the replication of an entry that is in the log. */
  readonly waitMsMax: number;
  /** A client that takes nothing of its response, or sends nothing of its body, for so long is cut off. */
  readonly stalledMs: number;
  /**
   * How long a bare seq above the head of the log is believed. What a secondary knows of the
   * master's head may be old, and the client may since have read the entry at the master.
   */
  readonly seqGraceMs: number;
}

/** The limits unless settings say otherwise. */
export const CLIENT_LIMITS: ClientLimits = Object.freeze({
  readersMax: 1_000,
  readBytesMax: 64 * 2 ** 20,
  waitMsMax: 3_600_000,
  stalledMs: 10_000,
  seqGraceMs: missedHeartbeatsMs({ heartbeatIntervalMs: HEARTBEAT_MS }),
});

/** A consumer whose lag is measured. */
export interface WatchedConsumer {
  readonly name: string;
  /** Its input stream; null: as its last position entry says. */
  readonly stream: string | null;
}

/** The settings of a node. Durations are in milliseconds, `S` in seconds. */
export interface NodeSettings {
  readonly nodeId: string;
  readonly logLevel: LogLevel;
  /** Each step of replication is logged. */
  readonly logsReplication: boolean;
  readonly http: {
    readonly host: string;
    /** 0 for any free port. */
    readonly port: number;
    /** The URL that other nodes are told; null to derive it from the address of the server. */
    readonly publicUrl: string | null;
    readonly bodyBytesMax: number;
    /** Bearer tokens, of which requests must carry one; empty: they need none. */
    readonly tokens: readonly AccessToken[];
    /** Left out: GRANTS_FILE is not set. */
    readonly grants?: GrantsFile;
    /** Origins whose pages may call this node; `*` for any. */
    readonly corsOrigins: readonly string[];
    /** The certificate of the server; null: it speaks plain HTTP. */
    readonly certificate: ServerCertificateFiles | null;
    readonly limits: ClientLimits;
    /** Requests that only the master serves are passed to it, and not redirected. */
    readonly forwardsToMaster: boolean;
  };
  readonly broker: {
    /** AMQP URLs, tried in turn; never empty. */
    readonly urls: readonly string[];
    /** The file that `urls` came from, to be read again for each connection; null: a variable. */
    readonly urlsFile: CredentialFile<readonly string[]> | null;
    readonly heartbeatS: number;
    /** AMQP connections of this node. */
    readonly connections: 1 | 2;
    readonly managementUrl: string | null;
    /** The management UI as browsers reach it; null: at `managementUrl`. */
    readonly managementPublicUrl: string | null;
    /** Authorities of the broker's certificate; null: those that Node knows. */
    readonly caFile: string | null;
  };
  /**
   * Where the launcher of this node's cluster stops and starts nodes, with its token as the password;
   * null: nothing does.
   */
  readonly controlUrl: string | null;
  /** Where this node reaches others over HTTP, by their ids; the rest it reaches where they say. */
  readonly peerUrls: Readonly<Record<string, string>>;
  /** Prefix of the names of all exchanges and queues. */
  readonly logName: string;
  /**
   * The log that this node follows: an id, or `auto` or `new` for any. The two differ only in what
   * a master does when there is no log.
   */
  readonly logId: string;
  /** This node may become the master, and a secondary again. */
  readonly promotable: boolean;
  /** `directory` is the folder of a store that has one. */
  readonly store: { readonly kind: StoreKind; readonly directory: string };
  /** Free bytes of the log's disk below which no entry is taken; 0 for no such bound. */
  readonly diskFreeBytesMin: number;
  /** 0: no scrub. */
  readonly scrubBytesPerSecond: number;
  readonly scrubIntervalMs: number;
  readonly heartbeatIntervalMs: number;
  /** Left out: it follows from the heartbeats. */
  readonly electionTimeoutMs?: number | undefined;
  readonly gapTimeoutMs: number;
  readonly watchedConsumers: readonly WatchedConsumer[];
  /** Variables that are no settings, but were probably meant to be. */
  readonly misspelt: readonly SettingFault[];
  /** Settings whose values are probably unintended. */
  readonly warnings: readonly SettingFault[];
}

/**
 * The environment variables of `NodeSettings`. Without a fallback `nodeId`, NODE_ID must be set.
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
    CORS_ORIGINS: originsField(),
    ...certificateFields(),
    MAX_READERS: wholeNumberField({ min: 1, max: 1_000_000, fallback: CLIENT_LIMITS.readersMax }),
    MAX_READ_BYTES: wholeNumberField({
      unit: 'bytes',
      min: 2 ** 20,
      max: Number.MAX_SAFE_INTEGER,
      fallback: CLIENT_LIMITS.readBytesMax,
    }),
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

/** What must hold between these variables. */
export const NODE_RELATIONS: readonly SettingRelation<ReturnType<typeof nodeFields>>[] = [
  ...TOKEN_RELATIONS,
  ...CERTIFICATE_RELATIONS,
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
    fault: (of) => {
      const hasPlainPeer = Object.values(of.PEER_URLS).some((url) => url.startsWith('http:'));
      return of.FORWARD_TO_MASTER && !hasPlainPeer ? peerFault(of) : null;
    },
  },
];

type NodeValues = SettingValues<ReturnType<typeof nodeFields>>;

/** The values with the default of DATA_DIR, `./data/<NODE_ID>`, and the URLs of AMQP_URL_FILE. */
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
 * @param from where the values were read, and all fields of this role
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
      corsOrigins: Object.freeze(values.CORS_ORIGINS),
      certificate: serverCertificateFiles(values),
      forwardsToMaster: values.FORWARD_TO_MASTER,
      limits: Object.freeze({
        readersMax: values.MAX_READERS,
        readBytesMax: values.MAX_READ_BYTES,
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

/** The log id in LOG_ID; null for any log. */
export function namedLogId({ logId }: Pick<NodeSettings, 'logId'>): string | null {
  return logId === 'auto' || logId === 'new' ? null : logId;
}

/** Time in which a node that is up is heard, although one message is late and one is lost. */
export function missedHeartbeatsMs({ heartbeatIntervalMs }: Pick<NodeSettings, 'heartbeatIntervalMs'>): number {
  return 3 * heartbeatIntervalMs;
}
