/**
 * Knows which entries the erase records of a history select, what they become, and what was computed from
 * them. It restates those rules, so that the store's code does not judge itself.
 */
import { crc32 } from 'node:zlib';
import type { EraseControl, LogRecord } from '#protocol/record';
import type { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { HEADER, isHeader, MAGIC, segmentsOf } from './oracle';

/** These letters stand for digits. They have even parity, so no flipped bit turns one secret into another. */
const DIGITS = 'ABDGHKMNPS';

/** Returns the text that only the message of this entry has. */
export function secretOf(seq: number): string {
  return `<secret ${String(seq).replace(/\d/g, (digit) => DIGITS.charAt(Number(digit)))}>`;
}

export interface Selected {
  readonly original: LogRecord;
  readonly blank: LogRecord;
  /** The index of the first erase record that selects the entry. */
  readonly by: number;
}

/** Bytes from which an erased message can be read or guessed. */
export interface Trace {
  readonly what: string;
  readonly path: string;
  readonly bytes: Buffer;
}

export class Erasures {
  /** The selected entries, by index. */
  readonly selected = new Map<number, Selected>();
  /** The index of the newest erase record, or 0. */
  newest = 0;

  constructor(private readonly log: readonly LogRecord[]) {}

  /** Notes the erase record with which the log ends. */
  add({ upTo, streams = [], prefixes = [], seqs = [] }: EraseControl): void {
    this.newest = this.log.length;
    for (const original of this.log) {
      const { index, seq, stream } = original;
      if (stream === undefined || seq > upTo || this.selected.has(index)) continue;
      const isNamed = streams.includes(stream) || prefixes.some((prefix) => stream.startsWith(prefix));
      if (isNamed || seqs.some(([from, to]) => from <= seq && seq <= to))
        this.selected.set(index, { original, blank: blankOf(original), by: this.newest });
    }
  }

  /** Returns the forms that an intact copy of the record may have. */
  formsOf(record: LogRecord): readonly LogRecord[] {
    const selected = this.selected.get(record.index);
    return selected === undefined ? [record] : [selected.original, selected.blank];
  }

  /** Returns the record as a node has it that has applied the erase records up to `appliedIndex`. */
  after(appliedIndex: number, record: LogRecord): LogRecord {
    const selected = this.selected.get(record.index);
    return selected !== undefined && selected.by <= appliedIndex ? selected.blank : record;
  }

  /** Finds what any file still has of the entries that the erase records up to `finishedIndex` select. */
  *tracesOn(disk: CrashingFileSystem, finishedIndex: number): Generator<Trace> {
    const erased = [...this.selected.values()].filter(({ by }) => by <= finishedIndex).map(({ original }) => original);
    const checksums = this.checksumsOver(new Set(erased));
    const needles = erased.flatMap((record) => [
      { what: `the text of entry ${record.seq}`, bytes: Buffer.from(secretOf(record.seq)) },
      { what: `the hash of entry ${record.seq}`, bytes: hashOf(record) },
    ]);
    const segments = segmentsOf(disk);
    for (const path of disk.paths()) {
      const content = disk.contentOf(path);
      for (const needle of needles) if (content.includes(needle.bytes)) yield { ...needle, path };
      for (const [checksum, bytes] of checksumsIn(content, path, segments.includes(path)))
        if (checksums.has(checksum)) yield { what: `the checksum at record ${checksums.get(checksum)}`, path, bytes };
    }
  }

  /**
   * Returns the running checksums of the original log that depend on any of these entries, with their
   * indexes.
   */
  private checksumsOver(erased: ReadonlySet<LogRecord>): Map<number, number> {
    const checksums = new Map<number, number>();
    let running = 0;
    let isDependent = false;
    for (const record of this.log) {
      const restarts = record.control?.control === 'erase';
      running = crc32(record.bytes, restarts ? 0 : running);
      isDependent = !restarts && (isDependent || erased.has(record));
      if (isDependent) checksums.set(running, record.index);
    }
    return checksums;
  }
}

/** Remembers whether a node's disk has each selected entry as the original or as the blank. */
export class Forms {
  private readonly seen = new Map<number, LogRecord>();

  constructor(private readonly erasures: Erasures) {}

  /**
   * Returns the form of the frame with which `bytes` begin. A damaged frame has the form that was last seen.
   */
  readonly formAt = (record: LogRecord, bytes: Buffer): LogRecord => {
    const forms = this.erasures.formsOf(record);
    if (forms.length === 1) return record;
    const isThere = (form: LogRecord): boolean => bytes.subarray(HEADER, HEADER + form.bytes.length).equals(form.bytes);
    const form = isHeader(bytes, 8, record.index) ? forms.find(isThere) : undefined;
    if (form !== undefined) this.note(form);
    return this.seen.get(record.index) ?? record;
  };

  note(form: LogRecord): void {
    this.seen.set(form.index, form);
  }
}

function blankOf(record: LogRecord): LogRecord {
  const { message: _, headers: __, ...kept } = JSON.parse(Buffer.from(record.bytes).toString());
  const blank = { ...kept, headers: { 'rlog-erased': 'true' }, message: '' };
  return { ...record, bytes: Buffer.from(JSON.stringify(blank)) };
}

/** Returns the value of the entry's posting in the id index. */
function hashOf({ bytes, stream }: LogRecord): Buffer {
  const text = JSON.stringify(JSON.parse(Buffer.from(bytes).toString()).message);
  const hash = Buffer.alloc(6);
  hash.writeUInt16BE(text.length);
  hash.writeUInt32BE(crc32(text, crc32(`"stream":"${stream}"`)), 2);
  return hash;
}

/**
 * Yields the numbers of a file that may be checksums, with their bytes. Four bytes at any offset of a long
 * file would match by chance.
 */
function* checksumsIn(content: Buffer, path: string, isSegment: boolean): Generator<[number, Buffer]> {
  const numberAt = (at: number): [number, Buffer] => [content.readUInt32LE(at), content.subarray(at, at + 4)];
  if (isSegment)
    for (let at = 0; at >= 0 && at + HEADER <= content.length; at = content.indexOf(MAGIC, at + 1))
      yield numberAt(at + 32);
  else if (path.endsWith('/synced')) for (let at = 0; at + 4 <= content.length; at += 1) yield numberAt(at);
  else
    for (const [digits] of content.toString('latin1').matchAll(/\d{7,10}/g))
      yield [Number(digits), Buffer.from(digits)];
}
