/**
 * Keeps the names of the log's consumers for `GET /consumers`, because the indexes hold only hashes of names.
 * It also keeps each consumer's *input*: the selection of entries that the consumer reads. Both outlive a
 * trim. But a node that joins after all of a consumer's entries were trimmed does not learn its name.
 *
 * The list may have stale names, for example after a truncation, so a reader checks each name against the
 * stream index. Entries are identified by seq here, not by record index.
 */
import { isRetirement } from '#protocol/bookkeeping';
import { type ConsumerInput, consumerInputIn } from '#protocol/consumer-input';
import { entryWithoutHeadersOf, type LogRecord } from '#protocol/record';

/**
 * The maximum number of names, which equals the number of consumer leases that a master can track. The names
 * take up to 1.5 MB of the checkpoint.
 */
export const CONSUMER_NAMES_MAX = 10_000;
/**
 * The maximum total length of all inputs, in characters of JSON. An input that does not fit is known only
 * while the entry that states it is retained.
 */
const INPUTS_LENGTH_MAX = 2 * 1024 * 1024;

/** The state of a consumer according to its entries. */
export interface ConsumerFacts {
  /** The consumer's input as JSON, or null if it is not known. */
  readonly input: string | null;
  /**
   * True if the consumer's last entry is the fence of `rlog consumer retire`. Such a consumer is not listed.
   */
  readonly isRetired: boolean;
  /** The seq of the entry from which these facts hold, or 0 if nothing is known. */
  readonly since: number;
}

/**
 * A consumer as it is saved. `seq` is the seq of its last entry, which may have been truncated since.
 * Releases up to 0.5.0 save no facts.
 */
export type SavedConsumer = readonly [name: string, seq: number, facts?: ConsumerFacts];

/** The state of `ConsumerNames`, as a checkpoint saves it. */
export interface SavedConsumers {
  readonly names: readonly SavedConsumer[];
  readonly unknownTo: number;
  readonly omittedTo: number;
}

const UNKNOWN: ConsumerFacts = { input: null, isRetired: false, since: 0 };

export class ConsumerNames {
  /**
   * The entries up to this seq have yet to be searched for names, for example after a lost checkpoint. The
   * first request for the list starts that search.
   */
  unknownTo = 0;
  /** The seq of the last entry whose name was omitted because the list was full, or 0 if none was. */
  omittedTo = 0;
  /** Called with the number of bytes that a step of the search has read. */
  onSearched: (bytes: number) => void = () => undefined;
  private readonly known = new Map<string, Required<SavedConsumer>>();
  private inputsLength = 0;
  /**
   * No known consumer has its last entry below this seq. With this bound, `makeRoom` can skip a scan that
   * would find no name to evict.
   */
  private oldest = 0;

  /**
   * @param trims returns the seq below which entries are trimmed (`first`), and the seq below which an
   * operator has purged them (`purge`)
   */
  constructor(
    private readonly trims: () => { readonly first: number; readonly purge: number } = () => ({ first: 1, purge: 1 }),
  ) {}

  /** The known names, except those whose last entry is purged. */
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

  /**
   * Returns the consumer's state as of its entry `seq`. The input is null if the saved facts do not cover
   * that entry, for example because this store has skipped the entry by installing a snapshot.
   */
  factsOf(name: string, seq: number): { readonly input: ConsumerInput | null; readonly isRetired: boolean } {
    const [, newest = 0, facts = UNKNOWN] = this.known.get(name) ?? [];
    const { input, isRetired } = facts.since <= seq && seq <= newest ? facts : UNKNOWN;
    return { input: input === null ? null : consumerInputIn(input), isRetired };
  }

  /** Notes an appended record if it stores a consumer's position, or is in the stream of a known consumer. */
  add({ stream, seq, position, bytes }: Pick<LogRecord, 'stream' | 'seq' | 'position' | 'bytes'>): void {
    if (stream === undefined || (position === undefined && !this.known.has(stream))) return;
    const entry = entryWithoutHeadersOf(bytes);
    const input = position === undefined ? null : JSON.stringify(consumerInputIn(entry.message));
    this.note(stream, seq, { input, isRetired: isRetirement(entry), since: seq });
  }

  /**
   * Notes that the entry `seq` belongs to the consumer `name`. `stated` is the consumer's state as of that
   * entry. If it has no input, as for a fence, the known input is kept.
   */
  note(name: string, seq: number, stated: ConsumerFacts = UNKNOWN): void {
    if (!this.known.has(name) && !this.makeRoom(seq)) return;
    const [, newest, old] = this.known.get(name) ?? [name, 0, UNKNOWN];
    const input = stated.input ?? old.input;
    // Entries are not always noted in order, and the search for names states no facts. Neither an older entry
    // nor a bare name may replace the known facts.
    const statesNewestFacts = stated.since > 0 && seq >= newest;
    // An entry that only repeats the facts leaves `since` as it is, so that they still cover the earlier
    // entries.
    const hasChanged = statesNewestFacts && (input !== old.input || stated.isRetired !== old.isRetired);
    this.forget(name);
    const fits = this.inputsLength + (input?.length ?? 0) <= INPUTS_LENGTH_MAX;
    const facts = hasChanged ? { ...stated, input: fits ? input : null } : old;
    this.inputsLength += facts.input?.length ?? 0;
    this.oldest = Math.min(this.oldest, seq);
    this.known.set(name, [name, Math.max(newest, seq), facts]);
  }

  /**
   * Notes that all entries above `seq` have been searched, and that this step of the search has read `bytes`.
   */
  markSearched(seq: number, bytes: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
    this.onSearched(bytes);
  }

  /**
   * Adapts the list to a truncation after `seq`. A consumer whose last entry was removed may have earlier
   * entries, so its name stays, with `seq` as an upper bound of its last entry. Its facts are discarded if
   * they come from a removed entry.
   */
  truncateAfter(seq: number): void {
    this.unknownTo = Math.min(this.unknownTo, seq);
    for (const [name, , facts] of this.saved.names.filter(([, newest]) => newest > seq)) {
      this.forget(name);
      this.note(name, seq, facts !== undefined && facts.since <= seq ? facts : UNKNOWN);
    }
  }

  /** Forgets the consumers whose last entry is below `seq`, and returns whether there were any. */
  purgeBelow(seq: number): boolean {
    const { size } = this.known;
    for (const [name, newest] of this.known.values()) if (newest < seq) this.forget(name);
    return this.known.size < size;
  }

  /**
   * Returns whether there is room for a new name, which was found in the entry `seq`. A full list evicts one
   * older name that has no retained entry.
   */
  private makeRoom(seq: number): boolean {
    if (this.known.size < CONSUMER_NAMES_MAX) return true;
    const below = Math.min(this.trims().first, seq);
    if (this.oldest < below) {
      for (const [name, newest] of this.known.values()) {
        if (newest >= below) continue;
        this.forget(name);
        return true;
      }
    }
    this.oldest = Math.max(this.oldest, below);
    this.omittedTo = Math.max(this.omittedTo, seq);
    return false;
  }

  private forget(name: string): void {
    this.inputsLength -= this.known.get(name)?.[2].input?.length ?? 0;
    this.known.delete(name);
  }
}
