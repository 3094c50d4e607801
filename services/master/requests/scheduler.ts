/**
 * Rations the master's event loop among requests, so that heartbeats, syncs and acks run between them.
 * A request is one task, which parses its body, prefetches its index blocks and submits its units.
 *
 * - Tasks start in order of arrival, while the turn has budget left. Normally that is within the call.
 *   The others wait as bytes, which take a fraction of the memory of their entries.
 * - A task that yields is long. Long tasks continue one at a time, with one slice per turn.
 * - Tasks that share a key never overlap, which keeps the order of a producer and of a connection.
 * - Urgent tasks pass the waiting ones, on a budget of their own.
 */
import type { NewEntry } from '#protocol/entry';

/** Work that yields wherever the event loop may take a turn. */
export type Sliced<Result> = Generator<undefined, Result, void>;

/**
 * A task never throws. Besides ending a slice, it can yield:
 * - a promise that never rejects, to wait for it.
 * - `exclusive`, to end a slice and hold back all other tasks until this one has ended.
 */
export type Task = Generator<undefined | Promise<void> | 'exclusive', void, void>;

/** The budget of a turn: some 20 ms of work, and 60 ms when each entry is an event of its own. */
export const TURN_COST_MAX = 2_048;
/**
 * Parsing so many bytes costs 1. A busy master thus learns of finished syncs and acks after every 64 KiB, so
 * that parsing, syncing and replicating overlap.
 */
export const BYTES_PER_COST = 32;
/** Charged for a long task's slice, so that neither it nor the short tasks can starve. */
const LONG_SLICE_COST = TURN_COST_MAX / 2;
/** The budget of a turn's urgent tasks. It is separate, so that neither they nor the others can starve. */
const URGENT_COST_MAX = TURN_COST_MAX / 2;
/** The `arrival` of an urgent job. */
const URGENT = 0;

/** One for each entry, and one for each 1,024 UTF-16 units of its message. */
export function costOf(entries: readonly NewEntry[]): number {
  return entries.reduce((cost, { message }) => cost + 1 + (message.length >> 10), 0);
}

// biome-ignore lint/correctness/useYield: it ends with its first slice
export function* oneSlice(work: () => void): Task {
  work();
}

interface Job {
  readonly task: Task;
  readonly keys: readonly unknown[];
  /** The job's position among the short jobs. */
  readonly arrival: number;
  kind: 'short' | 'long' | 'exclusive';
  /** For each key, the next job that has it. */
  readonly successors: Job[];
  /** The number of keys that an earlier job still holds. */
  heldKeys: number;
  isAwaiting: boolean;
}

function jobOf(task: Task, kind: Job['kind'], arrival = URGENT, keys: Job['keys'] = []): Job {
  return { task, keys, arrival, kind, successors: [], heldKeys: 0, isAwaiting: false };
}

export class Scheduler {
  private readonly short: Job[] = [];
  /** Exclusive jobs come first. */
  private long: Job[] = [];
  private readonly lastByKey = new Map<unknown, Job>();
  private arrivals = 0;
  private spent = 0;
  private spentUrgently = 0;
  private isScheduled = false;
  private isRunning = false;

  /** @param keys distinct; an undefined one is ignored */
  run(task: Task, ...keys: unknown[]): void {
    const job = jobOf(task, 'short', ++this.arrivals, keys);
    for (const key of keys) {
      if (key === undefined) continue;
      const predecessor = this.lastByKey.get(key);
      this.lastByKey.set(key, job);
      predecessor?.successors.push(job);
      if (predecessor !== undefined) job.heldKeys += 1;
    }
    if (job.heldKeys === 0) this.short.push(job);
    this.runShort();
  }

  /** For a source that has one task at a time, each of which would otherwise wait for the whole backlog. */
  runUrgently(task: Task): void {
    this.enqueue(jobOf(task, 'short'));
    this.runShort();
  }

  /** Starts the task in the next turn, before any other. */
  runExclusively(task: Task): void {
    this.long.unshift(jobOf(task, 'exclusive'));
    this.schedule();
  }

  /** Charges this turn for work that the running task has done. */
  spend(cost: number): void {
    this.spent += cost;
  }

  /**
   * A job that has waited keeps its position. Otherwise each request of a producer would wait out the backlog
   * anew.
   */
  private enqueue(job: Job): void {
    const at = this.short.findIndex(({ arrival }) => arrival > job.arrival);
    this.short.splice(at < 0 ? this.short.length : at, 0, job);
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    setImmediate(() => this.takeTurn());
  }

  private takeTurn(): void {
    this.isScheduled = false;
    this.spent = 0;
    this.spentUrgently = 0;
    const job = this.long[0];
    if (job?.isAwaiting === false) {
      this.runSlice(job);
      this.spent = job.kind === 'exclusive' ? TURN_COST_MAX : LONG_SLICE_COST;
    }
    this.runShort();
  }

  private runShort(): void {
    if (this.isRunning) return;
    while (this.short.length > 0 && this.long[0]?.kind !== 'exclusive') {
      const { spent } = this;
      const isUrgent = this.short[0]?.arrival === URGENT;
      if (isUrgent ? this.spentUrgently >= URGENT_COST_MAX : spent >= TURN_COST_MAX) return;
      this.runSlice(this.short.shift() as Job);
      if (!isUrgent) continue;
      this.spentUrgently += this.spent - spent;
      this.spent = spent;
    }
  }

  private runSlice(job: Job): void {
    this.isRunning = true;
    const { done, value } = job.task.next();
    this.isRunning = false;
    if (done) this.end(job);
    else if (typeof value === 'object') this.await(job, value);
    else if (value === 'exclusive') {
      job.kind = 'exclusive';
      this.long = [job, ...this.long.filter((other) => other !== job)];
    } else if (job.kind === 'short') {
      job.kind = 'long';
      this.long.push(job);
    }
    this.schedule();
  }

  /** Short tasks pass meanwhile, so the index blocks of many requests are read side by side. */
  private await(job: Job, ready: Promise<void>): void {
    job.isAwaiting = true;
    void ready.then(() => {
      job.isAwaiting = false;
      if (job.kind !== 'short') return this.schedule();
      this.enqueue(job);
      this.runShort();
    });
  }

  private end(job: Job): void {
    if (job.kind !== 'short') this.long = this.long.filter((other) => other !== job);
    for (const key of job.keys) if (this.lastByKey.get(key) === job) this.lastByKey.delete(key);
    for (const successor of job.successors) if (--successor.heldKeys === 0) this.enqueue(successor);
  }
}
