/** Knows what was written, and judges a disk by its bytes. It shares no code with the store. */
import { crc32 } from 'node:zlib';
import type { LogRecord } from '#protocol/record';
import type { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';

export const HEADER = 40;
export const MAGIC = Buffer.from([0xff, 0x52, 0x4c, 0xfe]);
const SECTOR = 4_096;

export interface Copy {
  readonly record: LogRecord;
  readonly path: string;
  readonly end: number;
  readonly hasHeader: boolean;
  readonly hasFrame: boolean;
  /** Its frame is unchanged, and so is the checksum before it. */
  readonly isIntact: boolean;
  /** It ends its segment, and the next segment's header is `intact`, `damaged` or `absent`. */
  readonly nextHeader: string | null;
}

export function segmentsOf(disk: CrashingFileSystem): string[] {
  return disk.paths().filter((path) => /^\/log\/\d+\.log$/.test(path));
}

export const firstIndexOf = (path: string) => Number(/\d+/.exec(path)?.[0]);

/**
 * The records up to `lastIndex` that the segments should have, ascending.
 * @param formAt returns the record or its blank, for the frame with which the bytes begin
 */
export function copiesOn(
  disk: CrashingFileSystem,
  log: readonly LogRecord[],
  lastIndex: number,
  formAt: (record: LogRecord, bytes: Buffer) => LogRecord,
): Copy[] {
  const paths = segmentsOf(disk);
  return paths.flatMap((path, at) => {
    const [bytes, first, next] = [readableOf(disk, path), firstIndexOf(path), paths[at + 1]];
    const last = Math.min(lastIndex, next === undefined ? Infinity : firstIndexOf(next) - 1);
    const ofNext = next === undefined ? 'absent' : hasChecksumAt(readableOf(disk, next), last) ? 'intact' : 'damaged';
    let [end, hasHeader] = [HEADER, isHeader(bytes, 24, first)];
    return log.slice(first - 1, last).map((written) => {
      const record = formAt(written, bytes.subarray(end));
      const [frame, hasChecksum] = [bytes.subarray(end, end + HEADER + record.bytes.length), hasHeader];
      end += HEADER + record.bytes.length;
      hasHeader = isHeader(frame, 8, record.index);
      const hasFrame = hasHeader && frame.subarray(HEADER).equals(record.bytes);
      return {
        record,
        path,
        end,
        hasHeader,
        hasFrame,
        isIntact: hasFrame && hasChecksum,
        nextHeader: record.index === last ? ofNext : null,
      };
    });
  });
}

/** Whether a segment's header tells the checksum at the record before it. An erasure may have detached it. */
function hasChecksumAt(segment: Buffer, index: number): boolean {
  return isHeader(segment, 24, index + 1) && segment.readUInt16LE(30) === 0;
}

function readableOf(disk: CrashingFileSystem, path: string): Buffer {
  const bytes = disk.contentOf(path);
  for (const { start, end } of disk.readErrorsOf(path)) bytes.subarray(start, end).fill('?');
  // After a torn repair, a sector can hold its new bytes and still fail every read.
  for (const start of disk.unreadableSectorsOf(path)) bytes.subarray(start, start + SECTOR).fill('?');
  return bytes;
}

/** Those of the records whose bytes are in a segment or a set-aside folder, readable or not. */
export function survivorsOn(disk: CrashingFileSystem, records: readonly LogRecord[]): LogRecord[] {
  const parts = disk.paths().flatMap((path) => {
    const [, segment, offset = 0] = /^(.*\.log)(?:\.(\d+))?$/.exec(path) ?? [];
    return segment === undefined ? [] : { segment, offset: Number(offset), bytes: disk.contentOf(path) };
  });
  const joined = new Map<string, Buffer>();
  // A stub has the size of a header.
  for (const { segment, offset, bytes } of parts.toSorted((a, b) => a.bytes.length - b.bytes.length)) {
    const before = joined.get(segment) ?? Buffer.alloc(0);
    const whole = Buffer.concat([before], Math.max(before.length, offset + bytes.length));
    whole.set(bytes, offset);
    joined.set(segment, whole);
  }
  const all = Buffer.concat([...joined.values()]);
  return records.filter(({ bytes }) => all.includes(bytes));
}

export function isHeader(bytes: Buffer, indexAt: number, index: number): boolean {
  if (bytes.length < HEADER) return false;
  return crc32(bytes.subarray(0, 36)) === bytes.readUInt32LE(36) && bytes.readUIntLE(indexAt, 6) === index;
}

/** Whether both copies of the base are damaged, or the intact one is of no segment. */
export function isBaseLost(disk: CrashingFileSystem): boolean {
  const starts = segmentsOf(disk).map(firstIndexOf);
  const [base, spare] = ['/log/base.json', '/log/base.spare.json'].map((path) => {
    const content = readableOf(disk, path).toString();
    const [line = ''] = content.split('\n');
    const isIntact = content === `${line}\n${crc32(line).toString(16).padStart(8, '0')}\n`;
    return isIntact ? (JSON.parse(line).outline.lastIndex as number) : null;
  });
  if (base !== null || (starts[0] === 1 && !disk.paths().includes('/log/base.json'))) return false;
  return !starts.includes((spare ?? Number.NaN) + 1);
}

/** What a history has done to a disk beside its records. */
export interface Excuses {
  /** The log may end before this record: a file is lost, its tail was hit, or an operator has abandoned it. */
  from: number;
  /** controls.json is known to have the control records up to here. */
  explainedTo: number;
  isMarkerExact: boolean;
  /** First record of a deleted segment, until the store has noticed. */
  lostFrom: number;
}

/** The first record that the store may set aside; infinite if it has to keep all, and its id. */
export function firstExcused(copies: readonly Copy[], commit: number, excuses: Excuses): number {
  const isExcused = ({ record, isIntact, hasHeader, nextHeader }: Copy) => {
    if (isIntact) return false;
    if (record.index > commit || (record.control !== null && record.index > excuses.explainedTo)) return true;
    // No frame tells what the hole's last seq and checksum are.
    const isEnd = nextHeader !== null || !excuses.isMarkerExact;
    if (hasHeader || !isEnd) return false;
    return (
      excuses.explainedTo < commit || nextHeader === 'damaged' || (nextHeader === 'absent' && !excuses.isMarkerExact)
    );
  };
  const index = Math.min(excuses.from, excuses.lostFrom, copies.find(isExcused)?.record.index ?? Infinity);
  if (index === Infinity) return index;
  const endsUnit = ({ part }: LogRecord) => part === undefined || part[0] === part[1];
  const kept = copies.findLast(({ record, isIntact }) => record.index < index && isIntact && endsUnit(record));
  return (kept?.record.index ?? 0) + 1;
}

/** Whether a damaged record survives in a misplaced sector. The store may then take that for the right one. */
export function hasStrayCopy(disk: CrashingFileSystem, copies: readonly Copy[]): boolean {
  return copies.some(({ record: { bytes }, path, end, hasFrame }) => {
    const content = hasFrame ? Buffer.alloc(0) : disk.contentOf(path);
    return [content.indexOf(bytes), content.lastIndexOf(bytes)].some((at) => at >= 0 && at !== end - bytes.length);
  });
}

/** The runs of consecutive damaged records. */
export function damagedRuns(copies: readonly Copy[]): number[][] {
  const runs: number[][] = [];
  for (const { record } of copies.filter(({ isIntact }) => !isIntact)) {
    if (runs.at(-1)?.at(-1) !== record.index - 1) runs.push([]);
    runs.at(-1)?.push(record.index);
  }
  return runs;
}
