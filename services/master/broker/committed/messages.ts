/**
 * Builds the messages of the committed stream. The body is the entry's JSON, and there are four headers:
 *
 * - `seq` and `epoch` repeat those fields of the entry.
 * - `log` is the log's whole identity, including its branches, because epochs are comparable only within a
 *   branch.
 * - `eventId` is the entry's resume token, which is also its id as a server-sent event. With it, a reader can
 *   continue at `GET /messages` of any node, and the next master can continue the stream (resume.ts).
 */
import type { Options } from 'amqplib/callback_api';
import type { LogReader } from '#http/reading/log-reader';
import { entryWithoutHeadersOf } from '#protocol/record';
import { type ReignRun, reignRunAt, tokenRest } from '#protocol/resume-token';
import { isIdProperty } from '../id-properties';

/** One message, ready to be published. */
export interface StreamMessage {
  readonly body: Buffer;
  readonly options: Options.Publish;
}

/**
 * Returns the messages for consecutive entries, the first of which has the seq `from`. Returns no messages if
 * the log has been truncated since the entries were read.
 */
export function streamMessages(
  entries: readonly Uint8Array[],
  from: number,
  reader: Pick<LogReader, 'position' | 'outline'>,
): readonly StreamMessage[] {
  const { commit, log } = reader.position();
  if (log === null) return [];
  const messages: StreamMessage[] = [];
  let reignRun: ReignRun | null = null;
  let tokenSuffix = '';
  for (const [at, bytes] of entries.entries()) {
    const seq = from + at;
    if (reignRun === null || seq > reignRun.last) {
      reignRun = reignRunAt(reader.outline, seq);
      if (reignRun === null) return [];
      tokenSuffix = tokenRest({ ...reignRun, commit, log });
    }
    const headers = { seq, epoch: reignRun.epoch, log, eventId: `${seq}${tokenSuffix}` };
    messages.push(messageOf(bytes, headers));
  }
  return messages;
}

/** Builds an entry's message. An id that cannot be a `message_id` appears only in the body. */
function messageOf(bytes: Uint8Array, headers: Options.Publish['headers']): StreamMessage {
  const { id } = entryWithoutHeadersOf(bytes);
  const messageId = isIdProperty(id) ? { messageId: id } : {};
  return {
    body: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength),
    options: { ...messageId, headers, contentType: 'application/json', mandatory: true },
  };
}
