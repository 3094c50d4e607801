/**
 * Runs one pass of the scrub, which finds and repairs damage before the other nodes' copies are damaged too.
 *
 * The scrub verifies what the next start will read. So it opens each file by its name, and bypasses the page
 * cache. Damaged records become holes (holes.ts). Any other damage is repaired by rewriting the file, if this
 * process still has the content in memory, in the page cache or through an open descriptor.
 *
 * Reopening the store would not help in that case. The reopen would lose the intact copy, or read that copy
 * from the page cache and miss the damage.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { ScrubSource } from '#storage/log-store';
import { damagedFault, isDamage, storageFault, unlessDamaged } from '#storage/storage-fault';
import { baseAt, isBaseIntact, keepSpare, writeBase } from '../format/base';
import { BASE, CHECKPOINT, IDS, MANIFEST, STREAMS, type StoreLocation } from '../format/files';
import { SEGMENT_HEADER_BYTES, type Segment } from '../format/segment';
import type { SortedRun } from '../indexes/runs/sorted-run';
import {
  type FileSystem,
  isSameFile,
  type OpenFile,
  readRange,
  readWhole,
  withFile,
  withOperations,
} from '../io/file-system';
import { readSmallFile } from '../io/small-file';
import { rewriteFile } from '../segments/rewrite';
import { TEMPORARY_SEGMENT } from '../segments/split';
import type { Pace, SegmentFiles } from '../segments/verifier';
import { locationOf } from '../set-aside/folder';
import type { StoreParts } from '../store-parts';
import type { Holes } from './holes';
import type { Safeguards } from './safeguards';

/** The unit in which `process.resourceUsage().fsRead` counts, in bytes. */
const FS_READ_BYTES = 512;
/**
 * The number of attempts to verify a segment. A segment that changes during all of them is left to the next
 * pass.
 */
const ATTEMPTS_MAX = 3;

/** The methods of `Dropping` (operations/dropping.ts) that a scrub needs. */
interface ScrubDropping {
  exclusively<T>(work: () => Promise<T>): Promise<T>;
  keepConsumers(baseIndex: number, location: StoreLocation): Promise<void>;
  replaceCheckpoint(): Promise<void>;
}

interface ScrubParts extends StoreParts {
  readonly holes: Holes;
  readonly dropping: ScrubDropping;
  readonly safeguards: Safeguards;
  /** Runs a change of small files after the earlier changes. `what` begins the error message. */
  readonly changeSmallFiles: (what: string, change: () => Promise<void>) => Promise<void>;
  /** Runs a change of segments between two groups of the writer. */
  readonly runBetweenGroups: (work: () => Promise<void>) => Promise<void>;
  readonly repairHeaders: (segments: readonly Segment[]) => Promise<void>;
}

export class Scrub {
  /** The store's folder, with a file system whose `readAll` bypasses the page cache. */
  private readonly disk: StoreLocation;
  /** Opens each segment by its name, instead of using the descriptor that the store has open. */
  private readonly byName: SegmentFiles = { withSegment: ({ name }, read) => this.withFileByName(name, read) };
  private source: ScrubSource = 'disk';

  constructor(
    private readonly parts: ScrubParts,
    private readonly pace: Pace,
  ) {
    const { fileSystem, directory } = parts.location;
    const readAll: FileSystem['readAll'] = (path) => readWhole(fileSystem.open(path, 'direct'));
    this.disk = { directory, fileSystem: withOperations(fileSystem, { readAll }) };
  }

  /**
   * Verifies the small files, the segments and the index runs. Resolves with where the reads were served
   * from, or with null if `pace` has stopped the pass. Rejects with a `StorageError`, which is `damaged` if
   * the store must be reopened.
   */
  async run(): Promise<ScrubSource | null> {
    const { log, indexes, checkpoints, changeSmallFiles } = this.parts;
    await changeSmallFiles('a damaged file could not be written again', () =>
      this.smallFiles().catch((cause) => Promise.reject(storageFault('the small files could not be verified', cause))),
    );
    // The synced marker is the file that tells the next open how far the log was synced. Rewriting it costs
    // less than checking it.
    await this.parts.runBetweenGroups(async () => log.advanceMarker());
    // A store without segments has no other read from which `detectingPageCache` could determine the source.
    if (log.all.length === 0) await this.withFileByName(MANIFEST, (file) => readRange(file, 0, 1));
    // An open skips the records that the checkpoint covers. So if a job rejects with damage, `watch` removes
    // the checkpoint, and the next open reads the whole log.
    const jobs = log.all.map((segment) => () => checkpoints.watch(() => this.segment(segment)));
    for (const name of [IDS, STREAMS] as const)
      for (const run of await indexes[name].withRuns(async (runs) => runs)) jobs.push(() => this.indexRun(name, run));
    // The pass begins at a random file, so that frequent restarts do not always leave out the same files.
    jobs.push(...jobs.splice(0, Math.floor(Math.random() * jobs.length)));
    for (const job of jobs) if (!(await job())) return null;
    return this.source;
  }

