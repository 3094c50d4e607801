/**
 * Reads the master's settings from the environment. This file defines the variables, their defaults and
 * limits, and the constraints between them.
 */

import { ageOf, quantityOf, UNIT_HINTS } from '#process/config/quantities';
import {
  DURATION_MS_MAX,
  missedHeartbeatsMs,
  NODE_RELATIONS,
  type NodeSettings,
  nodeFields,
  nodeSettings,
  withNodeDefaults,
} from '#process/node-settings';
import { flagField, namesField, wholeNumberField, wordField, wrong } from '#process/setting-fields';
import {
  type Environment,
  readSettings,
  type SettingFields,
  type SettingRelation,
  type SettingValues,
  settingField,
} from '#process/settings';
import { ENTRY_BYTES_LIMIT } from '#protocol/limits';
import { isInMemory } from '#protocol/store-kind';
import { QUEUE_TYPES, type QueueType, type StreamBounds } from '#protocol/topology';
import { nodeCount, parseWriteConcern, type WriteConcern } from '#protocol/write-concern';
import type { RetentionBounds } from './retention/retention';

const MEBIBYTE = 2 ** 20;
/**
 * The default size limit of the committed stream. Without a limit, the stream would fill the broker's disk,
 * and that would stop the log.
 */
const STREAM_BYTES_MAX = 10 * 1024 * MEBIBYTE;

/** The upper limit of HISTORY_ENTRIES. With two members, such a history takes about 150 MB. */
const HISTORY_ENTRIES_MAX = 1_000_000;

export interface MasterSettings extends NodeSettings {
  /**
   * If true, the master may campaign without the lock, because it has won a pre-vote or was named as
   * successor. No variable sets this. A promotable node decides it each time that it takes the master's role.
   */
  readonly isNominated?: boolean;
  readonly secondaries: readonly string[];
  /** True if SECONDARIES names this node and no other. Otherwise the field is absent. */
  readonly listsOnlyItself?: true;
  /** If true, unknown nodes may join the log. */
  readonly openMembership: boolean;
  readonly defaultWriteConcern: WriteConcern;
  /** If false, there is no voting and no read-only mode, so acknowledged entries can be lost. */
  readonly quorumAppend: boolean;
  /** A standby is a second master process of the log. It can take a log over, but never bootstraps one. */
  readonly standby: boolean;
  readonly suspectAfterMs: number;
  readonly unhealthyAfterMs: number;
  /** The maximum size of an entry's message, in UTF-8 bytes. */
  readonly messageBytesMax: number;
  /** The limit on the bytes of entries that are not yet synced, or not yet confirmed by the broker. */
  readonly inFlightBytesMax: number;
  /**
   * The number of recent entries whose timeline is kept (history/entry-history.ts). 0 disables the history.
   */
  readonly historyEntries: number;
  /** The retention limits, or null if the log is trimmed only on request. */
  readonly retention: RetentionBounds | null;
  /** The type of each member's queue at the broker. */
  readonly queueType: QueueType;
  /** The size limit of each member's queue at the broker, in bytes. */
  readonly queueBytesMax: number;
  /** If true, the master also accepts appends from an AMQP queue. */
  readonly appendQueue: boolean;
  /**
   * The limits of the RabbitMQ stream to which committed entries are published, or null if that stream is
   * disabled.
   */
  readonly committedStream: StreamBounds | null;
}

