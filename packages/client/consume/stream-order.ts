/**
 * Schedules the steps of a batch under `concurrency`: several run at once, but those of one stream run in
 * order. A step is one entry or one atomic append (see steps.ts).
 */
import type { Step } from './steps';

interface Task {
  readonly step: Step;
  /** The next task in each of the step's streams. */
  readonly successors: Task[];
  /** The number of unfinished predecessors. */
  blockers: number;
}

/** Returns the streams of a step's entries. Entries without a stream count as the one stream `undefined`. */
export function streamsOf({ entries }: Step): Set<string | undefined> {
  return new Set(entries.map(({ stream }) => stream));
}

/**
 * Runs `work` for each step, at most `concurrency` at a time, and resolves when all are done. A step is ready
 * once all earlier steps that share a stream with it are done. The ready step with the lowest seq starts
 * first.
 * @param work must not reject
 */
export function inStreamOrder(
  steps: readonly Step[],
  concurrency: number,
  work: (step: Step) => Promise<void>,
): Promise<void> {
  // The ready tasks are sorted by descending seq, so that `pop` returns the lowest.
  const ready = tasksOf(steps)
    .filter(({ blockers }) => blockers === 0)
    .reverse();
  let running = 0;
  return new Promise((resolve) => {
    const run = async ({ step, successors }: Task): Promise<void> => {
      running += 1;
      await work(step);
      running -= 1;
      for (const next of successors) {
        next.blockers -= 1;
        if (next.blockers === 0)
          ready.splice(ready.findLastIndex((task) => task.step.seq > next.step.seq) + 1, 0, next);
      }
      fill();
    };
    const fill = (): void => {
      while (running < concurrency && ready.length > 0) void run(ready.pop() as Task);
      if (running === 0) resolve();
    };
    fill();
  });
}

function tasksOf(steps: readonly Step[]): Task[] {
  const lastOf = new Map<string | undefined, Task>();
  return steps.map((step) => {
    const task: Task = { step, successors: [], blockers: 0 };
    for (const stream of streamsOf(step)) {
      if (lastOf.has(stream)) task.blockers += 1;
      lastOf.get(stream)?.successors.push(task);
      lastOf.set(stream, task);
    }
    return task;
  });
}
