/**
 * Finds the damaged ranges of a segment, once a scan has met a bad frame.
 *
 * A *frame* is a header and a record. The header has a CRC of its own, and holds the *running CRC* of all
 * records up to this one. A `ScanPosition` lies between two frames: it has the index, the end offset and the
 * running CRC of the frame before it. A `FoundFrame` describes an intact header. It extends `ScanPosition`,
 * so its `offset` is where its frame *ends*, and it can be used as the position after that frame.
 *
 * It is not enough to resume at the next intact frame header. A disk can write a sector to the wrong place,
 * and the headers in such a *misplaced* sector are intact too. So the search collects all *chains* of
 * consecutive frames. It trusts the sequence of chains that ascends in index and offset and accounts for the
 * most bytes. A damaged range is the gap between two of those chains, or between the last chain and a known
 * end.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FRAME_HEADER_BYTES, FrameKind } from '../format/frame';
import type { ScanPosition } from '../format/frame-scan';
import { type FoundFrame, foundIn } from '../format/frame-search';
import { framesIn, runningAcross } from '../format/resync';
import { type OpenFile, readRange } from '../io/file-system';
import type { Between } from './verifier';

/** Consecutive frames that cannot be verified, between two known checksums. */
export interface DamagedRange {
  readonly before: ScanPosition;
  readonly after: ScanPosition;
  /**
   * The first intact frame header after the damage. It belongs to the range's last frame, or to the frame
   * after the range. Null means that the range reaches the end of the searched bytes.
   */
  readonly header: FoundFrame | null;
}

/**
 * The position at which the frames end. `running` is the running CRC there. If it is absent, the index and
 * the offset are only upper bounds. The index is infinite if nothing is known about it.
 */
export type FramesEnd = Omit<ScanPosition, 'running'> & { readonly running?: number | undefined };

interface Chain {
  /**
   * The header of the chain's first frame, whose record is not verified. It is null for the chain that begins
   * at the start of the search.
   */
  readonly header: FoundFrame | null;
  end: ScanPosition;
  /** The best chain that can precede this one, or null for the chain at the start. */
  readonly previous: Chain | null;
  /** The bytes that this chain and its predecessors account for. */
  bytes: number;
}

/**
 * The most chains that a search collects, because choosing among them takes quadratic time. It allows several
 * chains for each hole that a store may have.
 */
const CHAINS_MAX = 4_096;
/** A lower bound for the size of a frame, since every record holds a seq and an epoch. */
const FRAME_BYTES_MIN = FRAME_HEADER_BYTES + 20;
/** The search yields to the event loop after about this many bytes. */
const TURN_BYTES = 1024 * 1024;

/**
 * Returns the damaged ranges between `start` and `end`, in ascending order. A range needs a known running CRC
 * at its end, so damage without one, such as a torn tail, is omitted. Rejects with the system error of the
 * read.
 */
export async function findDamagedRanges(file: OpenFile, start: ScanPosition, end: FramesEnd): Promise<DamagedRange[]> {
  return damagedRangesIn(await readRange(file, start.offset, end.offset - start.offset), start, end);
}

/** Does the work of `findDamagedRanges` on `bytes`, which hold the file from `start` to `end`. */
export async function damagedRangesIn(bytes: Buffer, start: ScanPosition, end: FramesEnd): Promise<DamagedRange[]> {
  const chains = await findChains(bytes, start, end);
  const { running } = end;
  const longest = bestBefore(chains, null) as Chain;
  // The scan derives `end.index` from the name of the next segment file that exists. If a file in between is
  // lost, that index is too high, and the lost file's records would look like damage in this file. So
  // `end.index` is distrusted if the longest chain reaches `end.offset` and no chain has a higher index.
  const endsFile = longest.end.offset === end.offset && chains.every((each) => each.end.index <= longest.end.index);
  const isEndUnknown = !Number.isFinite(end.index) || endsFile;
  // The last chain is chosen in this order: a chain that reaches `end` with the expected CRC, a chain that
  // leaves space for the frames that are missing up to `end`, or the longest chain. In the second case, the
  // missing frames are a damaged range if the CRC at `end` is known.
  const whole = chains.find((each) => each.end.offset === end.offset && each.end.running === running);
  const partial = whole !== undefined || isEndUnknown ? null : bestBefore(chains, end);
  let chain = whole ?? partial ?? longest;
  const ranges: DamagedRange[] = [];
  if (running !== undefined && partial !== null && partial.end.index < end.index)
    ranges.push({ before: partial.end, after: { ...end, running }, header: null });
  for (; chain.previous !== null && chain.header !== null; chain = chain.previous) {
    const before = chain.previous.end;
    const { header } = chain;
    ranges.push({ before, after: endOf(bytes.subarray(before.offset - start.offset), before, header), header });
  }
  return ranges.reverse();
}

