/**
 * Runs a worker thread that reads a batch of file ranges into shared memory, for gatherer.ts.
 *
 * libuv's pool costs a thread switch for each range, which takes 20 times as long as reading a cached range.
 * `readSync` on the event loop avoids that cost, but a cold or stalled disk would then hold up heartbeats.
 * This thread costs one switch for each batch, and never blocks the event loop.
 */
import { Worker } from 'node:worker_threads';

export const BATCH_BYTES = 1024 * 1024;
export const BATCH_RANGES = 2_048;
/**
 * The thread abandons a batch after this time; a cached batch takes about a millisecond. The callers then
 * read the rest through libuv's pool, because a cold disk is faster with several reads at a time.
 */
const BATCH_MS_MAX = 20;

/** A range is described by three numbers: its descriptor, position and length. */
const FIELDS = 3;

/**
 * The thread's program. It is a string, because a node is shipped as one bundled file. For each batch, the
 * program replies with the number of ranges that it has read completely. It checks the deadline before every
 * fourth range. The first error or short read also ends the batch, and the caller reads the remaining ranges
 * itself.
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

/** The thread handles one batch at a time: `add` its ranges, `start` it, and wait for `onDone`. */
export class ReadingThread {
  /** The content of the last batch's ranges, without gaps between them. */
  readonly bytes = Buffer.from(new SharedArrayBuffer(BATCH_BYTES));
  /** The thread has ended, and takes no more batches. */
  hasEnded = false;
  private readonly ranges = new Float64Array(new SharedArrayBuffer(BATCH_RANGES * FIELDS * 8));
  /**
   * The number of ranges in a batch that the thread has yet to pick up. The thread sleeps while this is 0.
   */
  private readonly pending = new Int32Array(new SharedArrayBuffer(4));
  private readonly worker: Worker;
  private count = 0;
  private isEnding = false;

  /**
   * Starts the thread. Throws if the process may not start threads.
   *
   * @param onDone receives the number of ranges that were read, or 0 when the thread has ended
   */
  constructor(onDone: (count: number) => void) {
    const { pending, ranges, bytes } = this;
    // Without `execArgv` and `env` the thread would load the process's preloaded modules too.
    const isolation = { execArgv: [], env: {}, stdout: true, stderr: true };
    const resourceLimits = { maxYoungGenerationSizeMb: 1 };
    this.worker = new Worker(PROGRAM, {
      eval: true,
      ...isolation,
      resourceLimits,
      workerData: { pending, ranges, bytes },
    });
    this.worker.on('message', (count: number) => {
      // An idle thread must not keep the process alive, except while `end` waits for it.
      if (!this.isEnding) this.worker.unref();
      onDone(count);
    });
    // An `exit` event follows every error, and is handled below.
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
