/**
 * Collects the postings of consecutive entries, and sorts them for a new part. A *posting* is a term with the
 * offset of an entry that has it.
 *
 * Every node indexes every entry, so this costs a share of the append rate. The postings therefore stay in
 * typed arrays. Strings and a `Map` would take several times as long, and burden the old generation.
 */
import { FENCE_TYPE, isBookkeeping } from '#protocol/bookkeeping';
import { scanSpans } from '#protocol/line/scanner';
import { entryOf } from '#protocol/record';
import type { PartWriter } from './part-writer';
import { radixSort } from './radix-sort';
import { BOOKKEEPING, HASH_BYTES, hashOf, headerTerm, KIND, streamTerm, TERM_BYTES_MAX, typeTerm } from './terms';

const LINE_FEED = 0x0a;
/** These limits keep a batch below about 16 MiB of memory. */
const POSTINGS_MAX = 2 ** 18;
const TERMS_BYTES_MAX = 4 * 2 ** 20;
/** The number of postings that are written between two pauses. They take about a millisecond. */
const SLICE_POSTINGS = 16_384;
const FENCE_HASH = typeTerm(FENCE_TYPE).readInt32BE(1);

export class Batch {
  entries = 0;
  /** The total size of the entries. */
  logBytes = 0;
  private count = 0;
  /** The terms of the postings, one after another. */
  private terms = new Uint8Array(4_096);
  /** The place in `terms` at which each posting's term begins, and the end of the last term. */
  private starts = new Uint32Array(256);
  private offsets = new Uint32Array(256);
  private readonly spans: number[] = [];

  get isFull(): boolean {
    return this.count >= POSTINGS_MAX || (this.starts[this.count] as number) >= TERMS_BYTES_MAX;
  }

  /** Adds the next entries. Each is a valid line that ends with a line feed. */
  addLines(lines: Buffer): void {
    for (let start = 0; start < lines.length;) {
      const end = lines.indexOf(LINE_FEED, start);
      this.entries += 1;
      if (!this.addPlain(lines, start)) this.addDecoded(lines.subarray(start, end));
      start = end + 1;
    }
    this.logBytes += lines.length;
  }

  /** Writes the postings in the order of their terms and offsets. It yields wherever the caller may pause. */
  *writeTo(writer: PartWriter): Generator<void> {
    const order = yield* radixSort(this.terms, this.starts, this.count);
    for (let at = 0; at < order.length; at += SLICE_POSTINGS) {
      if (at > 0) yield;
      this.write(order.subarray(at, at + SLICE_POSTINGS), writer);
    }
  }

  private write(postings: Uint32Array, writer: PartWriter): void {
    const { terms, starts, offsets } = this;
    for (const posting of postings) {
      writer.setTerm(terms, starts[posting] as number, starts[posting + 1] as number);
      writer.add(offsets[posting] as number);
    }
  }

  /** Adds an entry from its stored bytes. Returns false, and adds nothing, if the line has to be decoded. */
  private addPlain(lines: Buffer, start: number): boolean {
    const { spans } = this;
    const length = scanSpans(lines, start, spans);
    if (length === 0) return false;
    const streamStart = spans[0] as number;
    const streamEnd = spans[1] as number;
    const typeStart = spans[2] as number;
    const typeEnd = spans[3] as number;
    if (typeEnd > typeStart) {
      const hash = hashOf(lines, typeStart, typeEnd);
      if (hash === FENCE_HASH) return false;
      this.addHash(KIND.type, hash);
    }
    // The name lies between its quotes.
    if (streamEnd > streamStart) this.addName(lines, streamStart + 1, streamEnd - 1);
    for (let at = 4; at < length; at += 2)
      this.addHash(KIND.header, hashOf(lines, spans[at] as number, spans[at + 1] as number));
    return true;
  }

  private addDecoded(line: Uint8Array): void {
    const entry = entryOf(line);
    const { stream, type, headers = {} } = entry;
    if (stream !== undefined) this.addTerm(streamTerm(stream));
    if (type !== undefined) this.addTerm(typeTerm(type));
    for (const [name, value] of Object.entries(headers)) this.addTerm(headerTerm(name, value));
    if (isBookkeeping(entry)) this.addTerm(BOOKKEEPING);
  }

  private addTerm(term: Uint8Array): void {
    const at = this.reserve(term.length);
    this.terms.set(term, at);
  }

  private addName(lines: Uint8Array, start: number, end: number): void {
    const length = Math.min(end - start, TERM_BYTES_MAX - 1);
    const at = this.reserve(1 + length);
    const { terms } = this;
    terms[at] = KIND.stream;
    for (let each = 0; each < length; each += 1) terms[at + 1 + each] = lines[start + each] as number;
  }

  private addHash(kind: number, hash: number): void {
    const at = this.reserve(1 + HASH_BYTES);
    const { terms } = this;
    terms[at] = kind;
    for (let each = 1; each <= HASH_BYTES; each += 1) terms[at + each] = hash >>> (8 * (HASH_BYTES - each));
  }

  /** Adds a posting of the current entry, and returns the place in `terms` at which its term belongs. */
  private reserve(length: number): number {
    const { count } = this;
    const at = this.starts[count] as number;
    if (at + length > this.terms.length) this.terms = copied(this.terms, new Uint8Array(2 * this.terms.length));
    if (count + 1 === this.starts.length) {
      this.starts = copied(this.starts, new Uint32Array(2 * this.starts.length));
      this.offsets = copied(this.offsets, new Uint32Array(this.starts.length));
    }
    this.offsets[count] = this.entries;
    this.starts[count + 1] = at + length;
    this.count = count + 1;
    return at;
  }
}

function copied<Numbers extends Uint8Array | Uint32Array>(from: Numbers, into: Numbers): Numbers {
  into.set(from);
  return into;
}