/** Returns the intact parts before, between and after the ascending ranges. A part may be empty. */
export function intactParts(start: ScanPosition, ranges: readonly DamagedRange[], end: ScanPosition): Between[] {
  return [start, ...ranges.map(({ after }) => after)].map((from, at) => [from, ranges[at]?.before ?? end]);
}

/** Returns the seq of the last entry before a frame. */
export function seqBefore({ seq, kind }: Pick<FoundFrame, 'seq' | 'kind'>): number {
  return seq - Number(kind !== FrameKind.control);
}

/**
 * Groups the frames into chains. A frame whose record is intact extends the chain that ends directly before
 * it. Any other frame begins a new chain, if its index and offset are possible here and some chain can
 * precede it. Chains that run past `end.index` are omitted, except for the chain at the start.
 */
async function findChains(bytes: Buffer, start: ScanPosition, end: FramesEnd): Promise<Chain[]> {
  // `foundIn` lets only the frame with the index `lastIndex` end exactly at the span's end. If `end.index` is
  // unknown (infinite), no frame has that index, and the file's last frame would be rejected. One extra byte
  // in the span prevents that.
  const span = { position: start, end: end.offset + Number(!Number.isFinite(end.index)), lastIndex: end.index };
  const chains: Chain[] = [{ header: null, end: start, previous: null, bytes: 0 }];
  for (const [frame, isIntact] of framesIn(bytes, start)) {
    // Unlike the offset of a position, this `offset` is where the frame begins.
    const { index, offset, size, running, runningBefore } = frame;
    const crossesTurnBoundary = (offset % TURN_BYTES) + size >= TURN_BYTES;
    if (crossesTurnBoundary) await nextTurn();
    const endsAtFrame = ({ end: at }: Chain) =>
      at.offset === offset && at.index === index - 1 && at.running === runningBefore;
    const chain = isIntact ? chains.findLast(endsAtFrame) : undefined;
    if (chain !== undefined) {
      chain.end = { index, offset: offset + size, running };
      chain.bytes += size;
      continue;
    }
    if (chains.length === CHAINS_MAX) break;
    const header = foundIn(span, frame, offset);
    const previous = header && bestBefore(chains, { index: index - 1, offset });
    if (header && previous) chains.push({ header, end: header, previous, bytes: previous.bytes + FRAME_HEADER_BYTES });
  }
  return chains.filter((chain) => chain.previous === null || chain.end.index <= end.index);
}

/**
 * Returns the chain that accounts for the most bytes, among those that leave space for the frames up to
 * `next`. If `next` is null, all chains qualify.
 */
function bestBefore(chains: readonly Chain[], next: FramesEnd | null): Chain | null {
  let best: Chain | null = null;
  for (const chain of chains) {
    const fits = next === null || hasSpaceForFrames(chain.end, next);
    if (fits && chain.bytes >= (best?.bytes ?? 0)) best = chain;
  }
  return best;
}

/** Returns whether the frames that are missing between two positions could fill the bytes between them. */
function hasSpaceForFrames(from: ScanPosition, to: FramesEnd): boolean {
  const frames = to.index - from.index;
  const bytes = to.offset - from.offset;
  if (frames === 0) return bytes === 0;
  return frames > 0 && bytes >= frames * FRAME_BYTES_MIN;
}

/**
 * Returns the end of the damaged range that begins at `before`. `bytes` hold the file from `before` on, and
 * `header` is the first intact header after the damage.
 *
 * Verifying a record needs the running CRC of the previous frame. That frame is damaged, so the range
 * normally includes the frame of `header` too. But if only one frame is damaged, its CRC may be recoverable.
 * The range is then just that one frame.
 */
function endOf(bytes: Buffer, before: ScanPosition, header: FoundFrame): ScanPosition {
  const damagedFrameCount = header.index - before.index - 1;
  if (damagedFrameCount !== 1) return header;
  const running = runningAcross(bytes.subarray(0, header.offset - before.offset), before.running, header);
  return running === undefined ? header : { index: header.index - 1, offset: header.offset - header.size, running };
}