  /** Rewrites each damaged small file from the state in memory. */
  private async smallFiles(): Promise<void> {
    const { files, outline, log, indexes, dropping, safeguards, report } = this.parts;
    const { disk } = this;
    const { fileSystem, directory } = disk;
    const names = await files.rewriteDamaged(disk, outline);
    if (log.base.index > 0 && !(await isBaseIntact(disk))) {
      await writeBase(disk, baseAt(log.base, outline, indexes.ids.salt));
      names.push(BASE);
    }
    // These three calls check and renew the spare copy of base.json, consumers.json and controls.json, in
    // that order. They are given `disk`, so that they read the files from the disk and not from the page
    // cache.
    await keepSpare(disk);
    await dropping.keepConsumers(log.base.index, disk);
    safeguards.update(disk);
    const checking = readSmallFile(fileSystem, { directory, name: CHECKPOINT }).then(() => true);
    if ((await unlessDamaged(checking)) === null) await dropping.replaceCheckpoint();
    for (const name of names) report('store.repaired', { what: join(directory, name) });
  }

  /**
   * Verifies a segment's frames and header, and that its name still refers to the file that the store has
   * open. Resolves with false if `pace` has stopped the pass.
   */
  private async segment(segment: Segment): Promise<boolean> {
    const { log, files, holes, repairHeaders } = this.parts;
    const { firstIndex, name } = segment;
    for (let attempt = 1; attempt <= ATTEMPTS_MAX && !(await log.isGone(segment)); attempt += 1) {
      const { generation } = segment;
      // An erasure may change the header at any time.
      const formerHeader = segment.headerFor(files.storeId);
      try {
        const header = await this.withFileByName(name, async (file) => {
          const isOwn = await log.withOwnFile(segment, async (own) => isSameFile(own, file));
          if (!isOwn) throw damagedFault(`${name} was replaced by another file`);
          return readRange(file, 0, SEGMENT_HEADER_BYTES);
        });
        if (!(await holes.verify(segment, firstIndex - 1, this.pace, this.byName))) return false;
        // The file may have a header that `isDetached` does not show yet, because its write is still under
        // way.
        const headers = [formerHeader, ...[false, true].map((detached) => segment.headerFor(files.storeId, detached))];
        const isHeaderIntact = headers.some((each) => each.equals(header));
        if (!isHeaderIntact) await repairHeaders([segment]);
        // A new generation means that the segment was truncated or split during the verification, or has lost
        // its read points. Read points are the known frame offsets at which a read can start.
        if (segment.generation !== generation) continue;
        // The verification has added read points throughout the segment, including any part that the open
        // skipped. `unread` marked the end of the part that lacked them.
        segment.unread = null;
        break;
      } catch (error) {
        if (await log.isGone(segment)) break;
        if (!isDamage(error) || attempt === ATTEMPTS_MAX || !(await this.restore(segment))) throw error;
      }
    }
    return true;
  }

  /**
   * Rewrites a segment from the file that this process has open, if the segment's name is missing or that
   * file reads intact. Resolves with false if there is no such copy.
   */
  private async restore(segment: Segment): Promise<boolean> {
    const { location, log, holes, dropping, runBetweenGroups } = this.parts;
    let isRestored = true;
    const restore = async (): Promise<void> => {
      if (await log.isGone(segment)) return;
      const isMissing = !(await location.fileSystem.list(location.directory)).includes(segment.name);
      isRestored = await log
        .withOwnFile(segment, async (own) => isMissing || (await holes.newIn(segment, own)).length === 0)
        .catch(() => false);
      if (!isRestored) return;
      await log.rewrite(segment, { temporary: TEMPORARY_SEGMENT });
      this.parts.report('store.repaired', { what: join(location.directory, segment.name) });
    };
    await dropping.exclusively(() => runBetweenGroups(restore));
    return isRestored;
  }

  /**
   * Verifies an index run, and rewrites it from the open descriptor if only the file on the disk is damaged.
   * Resolves with false if `pace` has stopped the pass. A run that is merged meanwhile is verified by the
   * merge.
   */
  private async indexRun(name: typeof IDS | typeof STREAMS, run: SortedRun): Promise<boolean> {
    const index = this.parts.indexes[name];
    // The open does not read a large run's Bloom filter, so the filter may still have to be loaded and
    // verified.
    await index.withRuns(async (runs) => (runs.includes(run) ? run.loadFilter() : undefined));
    // The run's damage is already known, and only another node's snapshot can repair it.
    if (run.isLossy) return true;
    const shouldContinue = await unlessDamaged(
      this.withFileByName(join(name, run.name), (file) => run.verify(file, this.pace)),
    );
    if (shouldContinue !== null) return shouldContinue;
    await index.whileUnchanged(run, async () => {
      // This rejects if the content behind the open descriptor is damaged too.
      await run.verify(run.file, async () => true);
      await rewriteFile(locationOf(this.parts.location, name), run.file, { name: run.name, temporary: 'new.run' });
      this.parts.report('store.repaired', { what: join(this.disk.directory, name, run.name) });
    });
    return true;
  }

  private async withFileByName<T>(name: string, read: (file: OpenFile) => Promise<T>): Promise<T> {
    const path = join(this.disk.directory, name);
    const file = await this.disk.fileSystem.open(path, 'direct').catch(nullIfMissing);
    if (file === null) throw damagedFault(`${path} is missing`);
    return withFile(Promise.resolve(this.detectingPageCache(file)), read);
  }

  /**
   * Wraps the file's `read`, so that a read which the page cache serves sets `source` to `page-cache`. A file
   * system may accept O_DIRECT and still use its cache, which only the kernel's I/O accounting reveals.
   */
  private detectingPageCache(file: OpenFile): OpenFile {
    const read = file.read.bind(file);
    file.read = async (into, position) => {
      const before = process.resourceUsage().fsRead;
      const count = await read(into, position);
      if ((process.resourceUsage().fsRead - before) * FS_READ_BYTES < count) this.source = 'page-cache';
      return count;
    };
    return file;
  }
}
