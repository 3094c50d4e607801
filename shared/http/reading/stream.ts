/**
 * Builds the body of a finite read, as a JSON array or as NDJSON. The entries are sent in chunks and are not
 * parsed, so a response can be as long as the log.
 *
 * The next chunk is read when the client has taken the previous one. A slow client thus holds one chunk of
 * memory, which limits/held-bytes.ts bounds, and a client that has left holds none.
 */

import { Readable } from 'node:stream';
import { escapeLineBreaks } from '../line-breaks';
import { JSON_CONTENT_TYPE } from '../text-response';
import { type Pin, pinHistory } from './history-check';
import { Charge } from './limits/held-bytes';
import type { Read } from './limits/reads';
import type { LogReader } from './log-reader';
import { type Chunk, type EntryScan, lookupsOf, readChunk } from './scan';

const NOTHING = Buffer.alloc(0);

/** A format of a response with several entries. */
export interface EntryFormat {
  readonly mediaType: string;
  readonly contentType: string;
  /** The bytes before the first entry. */
  readonly open: Buffer;
  /** The byte between two entries. */
  readonly separator: number;
  /** The byte after the last entry. */
  readonly close: number;
  /** The whole response when there is no entry. */
  readonly empty: Buffer;
}

/** A JSON array of entries. */
export const JSON_ARRAY: EntryFormat = {
  mediaType: 'application/json',
  contentType: JSON_CONTENT_TYPE,
  open: Buffer.from('['),
  separator: 0x2c,
  close: 0x5d,
  empty: Buffer.from('[]'),
};

/** One entry per line (https://github.com/ndjson/ndjson-spec). */
export const JSON_LINES: EntryFormat = {
  mediaType: 'application/x-ndjson',
  contentType: 'application/x-ndjson',
  open: Buffer.alloc(0),
  separator: 0x0a,
  close: 0x0a,
  empty: Buffer.alloc(0),
};

/**
 * Returns a body with exactly `scan.limit` entries: a buffer if they fit into one chunk, and otherwise a
 * stream. Returns `format.empty` if the first entries are gone. Rejects with a `StorageError`.
 *
 * The stream fails if entries of the range are truncated or dropped meanwhile, and that aborts the response.
 * An array that ended early would look complete, and an array that continued would mix two histories. For the
 * first chunk, the caller checks the history itself, because it can still start the read again.
 */
export async function entriesBody(
  reader: LogReader,
  scan: EntryScan,
  format: EntryFormat,
  read: Read,
): Promise<Buffer | Readable> {
  if (scan.limit === 0) return format.empty;
  const isIntact = pinHistory(reader, scan.to);
  const parts = { reader, format, read };
  const first = await nextChunk(scan, parts, format.open);
  if (first.bytes.length === 0) return format.empty;
  if (first.rest.limit === 0) return first.bytes;
  const body = streamOf(first.rest, parts, isIntact);
  body.push(first.bytes);
  return body;
}

interface BodyParts {
  readonly reader: LogReader;
  readonly format: EntryFormat;
  readonly read: Read;
}

/** A chunk as it is sent. */
interface BodyChunk extends Chunk {
  readonly bytes: Buffer;
}

/**
 * Streams the chunks of the scan. This is not written as a generator, because a generator would keep its last
 * chunk in memory while it waits for the next one.
 */
function streamOf(scan: EntryScan, parts: BodyParts, isIntact: Pin): Readable {
  const { from, to } = scan;
  let rest = scan;
  const next = async (): Promise<Buffer | null> => {
    if (rest.limit === 0) return null;
    await parts.read.untilTaken();
    const chunk = await nextChunk(rest, parts, NOTHING);
    if (!isIntact()) throw new Error(`entry ${to} was truncated while the entries up to it were sent`);
    if (chunk.bytes.length === 0) {
      throw new Error(`entry ${rest.order === 'asc' ? rest.from : rest.to} of ${from}…${to} is not visible any more`);
    }
    rest = chunk.rest;
    return chunk.bytes;
  };
  return new Readable({
    // The stream asks for a chunk only when it has passed the previous one on, however small that was.
    highWaterMark: 1,
    read() {
      // The stream calls this just before it writes the first chunk, which `next` has to wait for.
      Promise.resolve()
        .then(next)
        .then(
          (bytes) => this.push(bytes),
          (error: Error) => this.destroy(error),
        );
    },
  });
}

/**
 * Reads the scan's first entries, and puts `prefix` before them. The chunk is empty if the entries are gone.
 */
function nextChunk(
  scan: EntryScan,
  parts: BodyParts,
  prefix: Buffer,
  selected?: readonly number[],
): Promise<BodyChunk> {
  const { reader, format, read } = parts;
  // A filter may have to scan for its next matches. That scan queues its own steps (limits/reads.ts), and
  // steps must not be nested. So it runs before the step below.
  if (scan.select !== undefined && selected === undefined)
    return scan.select(scan).then((seqs) => nextChunk(scan, parts, prefix, seqs.slice(0, lookupsOf(scan))));
  const work = async (): Promise<BodyChunk> => {
    const options = { maxBytes: read.chunkBytes, separator: format.separator, selected };
    const { bytes, rest } = await readChunk(reader, scan, options);
    if (bytes.length === 0) return { bytes: NOTHING, rest };
    // `readChunk` puts a separator after every entry. The closing byte replaces the separator after the last
    // one.
    if (rest.limit === 0) bytes[bytes.length - 1] = format.close;
    const entries = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    // JSON strings may contain Unicode line breaks such as U+2028, at which some clients would split a line.
    const text = format === JSON_LINES ? escapeLineBreaks(entries) : entries;
    return { bytes: prefix.length === 0 ? text : Buffer.concat([prefix, text]), rest };
  };
  return read.hold(
    () => read.step(work, ({ bytes }) => bytes.length),
    ({ bytes }) => new Charge(bytes.length),
  );
}
