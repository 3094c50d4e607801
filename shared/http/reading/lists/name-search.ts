/**
 * Searches the log for the names of consumers that the store does not know, as after an upgrade, a restore or
 * a lost checkpoint. The first `GET /consumers` starts the search, so that it adds no reads to the node's
 * startup.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { type NarrowedSlice, readNarrowed } from '../filters/narrowing';
import { densityOf, type Slices } from '../filters/slices';
import type { LogReader } from '../log-reader';
import { backwards } from '../scan';

export class NameSearch {
  private running: Promise<void> | null = null;

  constructor(
    private readonly reader: LogReader,
    private readonly slices: Slices,
    private readonly stopping: AbortSignal,
  ) {}

  /**
   * The number of retained entries that have yet to be searched, which are those up to the seq `unknownTo`.
   */
  get left(): number {
    return Math.max(0, this.reader.consumers.unknownTo - this.reader.position().first + 1);
  }

  /**
   * Starts the search in the background unless it is running, and waits for its end for at most `waitMs`.
   * Rejects with a `StorageError` if the search fails meanwhile. The next call then resumes it.
   */
  async advance(waitMs: number): Promise<void> {
    if (this.left === 0) return;
    this.running ??= this.run().finally(() => {
      this.running = null;
    });
    let timer: NodeJS.Timeout | undefined;
    const waited = new Promise((resolve) => {
      timer = setTimeout(resolve, waitMs);
    });
    // The search stops early at an incomplete unit, which is not visible yet. The call then still waits for
    // the whole time, because polling clients rely on that wait to pace their requests.
    const ended = this.running.then(() => (this.left > 0 && !this.stopping.aborted ? waited : undefined));
    await Promise.race([ended, waited]).finally(() => clearTimeout(timer));
  }

  /**
   * Scans the log backwards, one chunk (`Slice`) at a time. Running consumers have usually stored a position
   * recently, so they are found first.
   */
  private async run(): Promise<void> {
    const { reader, slices } = this;
    const { consumers } = reader;
    let slice: NarrowedSlice | undefined;
    while (this.left > 0 && !this.stopping.aborted) {
      const unsearched = { from: reader.position().first, to: consumers.unknownTo };
      const previousDensity = slice && densityOf(slice);
      slice = await readNarrowed(reader, backwards(unsearched), {
        selector: { isBookkeeping: true },
        readAll: (all) => slices.readBack(all, previousDensity),
      });
      const { entries, bytes, reached } = slice;
      if (reached === 0) return;
      for (const { fields } of entries)
        if (fields.stream !== undefined && isBookkeeping(fields)) consumers.note(fields.stream, fields.seq);
      consumers.markSearched(reached - 1, bytes.length);
      await slices.pause();
    }
  }
}
