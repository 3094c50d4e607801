/**
 * Defines the names and arguments of a log's RabbitMQ exchanges and queues. All names begin with LOG_NAME, so
 * several logs can share one broker.
 */

/**
 * A node id or a log's name: letters, digits, `-` and `_`. It becomes a part of queue names and
 * paths.
 */
export const NAME_PATTERN = /^[A-Za-z0-9_-]{1,64}$/;

/** The names of one log's exchanges and queues. */
export interface Topology {
  /** Durable fanout exchange: one publish reaches the queue of every member. */
  readonly entriesExchange: string;
  /** Durable queue with the backlog of one member. */
  entriesQueue(node: string): string;
  /**
   * The exclusive queue that is the log's lock. The members also send their messages to it, unless the master
   * has a reply queue of its own, as a promotable master does.
   */
  readonly repliesQueue: string;
  /** Durable fanout exchange for vote requests and announcements. */
  readonly controlExchange: string;
  /**
   * The exclusive queue on which one running node receives control messages. It also keeps a second process
   * from running under the same node id.
   */
  controlQueue(node: string): string;
  /** Durable queue of appends that clients publish. */
  readonly appendsQueue: string;
  /** Durable queue of the published appends that can never be appended. */
  readonly rejectedAppendsQueue: string;
  /** The RabbitMQ stream to which the master publishes the committed entries. */
  readonly committedStream: string;
}

/** Returns the names for the log with this LOG_NAME. */
export function topologyOf(log: string): Topology {
  return {
    entriesExchange: `${log}.entries`,
    entriesQueue: (node) => `${log}.entries.${node}`,
    repliesQueue: `${log}.replies`,
    controlExchange: `${log}.control`,
    controlQueue: (node) => `${log}.control.${node}`,
    appendsQueue: `${log}.appends`,
    rejectedAppendsQueue: `${log}.appends.rejected`,
    committedStream: `${log}.committed`,
  };
}

/**
 * The types that the members' queues and the two queues of appends can have, the default first. The lock and
 * the control queues are exclusive to a connection, which RabbitMQ offers for classic queues only.
 */
export const QUEUE_TYPES = ['classic', 'quorum'] as const;

export type QueueType = (typeof QUEUE_TYPES)[number];

type QueueArguments = Readonly<Record<string, string | number | boolean>>;

/**
 * The additional arguments that each type of queue needs.
 *
 * A classic queue asks for version 2. Version 1, which is the default up to RabbitMQ 3.13, keeps a backlog in
 * memory.
 *
 * A quorum queue gets a huge delivery limit, because every other way to ask for no limit loses messages in
 * some release. Without the argument, 4.3 drops a message after 20 redeliveries. With −1, 3.10 drops it at
 * the first redelivery. Classic queues have no delivery limit.
 */
const ARGUMENTS_OF_TYPE: Readonly<Record<QueueType, QueueArguments>> = {
  classic: { 'x-queue-version': 2 },
  quorum: { 'x-delivery-limit': 2_000_000_000 },
};

/**
 * Returns the arguments of a member's queue, which are the same on RabbitMQ 3.10 and 4.x. `queueMaxBytes`
 * limits the backlog.
 */
export function entriesQueueArguments(type: QueueType, queueMaxBytes: number): QueueArguments {
  return {
    'x-queue-type': type,
    'x-single-active-consumer': true,
    'x-max-length-bytes': queueMaxBytes,
    'x-overflow': 'drop-head',
    ...ARGUMENTS_OF_TYPE[type],
  };
}

/**
 * Returns the arguments of the queue of appends. A classic queue has none, so that a client can declare it
 * too without knowing any arguments, and can publish before the first master has started.
 */
export function appendsQueueArguments(type: QueueType): QueueArguments {
  return type === 'classic' ? {} : { 'x-queue-type': type, ...ARGUMENTS_OF_TYPE[type] };
}

/**
 * The most bytes that the queue of rejected appends keeps. Beyond that, the broker drops the oldest messages.
 */
export const REJECTED_BYTES_MAX = 64 * 1024 * 1024;

export function rejectedAppendsQueueArguments(type: QueueType): QueueArguments {
  return { 'x-queue-type': type, 'x-max-length-bytes': REJECTED_BYTES_MAX, ...ARGUMENTS_OF_TYPE[type] };
}

/** The retention limits of the committed stream. Null means no limit. */
export interface StreamBounds {
  /** The age in RabbitMQ's notation: a number followed by Y, M, D, h, m or s. */
  readonly maxAge: string | null;
  readonly maxBytes: number | null;
}

/** RabbitMQ's default segment size. It applies to a stream without retention limits. */
const SEGMENT_BYTES_MAX = 500_000_000;
/**
 * The segment size with an age limit. It is small enough that a quiet log fills some segments within a day or
 * a week.
 */
const AGED_SEGMENT_BYTES = 16_000_000;
/** A stream's size limit is divided into at least this many segments. */
const SEGMENTS_KEPT_MIN = 8;

/**
 * Returns the arguments of the committed stream. RabbitMQ removes only whole segments, and never the last
 * one, so a stream with a retention limit gets small segments.
 */
export function streamArguments({ maxAge, maxBytes }: StreamBounds): QueueArguments {
  const segmentBytes = Math.min(
    maxAge === null ? SEGMENT_BYTES_MAX : AGED_SEGMENT_BYTES,
    Math.ceil((maxBytes ?? Number.POSITIVE_INFINITY) / SEGMENTS_KEPT_MIN),
  );
  return {
    'x-queue-type': 'stream',
    ...(maxAge === null ? {} : { 'x-max-age': maxAge }),
    ...(maxBytes === null ? {} : { 'x-max-length-bytes': maxBytes }),
    ...(segmentBytes === SEGMENT_BYTES_MAX ? {} : { 'x-stream-max-segment-size-bytes': segmentBytes }),
  };
}
