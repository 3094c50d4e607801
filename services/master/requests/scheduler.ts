/**
 * Shares the master's event loop among requests, so that heartbeats, syncs and acks can run between them.
 *
 * Each request is one *task*: a generator that parses the body, prefetches index blocks and submits the units
 * to the core. A *slice* is the work of a task up to its next `yield`. Each *turn* of the event loop has a
 * budget, which tasks use up by calling `spend`.
 *
 * - Tasks start in order of arrival while the turn has budget left, so `run` normally starts its task at
 *   once. Any other task waits with its body unparsed, which takes a fraction of the memory of the parsed
 *   entries.
 * - A task is *short* until it ends a slice with a plain `yield`, and *long* from then on. Long tasks
 *   continue one at a time, with one slice per turn.
 * - Tasks that share a key never overlap. That keeps the requests of a producer, or of a connection, in
 *   order.
 * - Urgent tasks overtake the waiting ones, and have a budget of their own.
 */
import type { NewEntry } from '#protocol/entry';

/** Work that yields wherever the event loop may take a turn. */
export type Sliced<Result> = Generator<undefined, Result, void>;

/**
 * The work for one request. A task must not throw, and can yield three things:
 *
 * - `undefined` ends the slice.
 * - A promise makes the task wait for it. The promise must not reject.
 * - `exclusive` ends the slice, and holds back all other tasks until this one has ended.
 */
export type Task = Generator<undefined | Promise<void> | 'exclusive', void, void>;

/**
 * The budget of a turn. It amounts to about 20 ms of work, or 60 ms if each entry reaches the core as a
 * separate `append` event.
 */
export const TURN_COST_MAX = 2_048;
/**
 * Parsing this many bytes uses up one unit of the budget. A busy master thus handles finished syncs and acks
 * after every 64 KiB, so that parsing, syncing and replicating overlap.
 */
export const BYTES_PER_COST = 32;
/**
 * The cost of a long task's slice. It leaves half of the budget for short tasks, so that neither kind
 * starves.
 */
const LONG_SLICE_COST = TURN_COST_MAX / 2;
/**
 * The budget for the urgent tasks of a turn. It is separate, so that neither they nor the other tasks starve.
 */
const URGENT_COST_MAX = TURN_COST_MAX / 2;
/** The `arrival` of an urgent job. */
const URGENT = 0;

/**
 * Returns the cost of appending the entries: 1 for each entry, plus 1 for each 1,024 UTF-16 units of its
 * message.
 */
export function costOf(entries: readonly NewEntry[]): number {
  return entries.reduce((cost, { message }) => cost + 1 + (message.length >> 10), 0);
}

// biome-ignore lint/correctness/useYield: it ends with its first slice
export function* oneSlice(work: () => void): Task {
  work();
}

/** A task, together with its state in the scheduler. */
interface Job {
  readonly task: Task;
  readonly keys: readonly unknown[];
  /** The job's number in the order of arrival, by which the queue of short jobs is sorted. */
  readonly arrival: number;
  kind: 'short' | 'long' | 'exclusive';
  /** The jobs that wait for this one: for each of its keys, the next job with that key. */
  readonly successors: Job[];
  /** The number of this job's keys that earlier jobs still hold. The job can start when this is 0. */
  blockedKeys: number;
  /** True while the task waits for a promise that it has yielded. */
  isAwaiting: boolean;
}

function jobOf(task: Task, kind: Job['kind'], arrival = URGENT, keys: Job['keys'] = []): Job {
  return { task, keys, arrival, kind, successors: [], blockedKeys: 0, isAwaiting: false };
}

export class Scheduler {
  /** The short jobs that are ready to run, with the urgent ones first. */
  private readonly short: Job[] = [];
  /** The long and exclusive jobs, with the exclusive ones first. Only the first job runs. */
  private long: Job[] = [];
  private readonly lastByKey = new Map<unknown, Job>();
  private arrivals = 0;
  private spent = 0;
  private spentUrgently = 0;
  private isScheduled = false;
  private isRunning = false;

  /**
   * Runs the task as soon as the budget allows, and after all earlier tasks that share a key with it.
   * @param keys distinct values, of which an undefined one is ignored
   */
  run(task: Task, ...keys: unknown[]): void {
    const job = jobOf(task, 'short', ++this.arrivals, keys);
    for (const key of keys) {
      if (key === undefined) continue;
      const predecessor = this.lastByKey.get(key);
      this.lastByKey.set(key, job);
      predecessor?.successors.push(job);
      if (predecessor !== undefined) job.blockedKeys += 1;
    }
    if (job.blockedKeys === 0) this.short.push(job);
    this.runShort();
  }

  /**
   * Runs the task ahead of the waiting ones. This is for a source that submits one task at a time, because
   * each of its tasks would otherwise wait for the whole backlog.
   */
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
   * Inserts a job into the queue in order of arrival. A job that has waited for a key or a promise thus keeps
   * its position. Otherwise each request of a producer would wait for the whole backlog again.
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
      // Move the cost of the slice from the ordinary budget to the urgent one.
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

  /**
   * Suspends a job until `ready` resolves. Unless the job is exclusive, short tasks run meanwhile, so the
   * index blocks of many requests are read concurrently.
   */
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
    for (const successor of job.successors) if (--successor.blockedKeys === 0) this.enqueue(successor);
  }
}
