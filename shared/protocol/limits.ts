/** Defines the limits that master and secondaries share, each with the reason for its number. */

/**
 * The largest wire message, in bytes. It is the default `max_message_size` of RabbitMQ 4.x, which closes the
 * channel if a message is larger. A broker may be configured with a lower limit.
 */
export const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * A batch is closed once its records have this many bytes. The size is far below `MESSAGE_BYTES_MAX`, but
 * large enough that the broker does not limit the throughput.
 */
export const BATCH_BYTES_MAX = 1024 * 1024;

/**
 * The most records in one batch. With a few thousand records in a batch, the broker's cost per entry is
 * already too small to measure.
 */
export const BATCH_RECORDS_MAX = 4096;

/** The master stops publishing while this many bytes of batches wait for the broker's confirms. */
export const UNCONFIRMED_BYTES_MAX = 16 * 1024 * 1024;

/**
 * The master stops publishing while this many batches wait for the broker's confirms. The limit is low, so
 * that the records which become durable meanwhile go out as one batch. A batch costs each secondary one
 * message, one sync and one ack. With a limit of 128, nearly every group was a message of its own.
 */
export const UNCONFIRMED_BATCHES_MAX = 4;

/**
 * The largest rise of the epoch that a node accepts from a peer. No log has this many elections. A corrupt
 * epoch near MAX_SAFE_INTEGER would leave no higher epoch to campaign in.
 */
export const EPOCH_JUMP_MAX = 2 ** 32;

/**
 * The most bytes of out-of-order records that a secondary buffers. Records beyond the limit are dropped, and
 * fetched later.
 */
export const REORDER_BYTES_MAX = 16 * 1024 * 1024;

/**
 * The highest size limit that can be configured for an entry's message, in bytes. At worst, JSON writes one
 * byte as six (`\u0000`). Even then, a mebibyte of `MESSAGE_BYTES_MAX` is left for the rest of the batch.
 */
export const ENTRY_BYTES_LIMIT = 2.5 * 1024 * 1024;

/** The most streams and prefixes of one request to erase. Together they always fit into one erase record. */
export const ERASE_STREAMS_MAX = 400;
export const ERASE_PREFIXES_MAX = 32;
/** The most entries in the list of one request to erase. Parsing more would delay the master's appends. */
export const ERASE_LIST_MAX = 100_000;
