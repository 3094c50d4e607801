/**
 * Reads the intact entries that the scan of inspect.ts does not reach, so that `rlog inspect --entries` can
 * print them. These entries lie behind damage in the store's own segments, or in folders that a repair has
 * set aside.
 */
import { crc32 } from 'node:zlib';
import { nullIfMissing } from '#process/system-error';
import type { Identity } from '#protocol/identity';
import { decodeRecord } from '#protocol/record';
import type { StoreLocation } from './disk/format/files';
import { type Frame, FrameKind } from './disk/format/frame';
import { formerLogIn, locationOf, readNote, setAsideAmong } from './disk/set-aside/folder';
import { framesOf } from './disk/set-aside/frames';
import { lossOf } from './disk/set-aside/keeper';
import { loadSegment, segmentsAmong } from './disk/set-aside/parts';
import { type OwnLog, statusOf } from './disk/set-aside/status';
import type { TakeEntries } from './log-walk';
import { unlessDamaged } from './storage-fault';

/** The number of consecutive record indexes that share one `Set` in `handOver`. */
const BLOCK_RECORDS = 2 ** 20;
/** The maximum number of entries in one call of `TakeEntries`. */
const LINES_MAX = 1024;

export interface Unreached {
  /** The log as far as the scan has read it. */
  readonly own: OwnLog;
  /** The identity of the store's log. */
  readonly log: Identity | null;
  /** The seq of the first entry that is not trimmed. */
  readonly first: number;
  /** The scan has stopped at damage, so the store's own segments may hold further entries. */
  readonly isDamaged: boolean;
  readonly takeEntries: TakeEntries | null;
}

/**
 * A folder with segments, and the identity of their log. `framesAt` sets `isUnreadable` after a read error.
 */
type Source = StoreLocation & { readonly log: Identity | null; isUnreadable?: true };

/** A frame with an intact header. */
interface Found extends Pick<Frame, 'index' | 'epoch' | 'seq' | 'kind' | 'running' | 'bytes' | 'isIntact'> {
  readonly log: Identity | null;
}

/**
 * Passes each unreached entry to `takeEntries` once, unless the entry is trimmed. A set-aside folder is read
 * only if it may have committed records that the store still lacks. Resolves with sentences that tell the
 * operator which records are missing.
 */
export async function inspectUnreached(location: StoreLocation, unreached: Unreached): Promise<string[]> {
  const { own, log, isDamaged, takeEntries } = unreached;
  const sources: Source[] = isDamaged ? [{ ...location, log }] : [];
  const losses: string[] = [];
  for (const name of setAsideAmong(await location.fileSystem.list(location.directory))) {
    const folder = locationOf(location, name);
    const note = await readNote(folder);
    // A folder without a note is described from its own files, but only if entries are wanted. A running node
    // may have removed the folder since it was listed.
    const former = note ?? (takeEntries === null ? null : await formerLogIn(folder).catch(nullIfMissing));
    if (former === null || statusOf(former, own) !== 'missing') continue;
    if (note !== null) losses.push(...lossOf(note, folder.directory));
    sources.push({ ...folder, log: former.log });
  }
  if (takeEntries === null) return losses;
  await handOver(sources, unreached, takeEntries);
  const unreadable = sources.filter(({ isUnreadable }) => isUnreadable).map(({ directory }) => directory);
  return [...losses, ...unreadable.map((each) => `${each} has unreadable sectors, so keep it: the error may pass`)];
}

/** Passes the intact entries of all sources to `take`, in log order and without duplicates. */
async function handOver(sources: readonly Source[], unreached: Unreached, take: TakeEntries): Promise<void> {
  // The first pass finds the trim point of each branch. A trim record that was set aside still hides the
  // entries of its own branch.
  const trimPoints = new Map([[unreached.log, unreached.first]]);
  for await (const { log, kind, index, bytes } of inLogOrder(sources)) {
    const control = kind === FrameKind.control ? decodeRecord(index, bytes).control : null;
    if (control?.control === 'trim') trimPoints.set(log, Math.max(trimPoints.get(log) ?? 1, control.first));
  }
  /**
   * The indexes of the records that were passed on. They are split by epoch and block, because the size of a
   * `Set` is limited.
   */
  const passedOn = new Map<string, Set<number>>();
  const lines: Buffer[] = [];
  for await (const { log, kind, index, epoch, seq, bytes } of inLogOrder(sources)) {
    if (kind === FrameKind.control || seq < (trimPoints.get(log) ?? 1)) continue;
    const key = `${epoch}.${Math.floor(index / BLOCK_RECORDS)}`;
    const indexes = passedOn.get(key) ?? new Set();
    // Skip a record that the scan has already read, or that another source has supplied.
    if (unreached.own.outline.epochAt(index) === epoch || indexes.has(index)) continue;
    passedOn.set(key, indexes.add(index));
    if (lines.push(bytes) === LINES_MAX) await take(lines.splice(0));
  }
  if (lines.length > 0) await take(lines);
}

/** Merges the intact records of all sources, ordered by epoch and index. */
async function* inLogOrder(sources: readonly Source[]): AsyncGenerator<Found> {
  const heads: { readonly found: Found; readonly rest: AsyncGenerator<Found> }[] = [];
  const advance = async (rest: AsyncGenerator<Found>): Promise<void> => {
    const next = await rest.next();
    if (next.done !== true) heads.push({ found: next.value, rest });
    heads.sort(({ found: a }, { found: b }) => a.epoch - b.epoch || a.index - b.index);
  };
  for (const source of sources) await advance(framesAt(source));
  let running = 0;
  for (let head = heads.shift(); head !== undefined; head = heads.shift()) {
    const { found } = head;
    // A frame is verified with the running checksum of the frame before it, which may survive only in another
    // source.
    if (found.isIntact || crc32(found.bytes, running) === found.running) yield found;
    running = found.running;
    await advance(head.rest);
  }
}

/** Yields the frames with an intact header in the segments of one folder. */
async function* framesAt(source: Source): AsyncGenerator<Found> {
  const { fileSystem, directory, log } = source;
  let running = 0;
  for (const segment of segmentsAmong((await fileSystem.list(directory).catch(nullIfMissing)) ?? [])) {
    const records: Found[] = [];
    // A strict read fails at an unreadable sector. The second read then gets what is left of the segment.
    const strictlyRead = await unlessDamaged(loadSegment(source, segment, 'strict'));
    if (strictlyRead === null) source.isUnreadable = true;
    const loaded = strictlyRead ?? (await loadSegment(source, segment));
    for (const [frame, isIntact] of framesOf(loaded.bytes, running)) {
      const { index, epoch, seq, kind, bytes } = frame;
      running = frame.running;
      // A frame of index 0 is a stub, which only supplies a running checksum (disk/set-aside/frames.ts).
      if (index > 0) records.push({ log, index, epoch, seq, kind, running, bytes, isIntact });
    }
    // The disk may have written a sector to the wrong place, so intact frames can be out of order.
    yield* records.sort((a, b) => a.index - b.index);
  }
}
