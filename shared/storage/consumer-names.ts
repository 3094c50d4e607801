/**
 * Keeps the names of the consumers that have a stored entry, because the indexes hold only hashes. It may
 * have too many: a reader asks the stream index what a name is. All numbers are seqs.
 */
import type { LogRecord } from '#protocol/record';

/** As many as a master has leases for. They take up to 1.5 MB of the checkpoint. */
export const CONSUMER_NAMES_MAX = 10_000;

/** The names, as a part of a checkpoint. */
export interface SavedConsumers {
  readonly names: readonly (readonly [name: string, seq: number])[];
  readonly unknownTo: number;
  readonly omittedTo: number;
}

export class ConsumerNames {
  /** The entries up to this one have not been searched for names. */
  unknownTo = 0;
  /** The last entry whose name found no room. */
  omittedTo = 0;
  /** Called with the bytes that a search has read. */
  onSearched: (bytes: number) => void = () => undefined;
  /** The seq of each consumer's last entry, which may have been truncated since. */
  private readonly newest = new Map<string, number>();

  get names(): string[] {
    return [...this.newest.keys()];
  }

  get saved(): SavedConsumers {
    return { names: [...this.newest], unknownTo: this.unknownTo, omittedTo: this.omittedTo };
  }

  restore({ names, unknownTo, omittedTo }: SavedConsumers): void {
    for (const [name, seq] of names) this.note(name, seq);
    this.unknownTo = unknownTo;
    this.omittedTo = omittedTo;
  }

  /** Takes any entry of the log. */
  add({ stream, seq, position }: Pick<LogRecord, 'stream' | 'seq' | 'position'>): void {
    if (stream !== undefined && (position !== undefined || this.newest.has(stream))) this.note(stream, seq);
  }

  /** Takes the name of a consumer, and the seq of one of its entries. */
  note(name: string, seq: number): void {
    const known = this.newest.get(name);
    if (known === undefined && this.newest.size >= CONSUMER_NAMES_MAX) this.omittedTo = Math.max(this.omittedTo, seq);
    else this.newest.set(name, Math.max(known ?? 0, seq));
  }

  /** The entries above `seq` were searched, by reading so many bytes. */
  markSearched(seq: number, bytes: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
    this.onSearched(bytes);
  }

  truncateAfter(seq: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
  }

  /** @returns whether a name was forgotten */
  dropUpTo(seq: number): boolean {
    const { size } = this.newest;
    for (const [name, newest] of this.newest) if (newest <= seq) this.newest.delete(name);
    return this.newest.size < size;
  }
}
