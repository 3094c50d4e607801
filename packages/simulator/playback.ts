/**
 * Lets simulated time pass, as far as somebody wants to see it: `npm run sim` at once to the end, the
 * lab by moments or by single events.
 *
 * What is done to a world is its course: a generator that acts, yields the time until which the world
 * is left alone, and acts again then. Nothing that happens depends on how far the caller goes at once.
 */
import type { Timeline } from '#simulator/timeline';

/** Yields the simulated time of its next act, in milliseconds. */
export type Course = Generator<number, void, void>;

export class Playback {
  /** The course has ended: time does not pass any more. */
  isOver = false;
  private nextActAt: number;

  constructor(
    private readonly timeline: Timeline,
    private readonly course: Course,
  ) {
    this.nextActAt = timeline.now;
  }

  /** Runs up to `end`, in milliseconds, or to the end of the course. */
  runUntil(end: number): void {
    let isMore = true;
    while (isMore) isMore = this.step(end);
  }

  /** Runs one event or act, if it is due by `end`. @returns false: none was, or the course is over */
  step(end: number): boolean {
    if (this.isOver || end < this.timeline.now) return false;
    if (this.timeline.runNext(Math.min(this.nextActAt, end))) return true;
    if (this.nextActAt > end) return false;
    const next = this.course.next();
    if (next.done === true) this.isOver = true;
    else this.nextActAt = next.value;
    return !this.isOver;
  }
}
