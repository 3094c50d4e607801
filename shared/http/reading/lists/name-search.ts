/**
 * Searches the log for the names of consumers that the store does not know: after an upgrade, a restore or
 * a lost checkpoint. The first request for the consumers starts it, so that a start reads nothing for it.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { densityOf, type Slice, type Slices } from '../filters/slices';
import type { LogReader } from '../log-reader';

export class NameSearch {
  private running: Promise<void> | null = null;

  constructor(
    private readonly reader: LogReader,
    private readonly slices: Slices,
    private readonly stopping: AbortSignal,
  ) {}

  /** The retained entries that are still to be searched. */
  get left(): number {
    return Math.max(0, this.reader.consumers.unknownTo - this.reader.position().first + 1);
  }

  /**
   * Lets the search run in the background, and waits for it at most so long. Rejects with a `StorageError`
   * if it fails meanwhile; the next call resumes it.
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
    // The search stalls at an incomplete unit, which is not visible. Clients rely on the wait to pace them.
    const ended = this.running.then(() => (this.left > 0 && !this.stopping.aborted ? waited : undefined));
    await Promise.race([ended, waited]).finally(() => clearTimeout(timer));
  }

  /** Newest first, so that the consumers which are running appear at once. */
  private async run(): Promise<void> {
    const { reader, slices } = this;
    const { consumers } = reader;
    let slice: Slice | undefined;
    while (this.left > 0 && !this.stopping.aborted) {
      slice = await slices.readBack(
        { from: reader.position().first, to: consumers.unknownTo },
        slice && densityOf(slice),
      );
      const { entries, bytes } = slice;
      const last = entries.at(-1);
      if (last === undefined) return;
      for (const { fields } of entries)
        if (fields.stream !== undefined && isBookkeeping(fields)) consumers.note(fields.stream, fields.seq);
      consumers.markSearched(last.fields.seq - 1, bytes.length);
      await slices.pause();
    }
  }
}
