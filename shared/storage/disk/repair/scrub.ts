/**
 * Reads everything that a store needs and verifies it, so that damage is repaired before the other copies
 * are damaged too. What memory still knows is written again, and damaged records become holes.
 */
import { join } from 'node:path';
import type { OutlineView } from '#protocol/log/outline';
import { storageFault } from '#storage/storage-fault';
import { baseAt, isBaseIntact, keepSpare, writeBase } from '../base';
import type { CheckpointKeeper } from '../checkpoint';
import { readRange } from '../file-system';
import { BASE, type StoreFiles, type StorePlace } from '../files';
import type { PlaceIndex } from '../ids/place-index';
import { BLOCK_BYTES, type Run } from '../ids/run';
import type { StoreIndexes } from '../indexes';
import type { OpenSegments } from '../segments/open-segments';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, type Segment } from '../segments/segment';
import type { SegmentedLog } from '../segments/segmented-log';
import type { Pace } from '../segments/verifier';
import type { Holes } from './holes';
import type { RepairReport } from './patch';

const CHUNK_BLOCKS = 64;

interface ScrubParts {
  readonly place: StorePlace;
  readonly files: StoreFiles;
  readonly outline: OutlineView;
  readonly log: SegmentedLog;
  readonly openSegments: OpenSegments;
  readonly indexes: StoreIndexes;
  readonly checkpoints: CheckpointKeeper;
  readonly holes: Holes;
  /** Changes small files after the changes before it. */
  readonly keep: (fails: string, change: () => Promise<void>) => Promise<void>;
  /** Writes a segment's header, unless the segment has been dropped. */
  readonly patchHeader: (segment: Segment, header: Buffer) => Promise<void>;
  readonly report: RepairReport;
}

/**
 * Makes one pass. It begins at a random file, so that frequent restarts leave none out. Resolves with false
 * when `pace` has ended it. Rejects with a `StorageError`: `damaged` if the store has to be reopened.
 */
export async function scrub(parts: ScrubParts, pace: Pace): Promise<boolean> {
  const { log, indexes } = parts;
  await scrubSmallFiles(parts);
  const jobs = log.all.map((segment) => () => scrubSegment(parts, segment, pace));
  for (const index of [indexes.ids, indexes.streams])
    for (const run of await index.withRuns(async (runs) => runs)) jobs.push(() => scrubRun(index, run, pace));
  jobs.push(...jobs.splice(0, Math.floor(Math.random() * jobs.length)));
  for (const job of jobs) if (!(await job())) return false;
  return true;
}

function scrubSmallFiles({ place, files, outline, log, indexes, keep, report }: ScrubParts): Promise<void> {
  return keep('a damaged file could not be written again', async () => {
    try {
      const names = await files.rewriteDamaged(place, outline);
      if (log.base.index > 0 && !(await isBaseIntact(place))) {
        await writeBase(place, baseAt(log.base, outline, indexes.ids.salt));
        names.push(BASE);
      }
      await keepSpare(place);
      for (const name of names) report('store.repaired', { what: join(place.directory, name) });
    } catch (cause) {
      throw storageFault('the small files could not be verified', cause);
    }
  });
}

async function scrubSegment(parts: ScrubParts, segment: Segment, pace: Pace): Promise<boolean> {
  const { log, files, openSegments, checkpoints, holes, patchHeader, report } = parts;
  const { cuts, firstIndex } = segment;
  const start = segment.placeBefore(firstIndex);
  const header = encodeSegmentHeader({ storeId: files.storeId, firstIndex, running: start.running });
  const found = await openSegments
    .withSegment(segment, (file) => readRange(file, 0, SEGMENT_HEADER_BYTES))
    .catch(async (error: unknown) => {
      if (await log.isGone(segment)) return null;
      throw error;
    });
  if (found === null) return true;
  if (!found.equals(header)) {
    await patchHeader(segment, header);
    report('store.repaired', { what: `the header of ${openSegments.pathOf(segment)}` });
  }
  if (!(await checkpoints.watch(() => holes.verify(segment, firstIndex - 1, pace)))) return false;
  if (segment.cuts === cuts) segment.unread = null;
  return true;
}

/** A run that is merged meanwhile is verified by the merge. */
async function scrubRun(index: PlaceIndex, run: Run, pace: Pace): Promise<boolean> {
  const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BLOCKS, run.blockCount) * BLOCK_BYTES);
  await index.withRuns(async (runs) => (runs.includes(run) ? run.loadFilter() : undefined));
  for (let at = 0; at < run.blockCount && !run.isLossy; at += CHUNK_BLOCKS) {
    const places = await index.withRuns(async (runs) => (runs.includes(run) ? run.readBlocks(at, buffer) : 0));
    if (places === 0) break;
    if (!(await pace(buffer.length))) return false;
  }
  return true;
}
