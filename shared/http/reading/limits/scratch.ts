/**
 * Reuses large buffers between reads. V8 runs a full garbage collection for about every 40 MB of new buffers.
 * For reads of large entries, that would cost as much CPU as all their other work, and the garbage of a crowd
 * would grow faster than it is collected.
 */

/** Sizes are rounded up to this, so that one buffer fits chunks of similar sizes. */
const SIZE_STEP_BYTES = 64 * 1024;

/** The references are weak, so the next full collection frees unused buffers and any purged entries in them. */
const spares: WeakRef<Buffer>[] = [];

/** The buffers that one piece of work has borrowed. Those that are never released are ordinary garbage. */
export class Scratch {
  private readonly lent: Buffer[] = [];

  readonly allocate = (bytes: number): Buffer => {
    const spare = spares.pop()?.deref();
    const fits = spare !== undefined && spare.length >= bytes && spare.length <= 2 * bytes + SIZE_STEP_BYTES;
    const buffer = fits ? spare : Buffer.allocUnsafeSlow(Math.ceil(bytes / SIZE_STEP_BYTES) * SIZE_STEP_BYTES);
    this.lent.push(buffer);
    return buffer.subarray(0, bytes);
  };

  /** Gives the buffers to other reads, so nothing may refer to their bytes any more. */
  readonly release = (): void => {
    for (const buffer of this.lent.splice(0)) spares.push(new WeakRef(buffer));
  };
}
