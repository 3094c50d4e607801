/**
 * Sends a body that consists of fixed texts and of the entries of scans. The entries are read in chunks and
 * are not parsed, so a body can be as long as the log. Whatever a slow client has not taken is dropped, and
 * read again from its scan.
 */
import type { SlicedBody } from '#http/sliced-response';
import { SLICE_BYTES } from '../limits/chunks';
import type { Read } from '../limits/reads';
import { Scratch } from '../limits/scratch';
import type { LogReader } from '../log-reader';
import { type EntryScan, lookupsOf, readChunk, scanAfter } from '../scan';
import { type EntryText, type Remainder, type Sending, sendRemainder, sendText } from './entry-text';

export const LINE_FEED = 0x0a;

/** The bytes that a body has between and after the entries of one scan. */
export interface Framing extends Pick<EntryText, 'escapes'> {
  /** The byte between two entries. */
  readonly separator: number;
  /** The byte after the last entry. */
  readonly close: number;
}

export interface BodyPart {
  /** The text before the entries. */
  readonly open: string;
  /** The entries that have not been sent. Their number is exactly the scan's `limit`. */
  scan: EntryScan;
  /** The scan's first entries, or null if they have to be read. */
  text: EntryText | null;
}

/**
 * The body fails if entries that it needs are truncated or dropped, and that breaks the response. An array
 * that ended early would look complete, and an array that continued would mix two histories.
 */
export class ScansBody implements SlicedBody {
  /** The log's `rewriteCount` before the texts were read, or null if the response has announced no length. */
  private readonly measuredAt: number | null;

  /**
   * @param parts belong to the body, which changes them. The caller must not keep their texts.
   * @param hasLength whether the response announces the size of these texts, which an erasure would change
   */
  constructor(
    private readonly parts: readonly BodyPart[],
    private readonly framing: Framing,
    private readonly sending: Sending,
    hasLength: boolean,
  ) {
    this.measuredAt = hasLength ? sending.read.rewriteCount : null;
  }

  async send(): Promise<void> {
    const { read } = this.sending;
    for (const part of this.parts) {
      if (!(await read.outlet.isPrompt(this.aheadBytes))) this.dropTexts();
      if (part.open !== '') read.outlet.write(part.open);
      while (part.scan.limit > 0) {
        const remainder = await this.sendChunk(part);
        if (remainder !== null) await sendRemainder(remainder, this.sending);
      }
    }
  }

  private get aheadBytes(): number {
    return this.parts.reduce((sum, { text }) => sum + (text?.bytes.length ?? 0), 0);
  }

  private dropTexts(): void {
    for (const part of this.parts) part.text = null;
  }

  /** This is a separate method, because the loop in `send` would keep the chunk in memory while it waits. */
  private async sendChunk(part: BodyPart): Promise<Remainder | null> {
    const { scan } = part;
    const text = part.text ?? (await this.readNext(scan));
    part.text = null;
    const { count, remainder } = await sendText(text, this.sending, {
      aheadBytes: text.bytes.length + this.aheadBytes,
    });
    part.scan = scanAfter(scan, { count, last: text.seqAt(count - 1) });
    if (remainder !== null || part.scan.limit > 0) this.dropTexts();
    return remainder;
  }

  private async readNext(scan: EntryScan): Promise<EntryText> {
    const { reader, read, mayContinue } = this.sending;
    await read.untilTaken();
    const text = await readText(scan, this.framing, { reader, read });
    const seq = scan.order === 'asc' ? scan.from : scan.to;
    if (!mayContinue()) throw new Error(`the log was truncated while the entries from ${seq} on were sent`);
    if (this.measuredAt !== null && this.measuredAt !== reader.rewriteCount)
      throw new Error(`the entries from ${seq} on may have been erased after their length was sent`);
    if (text === null) throw new Error(`entry ${seq} is not visible any more`);
    return text;
  }
}

/** Reads the scan's first chunk. Resolves with null if its entries are gone. Rejects with a `StorageError`. */
export async function readText(
  scan: EntryScan,
  framing: Framing,
  { reader, read }: { readonly reader: LogReader; readonly read: Read },
): Promise<EntryText | null> {
  // A filter may have to scan for its next matches. That scan queues its own steps (../limits/reads.ts), and
  // steps must not be nested. So it runs before the step below.
  const selected = scan.select && (await scan.select(scan)).slice(0, lookupsOf(scan));
  const { allocate, release } = new Scratch();
  const { bytes, seqAt } = await read.step(
    () => readChunk(reader, scan, { maxBytes: read.chunkBytes, separator: LINE_FEED, selected, allocate }),
    (chunk) => chunk.bytes.length,
  );
  const chunk = { seqAt, limit: scan.limit };
  if (bytes.length > SLICE_BYTES) return { ...framed(bytes, framing, chunk), release };
  // One slice is written without a further copy, and may wait for the client.
  const own = Buffer.from(bytes);
  release();
  return own.length === 0 ? null : framed(own, framing, chunk);
}

/**
 * Turns lines of entries into a text, by replacing their line feeds in place.
 * @param scan has the number of all entries of the scan, so that the last one gets the closing byte
 */
export function framed(
  lines: Uint8Array,
  { separator, close, escapes }: Framing,
  scan: Pick<EntryText, 'seqAt'> & { readonly limit: number },
): EntryText {
  const bytes = Buffer.from(lines.buffer, lines.byteOffset, lines.length);
  const starts: number[] = [];
  const ends: number[] = [];
  for (let start = 0; start < bytes.length;) {
    starts.push(start);
    const found = bytes.indexOf(LINE_FEED, start);
    const end = found < 0 ? bytes.length - 1 : found;
    bytes[end] = starts.length === scan.limit ? close : separator;
    start = end + 1;
    ends.push(start);
  }
  return { bytes, starts, ends, trailerBytes: 1, escapes, seqAt: scan.seqAt };
}
