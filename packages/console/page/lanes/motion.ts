/**
 * Interpolates the positions that the lanes show between two states of the cluster, which arrive about ten
 * times a second. The caller passes the time, so this file reads no clock.
 *
 * All positions move by the same fraction, so an order among them (commit ≤ applied ≤ head) holds at every
 * moment. If any position decreases, all of them jump, because a truncation must not look like a slow shrink.
 */
export type Positions = ReadonlyMap<string, number>;

/** The usual interval between two states, in milliseconds. */
const USUAL_MS = 100;
/**
 * The longest duration of a movement. Below this limit, a movement lasts as long as the interval between the
 * last two states.
 */
const DURATION_MS_MAX = 250;
const FRAME_MS = 16;

export class Motion {
  private from: Positions = new Map();
  private to: Positions = new Map();
  private startedAt = Number.NEGATIVE_INFINITY;
  private durationMs = USUAL_MS;

  /** @param isSmooth returns false if the user prefers reduced motion, in which case positions jump */
  constructor(private readonly isSmooth: () => boolean) {}

  /** Starts a movement from the shown positions to `to`. A position with a new name is shown at once. */
  move(to: Positions, now: number): void {
    const shown = this.at(now);
    const sinceLast = now - this.startedAt;
    const wasIdle = sinceLast > DURATION_MS_MAX * 4;
    const jumps = !this.isSmooth() || wasIdle || hasDecrease(shown, to);
    this.from = jumps ? to : new Map([...to].map(([name, position]) => [name, shown.get(name) ?? position]));
    this.to = to;
    this.durationMs = Math.min(DURATION_MS_MAX, Math.max(FRAME_MS, sinceLast));
    this.startedAt = now;
  }

  /** Returns the positions to show at `now`, which may be fractional. */
  at(now: number): Positions {
    const progress = this.progressAt(now);
    if (progress === 1) return this.to;
    return new Map(
      [...this.to].map(([name, to]) => [
        name,
        positionOf(this.from, name) + (to - positionOf(this.from, name)) * progress,
      ]),
    );
  }

  isMoving(now: number): boolean {
    return this.progressAt(now) < 1 && [...this.to].some(([name, to]) => positionOf(this.from, name) !== to);
  }

  private progressAt(now: number): number {
    return Math.min(1, Math.max(0, (now - this.startedAt) / this.durationMs));
  }
}

function hasDecrease(from: Positions, to: Positions): boolean {
  return [...to].some(([name, position]) => position < positionOf(from, name));
}

function positionOf(positions: Positions, name: string): number {
  return positions.get(name) ?? 0;
}
