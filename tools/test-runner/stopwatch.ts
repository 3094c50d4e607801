/** Wall time and CPU time. The latter is the whole machine's, since containers are no children of a test. */
import { cpus } from 'node:os';

export interface Elapsed {
  readonly wallMs: number;
  readonly cpuMs: number;
}

export function startStopwatch(): () => Elapsed {
  const [wallMs, cpuMs] = [performance.now(), busyMs()];
  return () => ({ wallMs: performance.now() - wallMs, cpuMs: busyMs() - cpuMs });
}

function busyMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}
