/** Runs several steps at once, but those of one stream in order. */
import type { Step } from './steps';

interface Task {
  readonly step: Step;
  /** The next task of each of its streams. */
  readonly successors: Task[];
  /** Number of unfinished predecessors. */
  blockers: number;
}

/** Entries without a stream count as one stream. */
export function streamsOf({ entries }: Step): Set<string | undefined> {
  return new Set(entries.map(({ stream }) => stream));
}

/**
 * A step starts once all earlier ones that share a stream with it are done, the lowest seq first.
 * @param work must not reject
 */
export function inStreamOrder(
  steps: readonly Step[],
  concurrency: number,
  work: (step: Step) => Promise<void>,
): Promise<void> {
  // By descending seq.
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
