/**
 * Forms the receipt of a unit, for every way of appending. A single entry is returned as it is stored, and
 * a bulk append as a range of seqs. A receipt that is a line of a response also has what the status and
 * the headers would say.
 */

import { CHUNK_BYTES } from '#http/reading/limits/chunks';
import type { LogReader } from '#http/reading/log-reader';
import type { TextResponse } from '#http/text-response';
import { JSON_CONTENT_TYPE } from '#http/text-response';
import type { Outcome, OutcomeOf } from '#master/core/append';
import { entryOf } from '#protocol/record';
import { reignRunAt, tokenAt, tokenText } from '#protocol/resume-token';

type Success = OutcomeOf<'acknowledged' | 'trimmed'>;

export interface ReceiptForm {
  /** Number of entries of a bulk append. Left out: each entry of the outcome has a receipt of its own. */
  readonly count?: number | undefined;
  /** A range names the time and token of its last entry, so that its client need not read it. */
  readonly isStamped?: boolean;
  /** The `rlog-writer` that a grant gives new entries, for a stamped range; null: it removes the header. */
  readonly writer?: string | null | undefined;
  readonly isLine?: boolean;
}

const JSON_TYPE = ['Content-Type', JSON_CONTENT_TYPE];
const LINE_FEED = 0x0a;

export function isSuccess(outcome: Outcome): outcome is Success {
  return outcome.outcome === 'acknowledged' || outcome.outcome === 'trimmed';
}

/** Rejects only if the receipt is an entry, and that cannot be read. */
export async function receiptOf(outcome: Success, form: ReceiptForm, reader: LogReader): Promise<TextResponse<Buffer>> {
  const { first, seq } = outcome;
  const { count, isLine = false } = form;
  const status = outcome.outcome === 'trimmed' || outcome.repeated ? 200 : 201;
  const textOf = (members: object): string =>
    isLine ? `${JSON.stringify(members).slice(0, -1)},"status":${status}}\n` : JSON.stringify(members);
  if (outcome.outcome === 'trimmed') {
    const entries = count === undefined ? { seq, id: outcome.id } : { first, last: seq, count };
    const text = Buffer.from(textOf({ ...entries, trimmed: true, compared: outcome.compared }));
    return { status, headers: JSON_TYPE, text };
  }
  const { w, acks } = outcome;
  if (count === undefined) {
    const text = await storedEntries(outcome, `,${textOf({ w, acks }).slice(1)}`, reader);
    return { status, headers: ['Location', `/messages/${seq}`, ...JSON_TYPE], text };
  }
  const epoch = reignRunAt(reader.outline, seq)?.epoch;
  const versions = outcome.versions && Object.fromEntries(outcome.versions);
  const { ts, token }: Stamp = form.isStamped ? await stampOf(seq, reader) : {};
  const writer = form.isStamped && !outcome.repeated && reader.outline.format !== 2 ? form.writer : undefined;
  const range = { first, last: seq, count, versions, w, acks, ts, token, writer, epoch: isLine ? epoch : undefined };
  const headers = ['Location', `/messages?from=${first}&limit=${count}`, 'Rlog-Position', `${seq}:${epoch}`];
  return { status, headers: headers.concat(JSON_TYPE), text: Buffer.from(textOf(range)) };
}

/**
 * The entries with `ending` in place of each closing brace, so that no message is parsed and encoded again.
 * A record has no line feed, so a brace before one closes an entry; Latin-1 keeps every byte.
 */
async function storedEntries({ first, seq: to }: Success, ending: string, reader: LogReader): Promise<Buffer> {
  let text = '';
  for (let from = first; from <= to; ) {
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

/** Never rejects: the append has succeeded, also if its entry is trimmed or unreadable by now. */
async function stampOf(seq: number, reader: LogReader): Promise<Stamp> {
  const token = tokenAt(seq, reader.position(), reader.outline);
  const entry = await reader
    .read({ from: seq, to: seq, maxBytes: 1 })
    .then(([line]) => line && entryOf(line))
    .catch(() => undefined);
  return token !== null && entry?.epoch === token.epoch ? { ts: entry.ts, token: tokenText(token) } : {};
}
