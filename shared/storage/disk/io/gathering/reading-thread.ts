/**
 * Runs a thread that reads a batch of file ranges into shared memory.
 *
 * libuv's pool costs a thread switch for each range, which is 20 times what a cached range takes to
 * read. `readSync` on the event loop has no such cost, but stops heartbeats for as long as a cold or
 * stalled disk takes. This thread costs one switch for each batch, and the event loop never waits.
 */
import { Worker } from 'node:worker_threads';

export const BATCH_BYTES = 1024 * 1024;
export const BATCH_RANGES = 2_048;
/** A cached batch takes about a millisecond. A cold disk is faster with several reads at a time. */
const BATCH_MS_MAX = 20;

/** The numbers that describe a range. */
const FIELDS = 3;

/**
 * The thread's program, as text because a node is one bundled file. It answers how many ranges it has
 * read whole. The first error or short read ends the batch; the caller reads that range again.
 */
const PROGRAM = `
const { readSync } = require('node:fs');
const { parentPort, workerData: { pending, ranges, bytes } } = require('node:worker_threads');
for (;;) {
  while (Atomics.load(pending, 0) === 0) Atomics.wait(pending, 0, 0);
  const count = Atomics.exchange(pending, 0, 0);
  const deadline = performance.now() + ${BATCH_MS_MAX};
  let done = 0;
  try {
    for (let at = 0; done < count && (done % 4 > 0 || performance.now() < deadline); done += 1) {
      const length = ranges[done * ${FIELDS} + 2];
      if (readSync(ranges[done * ${FIELDS}], bytes, at, length, ranges[done * ${FIELDS} + 1]) < length) break;
      at += length;
    }
  } catch {
    // The caller's own read of this range reports the error.
  }
  parentPort.postMessage(done);
}`;

/** One batch at a time: `add` its ranges, `start` it, and wait for `onDone`. */
export class ReadingThread {
  /** The ranges of the last batch, one after the other. */
  readonly bytes = Buffer.from(new SharedArrayBuffer(BATCH_BYTES));
  /** The thread has ended, and takes no more batches. */
  hasEnded = false;
  private readonly ranges = new Float64Array(new SharedArrayBuffer(BATCH_RANGES * FIELDS * 8));
  private readonly pending = new Int32Array(new SharedArrayBuffer(4));
  private readonly worker: Worker;
  private count = 0;
  private isEnding = false;

  /**
   * Throws where threads are not allowed.
   * @param onDone gets the number of ranges that were read; 0 when the thread has ended
   */
  constructor(onDone: (count: number) => void) {
    const { pending, ranges, bytes } = this;
    // Without `execArgv` and `env` the thread would load the process's preloaded modules too.
    const apart = { execArgv: [], env: {}, stdout: true, stderr: true };
    const resourceLimits = { maxYoungGenerationSizeMb: 1 };
    this.worker = new Worker(PROGRAM, { eval: true, ...apart, resourceLimits, workerData: { pending, ranges, bytes } });
    this.worker.on('message', (count: number) => {
      // The process must not exit while `end` waits.
      if (!this.isEnding) this.worker.unref();
      onDone(count);
    });
    // `exit` follows.
    this.worker.on('error', () => undefined);
    this.worker.on('exit', () => {
      this.hasEnded = true;
      onDone(0);
    });
  }

  add(descriptor: number, position: number, length: number): void {
    const at = this.count * FIELDS;
    this.ranges[at] = descriptor;
    this.ranges[at + 1] = position;
    this.ranges[at + 2] = length;
    this.count += 1;
  }

  start(): void {
    this.worker.ref();
    Atomics.store(this.pending, 0, this.count);
    Atomics.notify(this.pending, 0);
    this.count = 0;
  }

  async end(): Promise<void> {
    this.isEnding = true;
    await this.worker.terminate();
  }
}