/** The master's environment variables. config-texts.ts describes what each one does. */
export const MASTER_FIELDS = {
  ...nodeFields({ nodeId: 'master', httpPort: 8000 }),
  SECONDARIES: namesField(),
  OPEN_MEMBERSHIP: flagField(false),
  DEFAULT_W: settingField<WriteConcern>((text) => {
    const value = parseWriteConcern(text.trim().toLowerCase());
    return value === null ? wrong(text, 'must be a whole number of 1 or more, majority or all') : { value };
  }, 'all'),
  QUORUM_APPEND: flagField(true),
  STANDBY: flagField(false),
  SUSPECT_AFTER_MS: wholeNumberField({ unit: 'ms', min: 1, max: DURATION_MS_MAX, fallback: null }),
  UNHEALTHY_AFTER_MS: wholeNumberField({ unit: 'ms', min: 1, max: DURATION_MS_MAX, fallback: null }),
  MAX_MESSAGE_BYTES: settingField<number | null>(readMessageBytes, null),
  MAX_IN_FLIGHT_BYTES: wholeNumberField({
    unit: 'bytes',
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    fallback: 64 * MEBIBYTE,
  }),
  HISTORY_ENTRIES: wholeNumberField({ min: 0, max: HISTORY_ENTRIES_MAX, fallback: 10_000 }),
  RETENTION_ENTRIES: wholeNumberField({ min: 1, max: Number.MAX_SAFE_INTEGER, fallback: null }),
  RETENTION_BYTES: wholeNumberField({ unit: 'bytes', min: 1, max: Number.MAX_SAFE_INTEGER, fallback: null }),
  RETENTION_AGE: settingField<string | null>(readAge, null),
  ID_RETENTION: wholeNumberField({ min: 1, max: Number.MAX_SAFE_INTEGER, fallback: null }),
  QUEUE_TYPE: wordField(QUEUE_TYPES, 'classic'),
  QUEUE_MAX_BYTES: wholeNumberField({ unit: 'bytes', min: 1, max: Number.MAX_SAFE_INTEGER, fallback: 256 * MEBIBYTE }),
  APPEND_QUEUE: flagField(false),
  COMMITTED_STREAM: flagField(false),
  COMMITTED_STREAM_MAX_AGE: settingField<string | null>(readAge, null),
  COMMITTED_STREAM_MAX_BYTES: settingField<number | null>(readStreamBytes, STREAM_BYTES_MAX),
} satisfies SettingFields;

/**
 * The constraints between variables. Each `fault` returns an error message, or null if its constraint holds.
 * It is called only if `variable` and the variables in `needs` are valid.
 */
