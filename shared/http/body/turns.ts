/**
 * Limits how many bytes of bodies are parsed in one turn of the event loop, in the order of their arrival.
 *
 * Otherwise a busy master parses every waiting request before it learns of a finished sync or an ack.
 * Parsing, syncing and replicating then alternate instead of overlapping, and all waiting entries are
 * objects on the heap instead of bytes.
 */

/** A few milliseconds of work. A batch takes several turns, so it still has over a thousand entries. */
export const TURN_BYTES = 64 * 1024;

export class ParseTurns {
  private spent = 0;
  private isTurnOpen = false;
  private holds = 0;
  private readonly waiting: { readonly bytes: number; readonly admit: () => void }[] = [];

  /** Calls `admit` at once if this turn has room, and otherwise in a later one. */
  enter(bytes: number, admit: () => void): void {
    this.waiting.push({ bytes, admit });
    this.admitSome();
  }

  /** Admits no body until `done` settles. */
  async holdUntil(done: Promise<void>): Promise<void> {
    this.holds += 1;
    try {
      await done;
    } finally {
      this.holds -= 1;
      this.admitSome();
    }
  }

  private admitSome(): void {
    while (this.spent < TURN_BYTES && this.holds === 0) {
      const next = this.waiting.shift();
      if (next === undefined) break;
      this.spent += next.bytes;
      next.admit();
    }
    if (this.isTurnOpen || this.spent === 0) return;
    this.isTurnOpen = true;
    setImmediate(() => {
      this.isTurnOpen = false;
      this.spent = 0;
      this.admitSome();
    });
  }
}
