/**
 * Spreads work for the core over turns of the event loop, in order. The queue is normally empty, and
 * a task runs within the call. Once a turn has had its share, tasks wait for the next one. They also wait
 * behind a task whose index blocks are being read.
 */
import type { NewEntry } from '#protocol/entry';

/** Does some work and returns its cost, in the unit of `costOf`. Never throws. */
export type Task = () => number;

/** Some 20 ms of work, and 60 ms when each entry is an event of its own. */
export const TURN_COST_MAX = 2_048;

/** One for each entry, and one for each 1,024 UTF-16 units of its message. */
export function costOf(entries: readonly NewEntry[]): number {
  return entries.reduce((cost, { message }) => cost + 1 + (message.length >> 10), 0);
}

export class TurnQueue {
  private readonly tasks: Task[] = [];
  private spent = 0;
  private isScheduled = false;
  private isHeld = false;

  private get hasRoom(): boolean {
    return this.tasks.length === 0 && this.spent < TURN_COST_MAX && !this.isHeld;
  }

  /** Whether tasks wait for the disk. */
  get isWaiting(): boolean {
    return this.isHeld;
  }

  /** Ends a task with `rest`: at once, or when `ready` has resolved, and no other task before it. */
  after(ready: Promise<void> | null, rest: Task): number {
    if (ready === null) return rest();
    this.isHeld = true;
    void ready.then(() => {
      this.isHeld = false;
      this.spend(rest());
      this.runTasks();
    });
    return 0;
  }

  private spend(cost: number): void {
    this.spent += cost;
    this.schedule();
  }

  /** Runs the task now if there is room, and otherwise after those that wait. */
  run(task: Task): void {
    if (this.hasRoom) this.spend(task());
    else this.push(task);
  }

  /** Defers the task. It runs after those that wait. */
  push(task: Task): void {
    this.tasks.push(task);
    this.schedule();
  }

  /** Defers the task. It runs before any other. */
  pushFirst(task: Task): void {
    this.tasks.unshift(task);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    setImmediate(() => this.takeTurn());
  }

  private takeTurn(): void {
    this.isScheduled = false;
    this.spent = 0;
    this.runTasks();
  }

  private runTasks(): void {
    while (this.spent < TURN_COST_MAX && this.tasks.length > 0 && !this.isHeld)
      this.spend((this.tasks.shift() as Task)());
  }
}
