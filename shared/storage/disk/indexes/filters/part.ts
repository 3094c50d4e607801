/**
 * Defines a *part* of the filter index, which lists the entries of one range of seqs by their terms. A part
 * never changes. It has these bytes, in a file or in memory:
 *
 *     blocks    groups, in the order of their terms. A block ends after about 4 KiB, even inside a group.
 *     table     for each block five numbers: its end, its CRC-32, the postings and the groups up to its end,
 *               and the end of its first term in `terms`
 *     terms     the first term of each block
 *     facts     `PartFacts` as JSON, with the format and the number of blocks
 *     trailer   three numbers: the size of `facts`, the size from `table` to `facts`, and the CRC-32 of those
 *
 * The numbers have 32 bits, little-endian. A *group* lists the entries of one term:
 *
 *     1 byte    the length of the beginning that it shares with the previous term of the block
 *     1 byte    the length of the rest of the term, which follows
 *     varints   the differences between the entries' *offsets*, which count the part's entries from 1
 *     0
 *
 * The trailer vouches for the table, and the table for each block. So a torn, misplaced or rotten sector is
 * detected before it can hide an entry, and a part needs no sync.
 */
import { crc32 } from 'node:zlib';
import { partitionPoint } from '#protocol/partition-point';
import { compareStart } from './terms';

/** Raise this if the bytes or the terms change. Parts of another format are deleted, and built again. */
const FORMAT = 1;
const ROW_BYTES = 20;
const [END, CRC, POSTINGS, GROUPS, TERM_END] = [0, 4, 8, 12, 16];
const TRAILER_BYTES = 12;

export interface PartFacts {
  readonly storeId: string;
  /** The seqs that the part covers, inclusive. */
  readonly first: number;
  readonly last: number;
  /** The record of the entry `last`. A log that has it also has all other entries (Raft: log matching). */
  readonly position: { readonly index: number; readonly epoch: number; readonly reign: string };
  /** The total size of those entries. It still includes any that a rewrite of the part has left out. */
  readonly logBytes: number;
}

/** Reads a range of a part's bytes. The result is shorter if they end early. */
export type ReadBytes = (start: number, end: number) => Promise<Buffer>;

/** Consecutive blocks. `end` is exclusive. */
export interface Blocks {
  readonly start: number;
  readonly end: number;
}

export interface BlockRow {
  readonly end: number;
  readonly crc: number;
  readonly postings: number;
  readonly groups: number;
  readonly firstTerm: Uint8Array;
}

/** A part could not be read, or does not match its checksums. */
export class UnusablePart extends Error {
  constructor(
    readonly part: Part,
    cause: unknown,
  ) {
    super(`the filter index of the entries ${part.facts.first} to ${part.facts.last} is unusable`, { cause });
  }
}

/** Returns the bytes that follow the blocks. */
export function encodeFooter(rows: readonly BlockRow[], facts: PartFacts): Buffer {
  const table = Buffer.alloc(rows.length * ROW_BYTES);
  let termEnd = table.length;
  for (const [at, { end, crc, postings, groups, firstTerm }] of rows.entries()) {
    termEnd += firstTerm.length;
    table.writeUInt32LE(end, at * ROW_BYTES + END);
    table.writeUInt32LE(crc, at * ROW_BYTES + CRC);
    table.writeUInt32LE(postings, at * ROW_BYTES + POSTINGS);
    table.writeUInt32LE(groups, at * ROW_BYTES + GROUPS);
    table.writeUInt32LE(termEnd, at * ROW_BYTES + TERM_END);
  }
  const json = Buffer.from(JSON.stringify({ format: FORMAT, blockCount: rows.length, ...facts }));
  const footer = Buffer.concat([table, ...rows.map(({ firstTerm }) => firstTerm), json, Buffer.alloc(TRAILER_BYTES)]);
  const size = footer.length - TRAILER_BYTES;
  footer.writeUInt32LE(json.length, size);
  footer.writeUInt32LE(size, size + 4);
  footer.writeUInt32LE(crc32(footer.subarray(0, size)), size + 8);
  return footer;
}

export class Part {
  private constructor(
    readonly facts: PartFacts,
    /** The size of the part. */
    readonly bytes: number,
    readonly blockCount: number,
    /** The table and the terms. They are all that a part in a file keeps in memory. */
    private readonly table: Buffer,
    private readonly read: ReadBytes,
  ) {}

  /** Reads the footer. Resolves with null if it is damaged or has another format. Rejects as `read` does. */
  static async load(read: ReadBytes, bytes: number): Promise<Part | null> {
    if (bytes <= TRAILER_BYTES) return null;
    const end = bytes - TRAILER_BYTES;
    const trailer = await read(end, bytes);
    const [factsBytes, size] = [trailer.readUInt32LE(0), trailer.readUInt32LE(4)];
    if (size > end || factsBytes === 0 || factsBytes > size) return null;
    const footer = await read(end - size, end);
    if (crc32(footer) !== trailer.readUInt32LE(8)) return null;
    const json = footer.toString('utf8', size - factsBytes);
    const { format, blockCount, ...facts } = JSON.parse(json) as PartFacts & { format: number; blockCount: number };
    return format === FORMAT ? new Part(facts, bytes, blockCount, footer, read) : null;
  }

  /** The number of entries that the part covers. */
  get entries(): number {
    return this.facts.last - this.facts.first + 1;
  }

  /** Returns the blocks that can hold terms with this beginning. The first and the last may hold others too. */
  blocksOf(beginning: Uint8Array): Blocks {
    const { table, blockCount } = this;
    const compare = (block: number): number => {
      const start = block === 0 ? blockCount * ROW_BYTES : this.before(block, TERM_END);
      return compareStart(table, start, this.before(block + 1, TERM_END), beginning);
    };
    const firstNotBefore = partitionPoint(0, blockCount, (block) => compare(block) < 0);
    const end = partitionPoint(firstNotBefore, blockCount, (block) => compare(block) === 0);
    return { start: Math.max(0, firstNotBefore - 1), end };
  }

  /** Returns the total size of some ranges of blocks. */
  sizeOf(ranges: readonly Blocks[]): { readonly bytes: number; readonly postings: number; readonly groups: number } {
    const sum = (column: number): number =>
      ranges.reduce(
        (total, { start, end }) => total + (end > start ? this.before(end, column) - this.before(start, column) : 0),
        0,
      );
    return { bytes: sum(END), postings: sum(POSTINGS), groups: sum(GROUPS) };
  }

  /** Reads and verifies blocks. Rejects with an `UnusablePart`. */
  async readBlocks({ start, end }: Blocks): Promise<Buffer> {
    if (end <= start) return Buffer.alloc(0);
    const origin = this.before(start, END);
    const bytes = await this.read(origin, this.before(end, END)).catch((cause: unknown) => {
      throw new UnusablePart(this, cause);
    });
    for (let block = start; block < end; block += 1) {
      const own = bytes.subarray(this.before(block, END) - origin, this.before(block + 1, END) - origin);
      if (crc32(own) !== this.before(block + 1, CRC))
        throw new UnusablePart(this, new Error(`block ${block} does not match its checksum`));
    }
    return bytes;
  }

  /** Returns a number from the row of the previous block, or 0 for the first block. */
  private before(block: number, column: number): number {
    return block === 0 ? 0 : this.table.readUInt32LE((block - 1) * ROW_BYTES + column);
  }
}
