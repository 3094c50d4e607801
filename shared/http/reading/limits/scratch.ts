/** Reuses large buffers between reads. */

/** Sizes are rounded up to this, so that one buffer fits slices of similar sizes. */
const SIZE_STEP_BYTES = 64 * 1024;

/**
 * Reuses the read buffers of filtered scans. V8 runs a full garbage collection for about every 40 MB of new
 * buffers. For a scan of large entries, that would cost as much CPU as all its other work.
 */
export class Scratch {
  /**
   * The references are weak, so the next full collection frees unused buffers and any purged entries in them.
   */
  private readonly spares: WeakRef<Buffer>[] = [];

  /** Runs `work` with a source of buffers. The buffers must not be used after `work` has settled. */
  async lend<Result>(work: (allocate: (bytes: number) => Buffer) => Promise<Result>): Promise<Result> {
    const lent: Buffer[] = [];
    const allocate = (bytes: number): Buffer => {
      const buffer = this.take(bytes);
      lent.push(buffer);
      return buffer.subarray(0, bytes);
    };
    const result = await work(allocate);
    for (const buffer of lent) this.spares.push(new WeakRef(buffer));
    return result;
  }

  private take(bytes: number): Buffer {
    const spare = this.spares.pop()?.deref();
    if (spare !== undefined && spare.length >= bytes) return spare;
    return Buffer.allocUnsafeSlow(Math.ceil(bytes / SIZE_STEP_BYTES) * SIZE_STEP_BYTES);
  }
}
