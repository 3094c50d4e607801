/**
 * Moves the shown positions of the log smoothly between two states, which come some ten times a
 * second. Pure: time is an argument.
 *
 * All positions move by the same fraction, so an order among them (commit ≤ applied ≤ head) holds at every
 * moment. A position that becomes smaller jumps, because a truncation must not look like a slow shrink.
 */
export type Positions = ReadonlyMap<string, number>;

/** Between two states, in ms: what is usual when no two have been seen, and the longest to spread. */
const USUAL_MS = 100;
const SPREAD_MS_MAX = 250;

export class Motion {
  private from: Positions = new Map();
  private to: Positions = new Map();
  private startedAt = Number.NEGATIVE_INFINITY;
  private lengthMs = USUAL_MS;

  /** @param isSmooth false: jump, for people who asked for less motion */
  constructor(private readonly isSmooth: () => boolean) {}

  /** New positions have come. Those of unknown names are shown at once. */
  move(to: Positions, now: number): void {
    const shown = this.at(now);
    const sinceLast = now - this.startedAt;
    const jumps = !this.isSmooth() || sinceLast > SPREAD_MS_MAX * 4 || [...to].some(([name, p]) => p < at(shown, name));
    this.from = jumps ? to : new Map([...to].map(([name, position]) => [name, shown.get(name) ?? position]));
    this.to = to;
    this.lengthMs = Math.min(SPREAD_MS_MAX, Math.max(16, sinceLast));
    this.startedAt = now;
  }

  /** With fractions. */
  at(now: number): Positions {
    const part = this.partAt(now);
    if (part === 1) return this.to;
    return new Map([...this.to].map(([name, to]) => [name, at(this.from, name) + (to - at(this.from, name)) * part]));
  }

  isMoving(now: number): boolean {
    return this.partAt(now) < 1 && [...this.to].some(([name, to]) => at(this.from, name) !== to);
  }

  private partAt(now: number): number {
    return Math.min(1, Math.max(0, (now - this.startedAt) / this.lengthMs));
  }
}

function at(positions: Positions, name: string): number {
  return positions.get(name) ?? 0;
}
