/**
 * Records the long turns of a node's event loop (`node --require`, see preload.ts). A turn is the
 * time between two runs of a 1 ms timer, which is how long a heartbeat would have waited.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';

/** One turn. Times are milliseconds. */
export interface Turn {
  /** When it ended, by the monotonic clock that all processes share. */
  readonly at: number;
  readonly wallMs: number;
  /** CPU time of the main thread, which other processes do not inflate. Without Linux: `wallMs`. */
  readonly cpuMs: number;
}

const RECORDED_MS_MIN = 5;
const SCHEDSTAT = '/proc/thread-self/schedstat';

const { RECORD_TO, NODE_ID } = process.env;
const path = `${RECORD_TO}/${NODE_ID}.record`;
const hasThreadTime = existsSync(SCHEDSTAT);

function clocks(): { readonly at: number; readonly cpu: number } {
  const at = Number(process.hrtime.bigint()) / 1e6;
  return { at, cpu: hasThreadTime ? Number.parseInt(readFileSync(SCHEDSTAT, 'latin1'), 10) / 1e6 : at };
}

let last = clocks();
writeFileSync(path, '');
setInterval(() => {
  const now = clocks();
  const turn: Turn = { at: now.at, wallMs: now.at - last.at, cpuMs: now.cpu - last.cpu };
  if (turn.wallMs >= RECORDED_MS_MIN) appendFileSync(path, `${JSON.stringify(turn)}\n`);
  last = now;
}, 1).unref();
