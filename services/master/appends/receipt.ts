/**
 * Builds the receipt of a successful append, over HTTP or AMQP. The receipt of a single entry is the stored
 * entry, and the receipt of an atomic bulk append is a range of seqs.
 */

import { CHUNK_BYTES } from '#http/reading/limits/chunks';
import type { LogReader } from '#http/reading/log-reader';
import type { TextResponse } from '#http/text-response';
import { JSON_CONTENT_TYPE } from '#http/text-response';
import type { Outcome, OutcomeOf } from '#master/core/append';
import { entryOf } from '#protocol/record';
import { reignRunAt, tokenAt, tokenText } from '#protocol/resume-token';

/** `trimmed` is the success of a retry: an earlier attempt appended the entries, which were trimmed since. */
type Success = OutcomeOf<'acknowledged' | 'trimmed'>;

export interface ReceiptForm {
  /**
   * The number of entries of an atomic bulk append. If it is absent, each entry of the outcome gets its own
   * receipt.
   */
  readonly count?: number | undefined;
  /**
   * If true, a range includes the timestamp and resume token of its last entry, which saves the client a
   * read.
   */
  readonly isStamped?: boolean;
  /**
   * The `rlog-writer` header that the caller's grant gives new entries, or null if the grant removes that
   * header. Only the receipt of a range reports it, and only with `isStamped`.
   */
  readonly writer?: string | null | undefined;
  /**
   * If true, the receipt is one line of an NDJSON response. A line has no status or headers of its own, so
   * the receipt includes the status, and a range also includes the epoch.
   */
  readonly isLine?: boolean;
}

const JSON_TYPE = ['Content-Type', JSON_CONTENT_TYPE];
const LINE_FEED = 0x0a;

export function isSuccess(outcome: Outcome): outcome is Success {
  return outcome.outcome === 'acknowledged' || outcome.outcome === 'trimmed';
}

/** Builds the receipt for an outcome. Rejects only if the receipt is a stored entry that cannot be read. */
export async function receiptOf(outcome: Success, form: ReceiptForm, reader: LogReader): Promise<TextResponse<Buffer>> {
  const { first, seq } = outcome;
  const { count, isLine = false } = form;
  // `repeated` means that the entries were already in the log when the request arrived, as after a retry.
  const status = outcome.outcome === 'trimmed' || outcome.repeated ? 200 : 201;
  const textOf = (fields: object): string =>
    isLine ? `${JSON.stringify(fields).slice(0, -1)},"status":${status}}\n` : JSON.stringify(fields);
  if (outcome.outcome === 'trimmed') {
    const entries = count === undefined ? { seq, id: outcome.id } : { first, last: seq, count };
    const text = Buffer.from(textOf({ ...entries, trimmed: true, compared: outcome.compared }));
    return { status, headers: JSON_TYPE, text };
  }
  const { w, acks } = outcome;
  if (count === undefined) {
    const afterOpeningBrace = textOf({ w, acks }).slice(1);
    const text = await storedEntries(outcome, `,${afterOpeningBrace}`, reader);
    return { status, headers: ['Location', `/messages/${seq}`, ...JSON_TYPE], text };
  }
  const epoch = reignRunAt(reader.outline, seq)?.epoch;
  const versions = outcome.versions && dictionaryOf(outcome.versions);
  const { ts, token }: Stamp = form.isStamped ? await stampOf(seq, reader) : {};
  // This request set no writer if it repeats an earlier append.
  const writer = form.isStamped && !outcome.repeated ? form.writer : undefined;
  const range = { first, last: seq, count, versions, w, acks, ts, token, writer, epoch: isLine ? epoch : undefined };
  const headers = ['Location', `/messages?from=${first}&limit=${count}`, 'Rlog-Position', `${seq}:${epoch}`];
  return { status, headers: headers.concat(JSON_TYPE), text: Buffer.from(textOf(range)) };
}

/**
 * Reads the stored entries, and replaces the closing brace of each with `ending`. That adds the receipt's
 * fields without parsing and encoding the messages again.
 *
 * A record contains no line feed, so a brace before a line feed always closes an entry. The text is handled
 * as Latin-1, which preserves every byte.
 */
async function storedEntries({ first, seq: to }: Success, ending: string, reader: LogReader): Promise<Buffer> {
  let text = '';
  for (let from = first; from <= to;) {
    const { bytes, count } = await reader.readJoined({ from, to, maxBytes: CHUNK_BYTES, separator: LINE_FEED });
    if (count === 0) throw new Error(`entry ${from} was acknowledged and cannot be read`);
    from += count;
    text += Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  }
  return Buffer.from(text.replaceAll('}\n', ending), 'latin1');
}

interface Stamp {
  readonly ts?: string;
  readonly token?: string;
}

/**
 * Returns the timestamp and resume token of an entry, or neither if the entry was trimmed or cannot be read.
 * It never rejects, because the append has succeeded either way.
 */
async function stampOf(seq: number, reader: LogReader): Promise<Stamp> {
  const token = tokenAt(seq, reader.position(), reader.outline);
  const entry = await reader
    .read({ from: seq, to: seq, maxBytes: 1 })
    .then(([line]) => line && entryOf(line))
    .catch(() => undefined);
  return token !== null && entry?.epoch === token.epoch ? { ts: entry.ts, token: tokenText(token) } : {};
}

/**
 * Returns an object without a prototype, which V8 keeps as a hash table. `Object.fromEntries` would create a
 * hidden class for each stream's name, at a cost of microseconds each.
 */
function dictionaryOf(versions: Iterable<readonly [string, number]>): Record<string, number> {
  const dictionary = Object.create(null) as Record<string, number>;
  for (const [stream, version] of versions) dictionary[stream] = version;
  return dictionary;
}