const relations: readonly SettingRelation<typeof MASTER_FIELDS>[] = [
  ...NODE_RELATIONS,
  {
    variable: 'SUSPECT_AFTER_MS',
    needs: ['HEARTBEAT_INTERVAL_MS'],
    fault: (of) =>
      suspectAfterMs(of) > 2 * of.HEARTBEAT_INTERVAL_MS
        ? null
        : `must be more than twice HEARTBEAT_INTERVAL_MS (${of.HEARTBEAT_INTERVAL_MS}), not ${suspectAfterMs(of)}: one late heartbeat must not mark a member as Suspected`,
  },
  {
    variable: 'UNHEALTHY_AFTER_MS',
    needs: ['HEARTBEAT_INTERVAL_MS', 'SUSPECT_AFTER_MS'],
    fault: (of) =>
      unhealthyAfterMs(of) > suspectAfterMs(of)
        ? null
        : `must be more than SUSPECT_AFTER_MS (${suspectAfterMs(of)}), not ${unhealthyAfterMs(of)}`,
  },
  {
    variable: 'SECONDARIES',
    needs: ['NODE_ID', 'PROMOTABLE'],
    fault: (of) =>
      of.SECONDARIES.includes(of.NODE_ID) && !of.PROMOTABLE && !listsOnlyItself(of)
        ? `must not name the master itself, ${of.NODE_ID} (NODE_ID)`
        : null,
  },
  {
    variable: 'PROMOTABLE',
    needs: ['QUORUM_APPEND', 'STANDBY'],
    fault: (of) => {
      if (!of.PROMOTABLE) return null;
      if (of.STANDBY) return 'must be false with STANDBY=true: a standby holds no log, and leads or waits';
      return of.QUORUM_APPEND ? null : 'must be false with QUORUM_APPEND=false: two nodes could lead at once';
    },
  },
  {
    variable: 'OPEN_MEMBERSHIP',
    needs: ['SECONDARIES', 'NODE_ID', 'PROMOTABLE', 'LOG_ID', 'LOG_STORE'],
    fault: (of) => {
      const listed = of.PROMOTABLE ? of.SECONDARIES : othersIn(of);
      if (!of.OPEN_MEMBERSHIP || listed.length > 0 || of.LOG_ID !== 'auto') return null;
      const why = 'with neither, a master that lost its store could not know that there is a log already';
      return isInMemory(of.LOG_STORE)
        ? `needs SECONDARIES: ${why}`
        : `needs SECONDARIES or LOG_ID: ${why}. Set LOG_ID=new for the first start, and after it the id that /health shows as log`;
    },
  },
  {
    variable: 'LOG_NAME',
    needs: [],
    fault: (of) => (of.LOG_NAME === 'new' ? 'must not be new: that name is reserved for forcing a new log' : null),
  },
  {
    variable: 'LOG_ID',
    needs: ['LOG_STORE'],
    fault: (of) =>
      isInMemory(of.LOG_STORE) && of.LOG_ID !== 'auto'
        ? `must be auto with LOG_STORE=${of.LOG_STORE}, not ${of.LOG_ID}: an in-memory log gets a new id when all its nodes restart`
        : null,
  },
  {
    variable: 'DEFAULT_W',
    needs: ['SECONDARIES', 'NODE_ID', 'PROMOTABLE', 'OPEN_MEMBERSHIP'],
    fault: (of) => {
      const n = nodeCount(othersIn(of).length);
      // A promotable node may list no other node, because it learns the members from the log.
      if (of.PROMOTABLE && n === 1) return null;
      if (of.OPEN_MEMBERSHIP || typeof of.DEFAULT_W !== 'number' || of.DEFAULT_W <= n) return null;
      return `must be at most ${n}, the master and SECONDARIES, not ${of.DEFAULT_W}`;
    },
  },
  {
    variable: 'MAX_MESSAGE_BYTES',
    needs: ['MAX_BODY_BYTES'],
    fault: (of) =>
      (of.MAX_MESSAGE_BYTES ?? 0) <= of.MAX_BODY_BYTES
        ? null
        : `must be at most MAX_BODY_BYTES (${of.MAX_BODY_BYTES}), not ${of.MAX_MESSAGE_BYTES}`,
  },
];

type Values = SettingValues<typeof MASTER_FIELDS>;

/**
 * Returns SECONDARIES without this node. Promotable nodes may all be given the same list, which then names
 * each node itself.
 */
function othersIn({ SECONDARIES, NODE_ID }: Pick<Values, 'SECONDARIES' | 'NODE_ID'>): readonly string[] {
  return SECONDARIES.filter((node) => node !== NODE_ID);
}

/** Returns whether SECONDARIES asks for a log of one node. An empty value counts as not set, so it cannot. */
function listsOnlyItself({ SECONDARIES, NODE_ID }: Pick<Values, 'SECONDARIES' | 'NODE_ID'>): boolean {
  return SECONDARIES.length === 1 && SECONDARIES[0] === NODE_ID;
}

function suspectAfterMs(of: Pick<Values, 'SUSPECT_AFTER_MS' | 'HEARTBEAT_INTERVAL_MS'>): number {
  return of.SUSPECT_AFTER_MS ?? missedHeartbeatsMs({ heartbeatIntervalMs: of.HEARTBEAT_INTERVAL_MS });
}

function unhealthyAfterMs(of: Values): number {
  return of.UNHEALTHY_AFTER_MS ?? 2 * suspectAfterMs(of);
}

/**
 * Returns the values of all variables, including the defaults that depend on other variables. Throws a
 * `ConfigError` that names every fault.
 */
