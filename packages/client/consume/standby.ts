/**
 * Lets a standby consumer wait until it gets the *lease*, which the active instance renews at the master
 * while it is alive (lease.ts). Meanwhile the standby checks that the log keeps its history, so that it does
 * not take over in a log that was replaced or restored.
 */
import { isRefusal, RlogError, TimeoutError } from '../errors';
import type { StreamLog } from '../streams/stream-log';
import { isRetriable, pause } from '../transport/retries';
import type { Checkpoint } from './checkpoint';
import type { Input } from './input';
import type { Job } from './job';
import { CLAIM_INTERVAL_MS, type Lease } from './lease';
import type { Stored } from './start';

/**
 * A standby reads the stored position at this interval, and remembers its resume token. If a restore discards
 * a position that the standby has read, the next read fails. The loss of a newer position goes unnoticed.
 */
const OBSERVE_INTERVAL_MS = 5_000;

export interface Waiting {
  readonly log: StreamLog;
  readonly job: Job;
  readonly input: Input;
  readonly checkpoint: Checkpoint;
}

/** Reads the stored position, and checks that the node serves the input and has the history seen so far. */
export async function observe({ log, job, input, checkpoint }: Waiting): Promise<Stored> {
  const { stopping: signal, token } = job;
  const stored = await checkpoint.inspect(signal);
  // This read begins beyond the end, so it returns nothing and only runs the node's checks. The limit is 2
  // because a read with a limit of 1 is a lookup, for which a node checks the grant only against the entry
  // found, and not against the whole input.
  const nothing = { ...input, from: Number.MAX_SAFE_INTEGER, limit: 2, linearizable: true, signal } as const;
  await log.range(nothing, token).batches().next();
  job.token = stored.token ?? token;
  return stored;
}

/**
 * Resolves once the standby has the lease, or after a stop. Transient errors are retried without a limit, so
 * that a standby survives an outage as an idle active instance does.
 */
export async function standBy(waiting: Waiting, lease: Lease, { info }: Stored): Promise<void> {
  const { job } = waiting;
  const signal = job.stopping;
  let observedAt = performance.now();
  // A new master denies claims at first, so that a holder from before the failover can renew its lease. A
  // consumer whose stream is empty has never run, so its first attempt skips that delay. By the second
  // attempt, another instance may have started.
  for (let hasNeverRun = info.version === 0; !signal.aborted; hasNeverRun = false) {
    try {
      if (await lease.claim(hasNeverRun, signal)) return void (await observe(waiting));
      job.tracker.enter('standby');
      if (hasWaiters(job) || performance.now() - observedAt > OBSERVE_INTERVAL_MS) {
        await answerWaiters(waiting, await observe(waiting));
        observedAt = performance.now();
      }
    } catch (error) {
      if (!(error instanceof TimeoutError || (error instanceof RlogError && isRetriable(error)))) throw error;
    }
    await pause(CLAIM_INTERVAL_MS, signal);
  }
}

/**
 * Resolves the pending `caughtUp` calls that the stored position of the active instance satisfies. Each call
 * waits for a seq, and `job.reach(seq)` resolves the calls that wait for that seq or a lower one. The active
 * instance has handled everything before the first input entry after its position.
 */
async function answerWaiters({ log, job, input }: Waiting, { position }: Stored): Promise<void> {
  if (!hasWaiters(job)) return;
  const signal = job.stopping;
  const rest = log.range({
    ...input,
    positions: false,
    from: position + 1,
    limit: 1,
    committed: true,
    linearizable: false,
    signal,
  });
  let next: number | undefined;
  try {
    for await (const [entry] of rest.batches()) next ??= entry?.seq;
  } catch (error) {
    if (!isRefusal(error, 'trimmed')) throw error;
    // The trimmed entries may have been unhandled input, so only the stored position counts as reached.
    next = position + 1;
  }
  job.reach(next === undefined ? rest.end : next - 1);
  // -1 makes the progress unknown again. A rewind may lower the position, so later calls must not rely on
  // this progress.
  job.reach(-1);
}

/** Returns whether a `caughtUp` call is pending that already knows which seq it waits for. */
function hasWaiters(job: Job): boolean {
  // A call that is still asking for the end of the input waits for infinity, which is above this bound.
  return job.isAwaited(Number.MAX_SAFE_INTEGER);
}
