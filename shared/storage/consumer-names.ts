/**
 * Keeps the names and inputs of the consumers, also after a trim, because the indexes hold only hashes. It may
 * have too many: a reader asks the stream index what a name is. All numbers are seqs.
 */
import { isRetirement } from '#protocol/bookkeeping';
import { type ConsumerInput, consumerInputIn } from '#protocol/consumer-input';
import { entryWithoutHeadersOf, type LogRecord } from '#protocol/record';

/** As many as a master has leases for. They take up to 1.5 MB of the checkpoint. */
export const CONSUMER_NAMES_MAX = 10_000;
/** Characters of all inputs, as JSON. The others are known only while their entries are retained. */
const INPUTS_LENGTH_MAX = 2 * 1024 * 1024;

/** What a consumer's entries have said, and the entry since which that holds. */
export interface ConsumerFacts {
  /** As JSON; null: not known. */
  readonly input: string | null;
  readonly isRetired: boolean;
  readonly since: number;
}

/** `seq`: of its last entry, which may have been truncated since. Releases up to 0.5.0 save no facts. */
export type SavedConsumer = readonly [name: string, seq: number, facts?: ConsumerFacts];

/** The names, as a part of a checkpoint. */
export interface SavedConsumers {
  readonly names: readonly SavedConsumer[];
  readonly unknownTo: number;
  readonly omittedTo: number;
}

const UNKNOWN: ConsumerFacts = { input: null, isRetired: false, since: 0 };

export class ConsumerNames {
  /** The entries up to this one have not been searched for names. */
  unknownTo = 0;
  /** The last entry whose name did not fit. */
  omittedTo = 0;
  /** Called with the bytes that a search has read. */
  onSearched: (bytes: number) => void = () => undefined;
  private readonly known = new Map<string, Required<SavedConsumer>>();
  private inputsLength = 0;
  /** No name has all its entries below this seq. */
  private oldest = 0;

  /** @param trims the seqs below which entries are trimmed, and purged by an operator */
  constructor(
    private readonly trims: () => { readonly first: number; readonly purge: number } = () => ({ first: 1, purge: 1 }),
  ) {}

  get names(): string[] {
    const { purge } = this.trims();
    return this.saved.names.filter(([, seq]) => seq >= purge).map(([name]) => name);
  }

  get saved(): SavedConsumers {
    return { names: [...this.known.values()], unknownTo: this.unknownTo, omittedTo: this.omittedTo };
  }

  restore({ names, unknownTo, omittedTo }: SavedConsumers): void {
    for (const consumer of names) this.note(...consumer);
    this.unknownTo = unknownTo;
    this.omittedTo = omittedTo;
  }

  /** What the entries up to `seq`, which is one of them, have said. A snapshot may have skipped that entry. */
  factsOf(name: string, seq: number): { readonly input: ConsumerInput | null; readonly isRetired: boolean } {
    const [, newest = 0, facts = UNKNOWN] = this.known.get(name) ?? [];
    const { input, isRetired } = facts.since <= seq && seq <= newest ? facts : UNKNOWN;
    return { input: input === null ? null : consumerInputIn(input), isRetired };
  }

  /** Takes any entry of the log. */
  add({ stream, seq, position, bytes }: Pick<LogRecord, 'stream' | 'seq' | 'position' | 'bytes'>): void {
    if (stream === undefined || (position === undefined && !this.known.has(stream))) return;
    const entry = entryWithoutHeadersOf(bytes);
    const input = position === undefined ? null : JSON.stringify(consumerInputIn(entry.message));
    this.note(stream, seq, { input, isRetired: isRetirement(entry), since: seq });
  }

  /** Takes the name of a consumer, the seq of one of its entries, and what holds as of that entry. */
  note(name: string, seq: number, said: ConsumerFacts = UNKNOWN): void {
    if (!this.known.has(name) && !this.makeRoom(seq)) return;
    const [, newest, old] = this.known.get(name) ?? [name, 0, UNKNOWN];
    const input = said.input ?? old.input;
    const isNews = said.since > 0 && seq >= newest && (input !== old.input || said.isRetired !== old.isRetired);
    this.forget(name);
    const fits = this.inputsLength + (input?.length ?? 0) <= INPUTS_LENGTH_MAX;
    const facts = isNews ? { ...said, input: fits ? input : null } : old;
    this.inputsLength += facts.input?.length ?? 0;
    this.oldest = Math.min(this.oldest, seq);
    this.known.set(name, [name, Math.max(newest, seq), facts]);
  }

  /** The entries above `seq` were searched, by reading so many bytes. */
  markSearched(seq: number, bytes: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
    this.onSearched(bytes);
  }

  truncateAfter(seq: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
    for (const [name, , facts] of this.saved.names.filter(([, newest]) => newest > seq)) {
      this.forget(name);
      this.note(name, seq, facts !== undefined && facts.since <= seq ? facts : UNKNOWN);
    }
  }

  /** Forgets the consumers whose last entry is below `seq`. @returns whether there was one */
  purgeBelow(seq: number): boolean {
    const { size } = this.known;
    for (const [name, newest] of this.known.values()) if (newest < seq) this.forget(name);
    return this.known.size < size;
  }

  /** A name without a retained entry gives way to a newer one. */
  private makeRoom(seq: number): boolean {
    if (this.known.size < CONSUMER_NAMES_MAX) return true;
    const below = Math.min(this.trims().first, seq);
    for (const [name, newest] of this.oldest < below ? this.known.values() : [])
      if (newest < below) return this.forget(name);
    this.oldest = Math.max(this.oldest, below);
    this.omittedTo = Math.max(this.omittedTo, seq);
    return false;
  }

  private forget(name: string): boolean {
    this.inputsLength -= this.known.get(name)?.[2].input?.length ?? 0;
    return this.known.delete(name);
  }
}
