/**
 * Finds the damaged ranges of a segment. An intact header proves nothing, because a misplaced sector has
 * intact ones too. So all *chains* of consecutive frames are collected, and those count that together explain
 * the most bytes in ascending order. A damaged range is what lies between two of those chains.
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
  /** The first intact header: that of its last frame, or of the next one. Null: it reaches the end. */
  readonly header: FoundFrame | null;
}

/** Where the frames end. Without `running`, index and offset are only upper bounds. */
export type FramesEnd = Omit<ScanPosition, 'running'> & { readonly running?: number | undefined };

interface Chain {
  /** Of its first frame, whose record is not verified. Null: it begins at the start. */
  readonly header: FoundFrame | null;
  end: ScanPosition;
  readonly previous: Chain | null;
  /** Of this chain and the previous ones. */
  bytes: number;
}

/** Several for each hole that a store may have. Choosing among them takes quadratic time. */
const CHAINS_MAX = 4_096;
/** Every record has a seq and an epoch. */
const FRAME_BYTES_MIN = FRAME_HEADER_BYTES + 20;
/** Verified in one turn of the event loop. */
const TURN_BYTES = 1024 * 1024;

/** Ascending. Damage that no checksum follows is left out. Rejects with the system error. */
export async function findDamagedRanges(file: OpenFile, start: ScanPosition, end: FramesEnd): Promise<DamagedRange[]> {
  return damagedRangesIn(await readRange(file, start.offset, end.offset - start.offset), start, end);
}

/** Finds the damaged ranges, in ascending order, in `bytes`, which hold the file from `start` to `end`. */
export async function damagedRangesIn(bytes: Buffer, start: ScanPosition, end: FramesEnd): Promise<DamagedRange[]> {
  const chains = await findChains(bytes, start, end);
  const { running } = end;
  const longest = bestBefore(chains, null) as Chain;
  // Where the next segment is lost, the file ends with an earlier record than expected.
  const endsFile = longest.end.offset === end.offset && chains.every((each) => each.end.index <= longest.end.index);
  const isOpen = !Number.isFinite(end.index) || endsFile;
  const whole = chains.find((each) => each.end.offset === end.offset && each.end.running === running);
  const partial = whole !== undefined || isOpen ? null : bestBefore(chains, end);
  let chain = whole ?? partial ?? longest;
  const ranges: DamagedRange[] = [];
  if (running !== undefined && partial !== null && partial.end.index < end.index)
    ranges.push({ before: partial.end, after: { ...end, running }, header: null });
  for (; chain.previous !== null && chain.header !== null; chain = chain.previous) {
    const [before, header] = [chain.previous.end, chain.header];
    ranges.push({ before, after: endOf(bytes.subarray(before.offset - start.offset), before, header), header });
  }
  return ranges.reverse();
}

/** Returns the parts before, between and behind the ascending ranges. A part may be empty. */
export function intactParts(start: ScanPosition, ranges: readonly DamagedRange[], end: ScanPosition): Between[] {
  return [start, ...ranges.map(({ after }) => after)].map((from, at) => [from, ranges[at]?.before ?? end]);
}

/** Seq of the last entry before a frame. */
export function seqBefore({ seq, kind }: Pick<FoundFrame, 'seq' | 'kind'>): number {
  return seq - Number(kind !== FrameKind.control);
}

async function findChains(bytes: Buffer, start: ScanPosition, end: FramesEnd): Promise<Chain[]> {
  const span = { position: start, end: end.offset + Number(!Number.isFinite(end.index)), lastIndex: end.index };
  const chains: Chain[] = [{ header: null, end: start, previous: null, bytes: 0 }];
  for (const [frame, isIntact] of framesIn(bytes, start)) {
    const { index, offset, size, running, runningBefore } = frame;
    if ((offset % TURN_BYTES) + size >= TURN_BYTES) await nextTurn();
    const isBefore = ({ end: at }: Chain) =>
      at.offset === offset && at.index === index - 1 && at.running === runningBefore;
    const chain = isIntact ? chains.findLast(isBefore) : undefined;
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

/** The longest of the chains that leave space for the frames up to `next`. */
function bestBefore(chains: readonly Chain[], next: FramesEnd | null): Chain | null {
  let best: Chain | null = null;
  for (const chain of chains) {
    const frames = (next ?? chain.end).index - chain.end.index;
    const bytes = (next ?? chain.end).offset - chain.end.offset;
    const fits = frames === 0 ? bytes === 0 : frames > 0 && bytes >= frames * FRAME_BYTES_MIN;
    if (fits && chain.bytes >= (best?.bytes ?? 0)) best = chain;
  }
  return best;
}

/** The range takes the frame of `header` too, unless that can be verified. `bytes` begin at `before`. */
function endOf(bytes: Buffer, before: ScanPosition, header: FoundFrame): ScanPosition {
  if (header.index !== before.index + 2) return header;
  const running = runningAcross(bytes.subarray(0, header.offset - before.offset), before.running, header);
  return running === undefined ? header : { index: header.index - 1, offset: header.offset - header.size, running };
}
