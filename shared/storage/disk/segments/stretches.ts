/**
 * Finds the damaged stretches of a segment. An intact header proves nothing, because a misplaced sector has
 * intact ones too. So all *chains* of consecutive frames are collected, and those count that together explain
 * the most bytes in ascending order. A stretch is what lies between two of them.
 */
import { type OpenFile, readRange } from '../file-system';
import { crcOf } from './crc';
import { FRAME_HEADER_BYTES, FrameKind, RUNNING_AT } from './frame';
import { type ScanPlace, scanFile } from './frame-scan';
import { type FoundFrame, framesFrom } from './frame-search';

/** Consecutive frames that cannot be verified, between two known checksums. */
export interface Stretch {
  readonly before: ScanPlace;
  readonly after: ScanPlace;
  /** The first intact header: that of its last frame, or of the next one. Null: it reaches the end. */
  readonly header: FoundFrame | null;
}

/** Where the frames end. Without `running`, index and offset are only upper bounds. */
export type FramesEnd = Omit<ScanPlace, 'running'> & { readonly running?: number | undefined };

interface Chain {
  /** Of its first frame, whose record is not verified. Null: it begins at the start. */
  readonly header: FoundFrame | null;
  readonly end: ScanPlace;
  readonly previous: Chain | null;
  /** Of this chain and the previous ones. */
  readonly bytes: number;
}

/** Several for each hole that a store may have. Choosing among them takes quadratic time. */
const CHAINS_MAX = 4_096;
/** Every record has a seq and an epoch. */
const FRAME_BYTES_MIN = FRAME_HEADER_BYTES + 20;
/** Small, because each damaged frame starts a scan. */
const CHUNK_BYTES = 64 * 1024;

/** Ascending. Damage that no checksum follows is left out. Rejects with the system error. */
export async function findStretches(file: OpenFile, start: ScanPlace, end: FramesEnd): Promise<Stretch[]> {
  const chains = await findChains(file, start, end);
  const { running } = end;
  const longest = bestBefore(chains, null) as Chain;
  // Where the next segment is lost, the file ends with an earlier record than expected.
  const endsFile = longest.end.offset === end.offset && chains.every((each) => each.end.index <= longest.end.index);
  const isOpen = !Number.isFinite(end.index) || endsFile;
  const whole = chains.find((each) => each.end.offset === end.offset && each.end.running === running);
  const cut = whole !== undefined || isOpen ? null : bestBefore(chains, end);
  let chain = whole ?? cut ?? longest;
  const stretches: Stretch[] = [];
  if (running !== undefined && cut !== null && cut.end.index < end.index)
    stretches.push({ before: cut.end, after: { ...end, running }, header: null });
  for (; chain.previous !== null && chain.header !== null; chain = chain.previous) {
    const [before, header] = [chain.previous.end, chain.header];
    stretches.push({ before, after: await endOf(file, before, header), header });
  }
  return stretches.reverse();
}

/** Seq of the last entry before a frame. */
export function seqBefore({ seq, kind }: Pick<FoundFrame, 'seq' | 'kind'>): number {
  return seq - Number(kind !== FrameKind.control);
}

async function findChains(file: OpenFile, start: ScanPlace, { offset: size, index }: FramesEnd): Promise<Chain[]> {
  const scan = (from: ScanPlace): Promise<ScanPlace> => scanFile(file, from, size, () => true, undefined, CHUNK_BYTES);
  const span = { place: start, end: size + Number(!Number.isFinite(index)), lastIndex: index };
  const first: Chain = { header: null, end: await scan(start), previous: null, bytes: 0 };
  const chains = [first];
  for (let from = first.end.offset; chains.length < CHAINS_MAX; ) {
    const [header] = await framesFrom(file, span, from, size);
    if (header === undefined) break;
    const [offset, end] = [header.offset - header.size, await scan(header)];
    const previous = bestBefore(chains, { index: header.index - 1, offset });
    if (previous !== null && end.index <= index)
      chains.push({ header, end, previous, bytes: previous.bytes + FRAME_HEADER_BYTES + end.offset - header.offset });
    // The length in a misplaced header may reach over intact frames.
    from = end.index > header.index ? end.offset : offset + 1;
  }
  return chains;
}

/** The longest of the chains that leave room for the frames up to `next`. */
function bestBefore(chains: readonly Chain[], next: FramesEnd | null): Chain | null {
  let best: Chain | null = null;
  for (const chain of chains) {
    const [frames, bytes] = next === null ? [0, 0] : [next.index - chain.end.index, next.offset - chain.end.offset];
    const fits = frames === 0 ? bytes === 0 : frames > 0 && bytes >= frames * FRAME_BYTES_MIN;
    if (fits && chain.bytes >= (best?.bytes ?? 0)) best = chain;
  }
  return best;
}

/** A record is verified with the checksum before it. One damaged frame may still tell that, by its header or its record. */
async function endOf(file: OpenFile, before: ScanPlace, header: FoundFrame): Promise<ScanPlace> {
  if (header.index !== before.index + 2) return header;
  const bytes = await readRange(file, before.offset, header.offset - before.offset);
  const at = bytes.length - header.size;
  const running = [bytes.readUInt32LE(RUNNING_AT), crcOf(bytes, FRAME_HEADER_BYTES, at, before.running)].find(
    (each) => crcOf(bytes, at + FRAME_HEADER_BYTES, bytes.length, each) === header.running,
  );
  return running === undefined ? header : { index: header.index - 1, offset: before.offset + at, running };
}
