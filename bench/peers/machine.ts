/** The conditions of a comparison: what else uses the CPUs, and how fast the disk syncs. */
import { execFile } from 'node:child_process';
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Histogram } from '../load/histogram';

/** Ten ticks of each CPU. */
const LOOK_MS = 100;
const QUIET_SHARE = 0.1;
const FLUSH_MS_MAX = 120_000;

/**
 * Flushes the page cache and waits until the CPUs are nearly idle, so that the deferred work of one system
 * (writeback, a checkpoint, a compaction, a lagging replica) does not fall into the turn of the next.
 */
export async function untilQuiet(waitMsMax: number): Promise<void> {
  if (waitMsMax > 0) await promisify(execFile)('sync', { timeout: FLUSH_MS_MAX });
  const deadline = performance.now() + waitMsMax;
  for (;;) {
    const before = cpuMs();
    await delay(LOOK_MS);
    const after = cpuMs();
    const busy = after.busy - before.busy;
    const share = busy / Math.max(1, busy + after.idle - before.idle);
    if (share <= QUIET_SHARE || performance.now() >= deadline) return;
  }
}

/** Since the machine started, summed over its CPUs. */
export function cpuMs(): { readonly busy: number; readonly idle: number } {
  const sum = { busy: 0, idle: 0 };
  for (const { times } of cpus()) {
    sum.busy += times.user + times.nice + times.sys + times.irq;
    sum.idle += times.idle;
  }
  return sum;
}

const SYNC_BYTES = Buffer.alloc(128, 97);
const SYNCS = 300;

/** What the disk asks for: the median of a short write at a file's end and its fdatasync, in ms. */
export function syncOnce(directory: string): number {
  const file = openSync(join(directory, 'sync'), 'a');
  const histogram = new Histogram();
  for (let at = 0; at < SYNCS; at += 1) {
    const from = performance.now();
    writeSync(file, SYNC_BYTES);
    fdatasyncSync(file);
    histogram.record(performance.now() - from);
  }
  closeSync(file);
  return histogram.percentiles.p50;
}
