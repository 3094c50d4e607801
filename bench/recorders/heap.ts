/**
 * Lets the soak weigh a node's heap (`node --require`, see preload.ts). On SIGUSR2 the node collects its
 * garbage and writes what is left to NODE_ID.heap. The node also records its pauses.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import './pauses';

/** What the main thread of a node holds after a collection. */
export interface Heap {
  /** The heap without compiled code, which grows by megabytes for as long as V8 finds more to optimize. */
  readonly objectBytes: number;
  /** The memory outside the heap that those objects own, which is mostly buffers. */
  readonly bufferBytes: number;
}

/**
 * V8 frees dead buffers in the background, and finalizers may release more objects for the next collection.
 */
const COLLECTIONS = 3;
const SWEEP_MS = 30;

const path = `${process.env.RECORD_TO}/${process.env.NODE_ID}.heap`;
setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

async function weigh(): Promise<void> {
  for (let done = 0; done < COLLECTIONS; done += 1) {
    await pause(SWEEP_MS);
    collect();
  }
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const objectBytes = heapUsed - code.code_and_metadata_size - code.bytecode_and_metadata_size;
  writeFileSync(`${path}.part`, JSON.stringify({ objectBytes, bufferBytes: external } satisfies Heap));
  renameSync(`${path}.part`, path);
}

process.on('SIGUSR2', () => void weigh());
