/**
 * Streams entries to a client in chunks, as bytes that are not parsed, however long the log is. The
 * next chunk is read when the client has taken the last one, so a slow reader costs two chunks of
 * memory, which reads.ts bounds, and a client that left costs nothing.
 */

import { Readable } from 'node:stream';
import { escapeLineBreaks } from '../line-breaks';
import { JSON_CONTENT_TYPE } from '../text-answer';
import { type Pin, pinHistory } from './history-check';
import { CHUNK_BYTES } from './limits/chunks';
import type { Read } from './limits/reads';
import type { LogReader } from './log-reader';
import { type Chunk, type EntryScan, readChunk } from './scan';

/** A format of an answer with several entries. */
export interface EntryFormat {
  readonly mediaType: string;
  readonly contentType: string;
  readonly open: Buffer;
  /** The byte between two entries. */
  readonly separator: number;
  /** The byte behind the last entry. */
  readonly close: number;
  /** The whole answer when there is no entry. */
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

/** One entry a line (https://github.com/ndjson/ndjson-spec). */
export const JSON_LINES: EntryFormat = {
  mediaType: 'application/x-ndjson',
  contentType: 'application/x-ndjson',
  open: Buffer.alloc(0),
  separator: 0x0a,
  close: 0x0a,
  empty: Buffer.alloc(0),
};

/**
 * Exactly `scan.limit` entries: a buffer when they fit into one chunk, otherwise a stream. The stream
 * fails, which cuts the answer short, when entries of the range are truncated meanwhile: an array
 * that ended early would look complete, and one that continued would mix two histories. The caller
 * checks the first chunk, for which it can still start again. Rejects with a `StorageError`.
 */
export async function entriesBody(
  reader: LogReader,
  scan: EntryScan,
  format: EntryFormat,
  read: Read,
): Promise<Buffer | Readable> {
  if (scan.limit === 0) return format.empty;
  const isIntact = pinHistory(reader, scan.to);
  const { bytes, rest } = await chunkOf(reader, scan, format, read);
  if (bytes.length === 0) return format.empty;
  const first = format.open.length === 0 && Buffer.isBuffer(bytes) ? bytes : Buffer.concat([format.open, bytes]);
  read.hold(first.length);
  if (rest.limit === 0) return first;
  const chunks = chunksAfter(first, { reader, scan: rest, format, read, isIntact });
  return Readable.from(chunks, { objectMode: false, highWaterMark: CHUNK_BYTES });
}

interface Remainder {
  readonly reader: LogReader;
  readonly scan: EntryScan;
  readonly format: EntryFormat;
  readonly read: Read;
  readonly isIntact: Pin;
}

async function* chunksAfter(
  first: Buffer,
  { reader, scan, format, read, isIntact }: Remainder,
): AsyncGenerator<Uint8Array> {
  yield first;
  let before = first.length;
  const { from, to } = scan;
  for (let rest = scan; rest.limit > 0; ) {
    const chunk = await chunkOf(reader, rest, format, read);
    if (!isIntact()) throw new Error(`entry ${to} was truncated while the entries up to it were sent`);
    if (chunk.bytes.length === 0) {
      throw new Error(`entry ${rest.order === 'asc' ? rest.from : rest.to} of ${from}…${to} is not visible any more`);
    }
    rest = chunk.rest;
    read.hold(before + chunk.bytes.length);
    before = chunk.bytes.length;
    yield chunk.bytes;
  }
}

async function chunkOf(reader: LogReader, scan: EntryScan, format: EntryFormat, read: Read): Promise<Chunk> {
  const chunk = await readChunk(reader, scan, { maxBytes: read.chunkBytes, separator: format.separator });
  if (chunk.rest.limit === 0) chunk.bytes[chunk.bytes.length - 1] = format.close;
  if (format !== JSON_LINES) return chunk;
  const { buffer, byteOffset, length } = chunk.bytes;
  return { ...chunk, bytes: escapeLineBreaks(Buffer.from(buffer, byteOffset, length)) };
}
