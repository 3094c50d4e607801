/**
 * Verifies what the next start will read: each file by its name, past the page cache. Damage is thus repaired
 * before the other copies are damaged too. Damaged records become holes. Anything else is written again if this
 * process still has it, in memory, in the page cache or through an open descriptor: a reopen would lose that
 * copy, or be misled by it.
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
import { COPY } from '../segments/split';
import type { Pace, SegmentFiles } from '../segments/verifier';
import { locationOf } from '../set-aside/folder';
import type { StoreParts } from '../store-parts';
import type { Holes } from './holes';
import type { Safeguards } from './safeguards';

/** The unit of `fsRead`. */
const FS_READ_BYTES = 512;
/** A segment that changes under so many attempts is left to the next pass. */
const ATTEMPTS_MAX = 3;

/** What a scrub needs of the store's drops. */
interface ScrubDropping {
  between<T>(work: () => Promise<T>): Promise<T>;
  keepConsumers(baseIndex: number, location: StoreLocation): Promise<void>;
  replaceCheckpoint(): Promise<void>;
}

interface ScrubParts extends StoreParts {
  readonly holes: Holes;
  readonly dropping: ScrubDropping;
  readonly safeguards: Safeguards;
  /** Changes small files after the changes before it. */
  readonly keep: (fails: string, change: () => Promise<void>) => Promise<void>;
  /** Changes segments between two groups. */
  readonly inTurn: (work: () => Promise<void>) => Promise<void>;
  readonly repairHeaders: (segments: readonly Segment[]) => Promise<void>;
}

/** One pass. */
export class Scrub {
  /** The store's folder, read past the page cache. */
  private readonly disk: StoreLocation;
  private readonly byName: SegmentFiles = { withSegment: ({ name }, read) => this.withName(name, read) };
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
   * Begins at a random file, so that frequent restarts leave none out. Resolves with what it has read, or with null
   * when `pace` has ended it. Rejects with a `StorageError`: `damaged` if the store has to be reopened.
   */
  async run(): Promise<ScrubSource | null> {
    const { log, indexes, checkpoints, keep } = this.parts;
    await keep('a damaged file could not be written again', () =>
      this.smallFiles().catch((cause) => Promise.reject(storageFault('the small files could not be verified', cause))),
    );
    // Writing the marker costs less than checking it.
    await this.parts.inTurn(async () => log.advanceMarker());
    // An empty store has nothing else to measure.
    if (log.all.length === 0) await this.withName(MANIFEST, (file) => readRange(file, 0, 1));
    const jobs = log.all.map((segment) => () => checkpoints.watch(() => this.segment(segment)));
    for (const name of [IDS, STREAMS] as const)
      for (const run of await indexes[name].withRuns(async (runs) => runs)) jobs.push(() => this.indexRun(name, run));
    jobs.push(...jobs.splice(0, Math.floor(Math.random() * jobs.length)));
    for (const job of jobs) if (!(await job())) return null;
    return this.source;
  }

  private async smallFiles(): Promise<void> {
    const { files, outline, log, indexes, dropping, safeguards, report } = this.parts;
    const { disk } = this;
    const { fileSystem, directory } = disk;
    const names = await files.rewriteDamaged(disk, outline);
    if (log.base.index > 0 && !(await isBaseIntact(disk))) {
      await writeBase(disk, baseAt(log.base, outline, indexes.ids.salt));
      names.push(BASE);
    }
    await keepSpare(disk);
    await dropping.keepConsumers(log.base.index, disk);
    safeguards.update(disk);
    const checking = readSmallFile(fileSystem, { directory, name: CHECKPOINT }).then(() => true);
    if ((await unlessDamaged(checking)) === null) await dropping.replaceCheckpoint();
    for (const name of names) report('store.repaired', { what: join(directory, name) });
  }

  private async segment(segment: Segment): Promise<boolean> {
    const { log, files, holes, repairHeaders } = this.parts;
    const { firstIndex, name } = segment;
    for (let attempt = 1; attempt <= ATTEMPTS_MAX && !(await log.isGone(segment)); attempt += 1) {
      const { truncations } = segment;
      try {
        const found = await this.withName(name, async (file) => {
          const isOwn = await log.withOwnFile(segment, async (own) => isSameFile(own, file));
          if (!isOwn) throw damagedFault(`${name} was replaced by another file`);
          return readRange(file, 0, SEGMENT_HEADER_BYTES);
        });
        if (!(await holes.verify(segment, firstIndex - 1, this.pace, this.byName))) return false;
        if (!found.equals(segment.headerFor(files.storeId))) await repairHeaders([segment]);
        if (segment.truncations !== truncations) continue;
        segment.unread = null;
        break;
      } catch (error) {
        if (await log.isGone(segment)) break;
        if (!isDamage(error) || attempt === ATTEMPTS_MAX || !(await this.restore(segment))) throw error;
      }
    }
    return true;
  }

  /** Resolves with false unless this process has a better copy than the folder. */
  private async restore(segment: Segment): Promise<boolean> {
    const { location, log, holes, dropping, inTurn } = this.parts;
    let isRestored = true;
    const restore = async (): Promise<void> => {
      if (await log.isGone(segment)) return;
      const isMissing = !(await location.fileSystem.list(location.directory)).includes(segment.name);
      isRestored = await log
        .withOwnFile(segment, async (own) => isMissing || (await holes.newIn(segment, own)).length === 0)
        .catch(() => false);
      if (!isRestored) return;
      await log.rewrite(segment, { temporary: COPY });
      this.parts.report('store.repaired', { what: join(location.directory, segment.name) });
    };
    await dropping.between(() => inTurn(restore));
    return isRestored;
  }

  /** A run that is merged meanwhile is verified by the merge. */
  private async indexRun(name: typeof IDS | typeof STREAMS, run: SortedRun): Promise<boolean> {
    const index = this.parts.indexes[name];
    await index.withRuns(async (runs) => (runs.includes(run) ? run.loadFilter() : undefined));
    if (run.isLossy) return true;
    const goesOn = await unlessDamaged(this.withName(join(name, run.name), (file) => run.verify(file, this.pace)));
    if (goesOn !== null) return goesOn;
    await index.whileUnchanged(run, async () => {
      await run.verify(run.file, async () => true);
      await rewriteFile(locationOf(this.parts.location, name), run.file, { name: run.name, temporary: 'new.run' });
      this.parts.report('store.repaired', { what: join(this.disk.directory, name, run.name) });
    });
    return true;
  }

  private async withName<T>(name: string, read: (file: OpenFile) => Promise<T>): Promise<T> {
    const path = join(this.disk.directory, name);
    const file = await this.disk.fileSystem.open(path, 'direct').catch(nullIfMissing);
    if (file === null) throw damagedFault(`${path} is missing`);
    return withFile(Promise.resolve(this.measured(file)), read);
  }

  /** A file system may accept O_DIRECT and still read its cache, so only the kernel's accounting tells. */
  private measured(file: OpenFile): OpenFile {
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
