/** Builds the body of a finite read, as a JSON array or as NDJSON. */

import { escapeLineBreaks } from '../line-breaks';
import type { SlicedBody } from '../sliced-response';
import { JSON_CONTENT_TYPE } from '../text-response';
import { pinHistory } from './history-check';
import type { Chunk, EntryScan } from './scan';
import { asOneSlice, type Sending } from './sending/entry-text';
import { type Framing, framed, readText, ScansBody } from './sending/scans-body';

/** A format of a response with several entries. */
export interface EntryFormat extends Framing {
  readonly mediaType: string;
  readonly contentType: string;
  /** The text before the first entry. */
  readonly open: string;
  /** The whole response when there is no entry. */
  readonly empty: Buffer;
}

/** A JSON array of entries. */
export const JSON_ARRAY: EntryFormat = {
  mediaType: 'application/json',
  contentType: JSON_CONTENT_TYPE,
  open: '[',
  separator: 0x2c,
  close: 0x5d,
  escapes: false,
  empty: Buffer.from('[]'),
};

/** One entry per line (https://github.com/ndjson/ndjson-spec). */
export const JSON_LINES: EntryFormat = {
  mediaType: 'application/x-ndjson',
  contentType: 'application/x-ndjson',
  open: '',
  separator: 0x0a,
  close: 0x0a,
  // JSON strings may contain Unicode line breaks such as U+2028, at which some clients would split a line.
  escapes: true,
  empty: Buffer.alloc(0),
};

/** A body that needs more than one slice. */
export interface LongBody {
  readonly slices: SlicedBody;
  /** The size in bytes, or null if the entries have not all been read. */
  readonly length: number | null;
}

/**
 * Returns a body with exactly `scan.limit` entries, which is a buffer if they fit into one slice. Returns
 * `format.empty` if the first entries are gone. Rejects with a `StorageError`.
 *
 * For the first chunk, the caller checks the history itself, because it can still start the read again.
 * @param lines the scan's entries, each with a line feed, if the caller has read them
 */
export async function entriesBody(
  scan: EntryScan,
  format: EntryFormat,
  { reader, read }: Pick<Sending, 'reader' | 'read'>,
  lines?: Chunk,
): Promise<Buffer | LongBody> {
  if (scan.limit === 0) return format.empty;
  const { open, escapes } = format;
  const sending = { reader, read, mayContinue: pinHistory(reader, scan.to) };
  await read.untilTaken();
  const text =
    lines === undefined
      ? await readText(scan, format, sending)
      : framed(lines.bytes, format, { seqAt: lines.seqAt, limit: scan.limit });
  if (text === null) return format.empty;
  const isWhole = text.ends.length === scan.limit;
  const slice = isWhole ? asOneSlice(text) : null;
  if (slice !== null) return open === '' ? slice : Buffer.concat([Buffer.from(open), slice]);
  const length = isWhole ? open.length + (escapes ? escapeLineBreaks(text.bytes) : text.bytes).length : null;
  return { slices: new ScansBody([{ open, scan, text }], format, sending, isWhole), length };
}
