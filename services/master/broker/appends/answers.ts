/**
 * Publishes the results of queued appends. A client that named a reply queue gets a reply. A message that can
 * never be appended is copied to the rejected queue, with the reason in its headers.
 *
 * Each publish resolves when the broker has confirmed it, so that the caller can then settle the delivery
 * without losing the result. A reply is dropped if its queue is missing or nacks it, because its client has
 * presumably left. A rejected message is never dropped in this way: its publish fails instead.
 */

import { AmqpError } from '#amqp/error';
import { replyToOf } from '#amqp/wire';
import { PROBLEM_MEDIA_TYPE, type Problem, problemBody } from '#http/problem';
import { committedAt, problemOfOutcome } from '#master/appends/answer';
import { isSuccess, receiptOf } from '#master/appends/receipt';
import type { Outcome } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import { showInvisible } from '#protocol/names';
import { HEADERS_BYTES_MAX } from '#protocol/stream';
import { isFalseUuid, isIdProperty } from '../id-properties';
import type { QueuePublisher } from '../queue-publisher';
import { isShortString } from '../short-string';
import { ENTRY_HEADERS } from './entry-headers';
import { type AppendMessage, appendHeadersOf, isQueueOf } from './message';

/** A rejected copy keeps at most this many of the original's headers. */
const COPIED_HEADERS_MAX = 16;
/** The header values of a rejected copy are cut to this many characters. */
const VALUE_LENGTH_MAX = 1_000;
/** amqplib encodes a message's properties in a buffer of this size. */
const ENCODED_BYTES_MAX = 64 * 1024;
/**
 * The properties of a rejected copy must fit into one frame. This many bytes are reserved for the frame's own
 * fields, the two ids, the type, the content type, and the headers `status` and `problem`.
 */
const RESERVED_BYTES = 1280;
/** The encoded size of a header's name length, type tag and value length. */
const HEADER_OVERHEAD_BYTES = 6;

/** The status and body that the same append would get over HTTP. */
export interface QueueAppendAnswer {
  readonly status: number;
  readonly text: string;
}

/**
 * Sends the reply, if the message names a reply queue. The log's own queues get no reply, because a node
 * would take it for a message from another node. Rejects if the channel ends.
 */
export async function answerTo(
  { properties }: Pick<AppendMessage, 'properties'>,
  { status, text }: QueueAppendAnswer,
  { publisher, logName }: { readonly publisher: QueuePublisher; readonly logName: string },
): Promise<void> {
  const replyTo = replyToOf({ properties });
  if (!isShortString(replyTo) || isQueueOf(logName, replyTo)) return;
  const ids = idsOf({ correlationId: properties.correlationId });
  const contentType = status < 300 ? 'application/json' : PROBLEM_MEDIA_TYPE;
  try {
    await publisher.publish(replyTo, Buffer.from(text), { ...ids, contentType, headers: { ...ids.headers, status } });
  } catch (error) {
    if (!(error instanceof AmqpError) || error.code !== 'nacked') throw error;
  }
}

/**
 * Returns the ids as message properties. A malformed `urn:uuid:` id would make the broker close the
 * connection (id-properties.ts), so such an id becomes a header of the same name.
 */
function idsOf({ messageId, correlationId }: { readonly messageId?: unknown; readonly correlationId: unknown }) {
  const headers = Object.entries({ message_id: messageId, correlation_id: correlationId });
  return {
    ...(isIdProperty(messageId) ? { messageId } : {}),
    ...(isIdProperty(correlationId) ? { correlationId } : {}),
    headers: Object.fromEntries(headers.filter(([, id]) => isFalseUuid(id))),
  };
}

export function problemAnswer(problem: Problem): QueueAppendAnswer {
  return { status: problem.kind.status, text: problemBody(problem) };
}

/**
 * Shortens a header's value for the rejected copy. `rlog-headers` stays whole if its size is valid, so that
 * the message can be published again.
 */
function shortenedValue(name: string, text: string): string {
  const staysWhole = name === ENTRY_HEADERS.headers && Buffer.byteLength(text) <= HEADERS_BYTES_MAX;
  return staysWhole ? text : text.slice(0, VALUE_LENGTH_MAX);
}

/** Copies the headers of the append that fit into `bytesMax` bytes. */
function copiedHeaders(headers: unknown, bytesMax: number): Readonly<Record<string, string>> {
  const appendHeaders = Object.entries(appendHeadersOf(headers)).filter(([name]) => isShortString(name));
  const copied: Record<string, string> = {};
  let left = bytesMax;
  for (const [name, value] of appendHeaders.slice(0, COPIED_HEADERS_MAX)) {
    const text = shortenedValue(name, String(value));
    const bytes = HEADER_OVERHEAD_BYTES + Buffer.byteLength(name + text);
    if (bytes > left) continue;
    copied[name] = text;
    left -= bytes;
  }
  return copied;
}

/**
 * Publishes a copy of the message to the rejected queue; the caller settles the original. Rejects with an
 * `AmqpError` if the broker does not accept the copy.
 */
export function moveTo(
  rejectedQueue: string,
  { properties, content }: AppendMessage,
  { problem, publisher }: { readonly problem: Problem; readonly publisher: QueuePublisher },
): Promise<void> {
  const { messageId, correlationId, type, contentType, userId } = properties;
  // The user id becomes a header, because the broker would check the property against this node's login.
  const user = isShortString(userId) ? { user_id: userId } : {};
  const reason = {
    status: problem.kind.status,
    problem: problem.kind.name,
    detail: showInvisible(problem.detail).slice(0, VALUE_LENGTH_MAX),
  };
  const takenBytes = RESERVED_BYTES + Buffer.byteLength(reason.detail + JSON.stringify(user));
  const room = Math.min(publisher.frameBytesMax, ENCODED_BYTES_MAX) - takenBytes;
  const ids = idsOf({ messageId, correlationId });
  const copyProperties = {
    ...ids,
    ...(isShortString(type) ? { type } : {}),
    ...(isShortString(contentType) ? { contentType } : {}),
    headers: { ...copiedHeaders(properties.headers, room), ...ids.headers, ...user, ...reason },
    persistent: true,
    mandatory: true,
  };
  return publisher.publish(rejectedQueue, content, copyProperties);
}

export async function answerOf(
  outcome: Outcome,
  master: Pick<MasterPort, 'reader' | 'replication'>,
): Promise<QueueAppendAnswer> {
  if (!isSuccess(outcome)) return problemAnswer(problemOfOutcome(outcome, committedAt(master)));
  const { status, text } = await receiptOf(outcome, {}, master.reader);
  return { status, text: text.toString() };
}
