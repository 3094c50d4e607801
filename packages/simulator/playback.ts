/**
 * Advances simulated time as far as the caller asks. `npm run sim` runs to the end at once, while the
 * console's lab advances by short intervals or by single events.
 *
 * A *course* is the script of a run. It is a generator that acts on the world, yields the time of its next
 * act, and is resumed at that time. In between, the timeline runs its events. The run is the same however the
 * caller divides it into steps.
 */
import type { Timeline } from '#simulator/timeline';

/** The script of a run. It yields the simulated time of its next act, in milliseconds. */
export type Course = Generator<number, void, void>;

export class Playback {
  /** True once the course has ended. Time then stands still. */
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

  /**
   * Runs the next event or act, if it is due by `end`. Returns false if none was due, or the course is over.
   */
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
