/**
 * Finds a *row* of consecutive free ports for a test log, because the launcher gives its nodes consecutive
 * ports. A row is unbound while its nodes start or restart, so it is reserved against other processes and
 * worker threads (packages/launcher/broker/ports.ts).
 */
import { reservePorts } from '#launcher/broker/ports';

/**
 * The ports to search. They lie below the ports that are chosen for brokers
 * (packages/launcher/broker/ports.ts), and below the ephemeral ports of outgoing connections. They lie above
 * 10080, which `fetch` refuses.
 */
const RANGE = { from: 10_100, to: 20_000 };
/**
 * The distance between the first ports that two processes with consecutive pids try. It keeps them apart
 * where UDP, and so the reservation, is forbidden.
 *
 * Test workers have nearly consecutive pids. The step is about 0.382 of the range (the golden section), so
 * its multiples spread evenly over the range.
 */
const PORTS_PER_PID = 3_781;

let next = RANGE.from + ((PORTS_PER_PID * process.pid) % (RANGE.to - RANGE.from));

/**
 * Returns the first of `count` consecutive ports that are free on loopback.
 * @param until ends the reservation. Without it, the ports stay reserved until this thread exits.
 * @throws Error if the range has no such row
 */
export async function freePortRow(count: number, until?: AbortSignal): Promise<number> {
  for (let searched = 0; searched < RANGE.to - RANGE.from; searched += count) {
    const first = next + count > RANGE.to ? RANGE.from : next;
    next = first + count;
    const row = Array.from({ length: count }, (_, at) => first + at);
    if ((await reservePorts(row, until)) === null) return first;
  }
  throw new Error(`found no ${count} consecutive free ports from ${RANGE.from} to ${RANGE.to - 1}`);
}
