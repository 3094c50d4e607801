/** Counts the work of a soak, and decides which failures a fault explains. */
import { Refusal } from './requests';

export class Tally {
  /** Whether the work that runs now has faults beside it. */
  hasFaults = false;
  private readonly done = new Map<string, number>();
  private explained = 0;

  /** Runs and counts one piece of work. Rejects if the work fails, unless a fault explains that. */
  async count(kind: string, where: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
      this.done.set(kind, (this.done.get(kind) ?? 0) + 1);
    } catch (error) {
      if (!(this.hasFaults && isOutage(error)))
        throw new Error(`one of the ${kind} failed at ${where}: ${String(error)}`, { cause: error });
      this.explained += 1;
    }
  }

  get summary(): string {
    const kinds = [...this.done].map(([kind, count]) => `${count} ${kind}`);
    return `${kinds.join(', ')}; the faults made ${this.explained} more requests fail`;
  }
}

/**
 * A node that changes its role or has no master answers 503, and breaks off the responses that it is sending.
 */
function isOutage(error: unknown): boolean {
  if (error instanceof Refusal) return error.status === 503 && !error.isOverloaded;
  return error instanceof Error && 'code' in error && error.code === 'ECONNRESET';
}
