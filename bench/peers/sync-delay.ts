/** Slows the syncs of all systems by the same means: a library that is preloaded into their processes. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findBinary } from './peer-sandbox';

/** Prints the shortest of 20 syncs on the thread pool, in ms. */
const PROBE = `require('node:fs/promises').open(process.argv[1], 'w').then(async (file) => {
  let least = Infinity;
  for (let left = 20; left > 0; left -= 1) {
    const from = performance.now();
    await file.datasync();
    least = Math.min(least, performance.now() - from);
  }
  console.log(String(least));
})`;

/** Applies to the processes that are started from now on. @throws Error without Linux and a C compiler */
export function delaySyncs(delayMs: number): void {
  const directory = mkdtempSync(join(tmpdir(), 'rlog-sync-delay-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const library = join(directory, 'sync-delay.so');
  const flags = ['-shared', '-fPIC', `-DDELAY_NS=${Math.round(delayMs * 1e6)}L`];
  execFileSync(findBinary('cc', 'gcc'), [...flags, '-o', library, join(__dirname, 'sync-delay.c')]);
  // PostgreSQL may run as another user.
  for (const path of [directory, library]) chmodSync(path, 0o755);
  process.env.LD_PRELOAD = library;
  const tookMs = Number(execFileSync(process.execPath, ['-e', PROBE, join(directory, 'probe')]));
  if (!(tookMs >= delayMs)) throw new Error(`--sync-delay has no effect here: a sync took ${tookMs} ms`);
}
