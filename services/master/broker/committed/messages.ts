/**
 * Forms the messages of the stream: the body is the entry's JSON, and the headers are `seq`, `epoch`,
 * `log` and `eventId`, the id that the entry has as a server-sent event. With it a reader goes on at
 * `GET /messages` of any node, and the next master after the last message of the stream.
 *
 * `log` is the whole identity, with its branches: epochs are comparable within one branch only.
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
 * The messages for consecutive entries, the first of which has the seq `from`. Empty when the log
 * was truncated meanwhile.
 */
export function streamMessages(
  entries: readonly Uint8Array[],
  from: number,
  reader: Pick<LogReader, 'position' | 'outline'>,
): readonly StreamMessage[] {
  const { commit, log } = reader.position();
  if (log === null) return [];
  const messages: StreamMessage[] = [];
  let run: ReignRun | null = null;
  let rest = '';
  for (const [at, bytes] of entries.entries()) {
    const seq = from + at;
    if (run === null || seq > run.last) {
      run = reignRunAt(reader.outline, seq);
      if (run === null) return [];
      rest = tokenRest({ ...run, commit, log });
    }
    const headers = { seq, epoch: run.epoch, log, eventId: `${seq}${rest}` };
    messages.push(messageOf(bytes, headers));
  }
  return messages;
}

/** Not every id can be a property; it is in the body too. */
function messageOf(bytes: Uint8Array, headers: Options.Publish['headers']): StreamMessage {
  const { id } = entryWithoutHeadersOf(bytes);
  const messageId = isIdProperty(id) ? { messageId: id } : {};
  return {
    body: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength),
    options: { ...messageId, headers, contentType: 'application/json', mandatory: true },
  };
}
