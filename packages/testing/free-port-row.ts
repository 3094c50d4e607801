/**
 * Finds a *row* of consecutive free ports for a test log, because the launcher gives its nodes consecutive
 * ports.
 */
import { findRefused } from '#launcher/broker/ports';

/**
 * The ports to search. They lie below the ports that are chosen for brokers
 * (packages/launcher/broker/ports.ts), and below the ephemeral ports of outgoing connections. They lie above
 * 10080, which `fetch` refuses.
 */
const RANGE = { from: 10_100, to: 20_000 };
/**
 * The distance between the first ports that two processes with consecutive pids try.
 *
 * A row stays unbound until its nodes start, so concurrent processes must search far apart. Test workers have
 * nearly consecutive pids. The step is about 0.382 of the range (the golden section), so its multiples spread
 * evenly over the range.
 */
const PORTS_PER_PID = 3_781;

let next = RANGE.from + ((PORTS_PER_PID * process.pid) % (RANGE.to - RANGE.from));

/**
 * Returns the first of `count` consecutive ports that are free on loopback. This process does not return the
 * same ports again until its search has wrapped around the range.
 */
export async function freePortRow(count: number): Promise<number> {
  for (;;) {
    const first = next + count > RANGE.to ? RANGE.from : next;
    next = first + count;
    const row = Array.from({ length: count }, (_, at) => ({ name: '', port: first + at }));
    if ((await findRefused('127.0.0.1', row)).length === 0) return first;
  }
}