export function masterValues(environment: Environment = process.env) {
  const values = readSettings(environment, MASTER_FIELDS, relations);
  return {
    ...withNodeDefaults(values),
    SUSPECT_AFTER_MS: suspectAfterMs(values),
    UNHEALTHY_AFTER_MS: unhealthyAfterMs(values),
    MAX_MESSAGE_BYTES: values.MAX_MESSAGE_BYTES ?? Math.min(MEBIBYTE, values.MAX_BODY_BYTES),
  };
}

/** Reads the master's settings. Throws a `ConfigError` that names every fault. */
export function readMasterSettings(environment: Environment = process.env): MasterSettings {
  const values = masterValues(environment);
  return Object.freeze({
    ...nodeSettings(values, { environment, fields: MASTER_FIELDS }),
    secondaries: Object.freeze(othersIn(values)),
    ...(listsOnlyItself(values) && { listsOnlyItself: true }),
    openMembership: values.OPEN_MEMBERSHIP,
    defaultWriteConcern: values.DEFAULT_W,
    quorumAppend: values.QUORUM_APPEND,
    standby: values.STANDBY,
    suspectAfterMs: values.SUSPECT_AFTER_MS,
    unhealthyAfterMs: values.UNHEALTHY_AFTER_MS,
    messageBytesMax: values.MAX_MESSAGE_BYTES,
    inFlightBytesMax: values.MAX_IN_FLIGHT_BYTES,
    historyEntries: values.HISTORY_ENTRIES,
    retention: retentionOf(values),
    queueType: values.QUEUE_TYPE,
    queueBytesMax: values.QUEUE_MAX_BYTES,
    appendQueue: values.APPEND_QUEUE,
    committedStream: values.COMMITTED_STREAM
      ? { maxAge: values.COMMITTED_STREAM_MAX_AGE, maxBytes: values.COMMITTED_STREAM_MAX_BYTES }
      : null,
  });
}

function retentionOf({
  RETENTION_ENTRIES: entries,
  RETENTION_BYTES: bytes,
  RETENTION_AGE: age,
  ID_RETENTION: ids,
}: Pick<Values, 'RETENTION_ENTRIES' | 'RETENTION_BYTES' | 'RETENTION_AGE' | 'ID_RETENTION'>): RetentionBounds | null {
  const bounds = { entries, bytes, ageMs: age === null ? null : (ageOf(age)?.ms ?? null), ids };
  return Object.values(bounds).every((bound) => bound === null) ? null : bounds;
}

function readAge(text: string): { readonly value: string } | { readonly fault: string } {
  const age = ageOf(text);
  return age === null
    ? wrong(text, 'must be a whole number and a unit (s, min, h, d, w, months, y), as in 7d')
    : { value: age.text };
}

/**
 * Parses MAX_MESSAGE_BYTES. Its default depends on MAX_BODY_BYTES (see `masterValues`), so that lowering only
 * MAX_BODY_BYTES does not violate the constraint between the two.
 */
function readMessageBytes(text: string): { readonly value: number } | { readonly fault: string } {
  const value = quantityOf(text, 'bytes');
  return value >= 1 && value <= ENTRY_BYTES_LIMIT
    ? { value }
    : wrong(text, `must be a whole number from 1 to ${ENTRY_BYTES_LIMIT}${UNIT_HINTS.bytes}`);
}

/** Parses COMMITTED_STREAM_MAX_BYTES. A value of 0 becomes null, which means no limit. */
function readStreamBytes(text: string): { readonly value: number | null } | { readonly fault: string } {
  const value = quantityOf(text, 'bytes');
  if (value === 0) return { value: null };
  return value >= MEBIBYTE && value <= Number.MAX_SAFE_INTEGER
    ? { value }
    : wrong(text, `must be 0, for no limit, or a whole number of ${MEBIBYTE} or more${UNIT_HINTS.bytes}`);
}
