/** Finds the ports of a log for tests: the launcher gives its nodes consecutive ones. */
import { findRefused } from '#launcher/broker/ports';

/**
 * This range lies below the ports that brokers draw (packages/launcher/broker/ports.ts), and below those of
 * outgoing connections. `fetch` refuses 10080.
 */
const RANGE = { from: 10_100, to: 20_000 };
/**
 * A row is unbound until its nodes start, so concurrent processes must search far apart. Test workers have
 * nearly consecutive pids, which the golden section of the range spreads evenly.
 */
const APART = 3_781;

let next = RANGE.from + ((APART * process.pid) % (RANGE.to - RANGE.from));

/** The first of `count` free ports on loopback; no call of this process returns the same ones soon again. */
export async function freePortRow(count: number): Promise<number> {
  for (;;) {
    const first = next + count > RANGE.to ? RANGE.from : next;
    next = first + count;
    const row = Array.from({ length: count }, (_, at) => ({ name: '', port: first + at }));
    if ((await findRefused('127.0.0.1', row)).length === 0) return first;
  }
}
