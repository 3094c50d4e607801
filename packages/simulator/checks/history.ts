/**
 * Records the appends of the clients and the answers to them, and compares both with the logs. It serves the
 * simulation and the chaos run. Every entry has a unique text, which identifies the append that it came from.
 * The first broken rule throws a `Violation` (README.md lists all rules):
 *
 * - S2: The seqs of the final log have no gaps.
 * - S4: An append that a majority acknowledged is in the final log, at the acknowledged seq. In a run with
 *   only one master and no lost store, this holds for any `w`.
 * - S5: One id and text make one entry, and all acknowledgements name the same seq. A second entry is allowed
 *   only once the id may have been forgotten (ID_RETENTION).
 * - S7: An append whose every attempt was refused is in no log, now or later.
 * - expectedSeq: An append with an expected seq directly follows that seq. One reign acknowledges at most one
 *   of the appends that expect the same seq.
 * - order: An append gets a higher seq than every append that a majority acknowledged before it began.
 * - linearizable: A linearizable read shows every append that a majority acknowledged before it began.
 * - U1: The entries of a bulk append are numbered as one unit.
 * - V2: An entry with an expected version gets the next version.
 *
 * Once a run has given up its guarantee (guarantee-ledger.ts), only S7, expectedSeq, U1 and V2 are checked.
 * After a disk was rolled back, `ledger.hasNoRollback` is false and one check remains: a reign acknowledges
 * at most one append per expected seq.
 */
import type { Entry, NewEntry } from '#protocol/entry';
import { GuaranteeLedger } from './guarantee-ledger';
import { Violation } from './violation';

/** The fields that a client gives an entry, besides its id and its text. */
export type Line = Omit<NewEntry, 'id' | 'message'>;

/** One append of a client, with all of its attempts. No other operation uses the same texts. */
export interface Operation {
  readonly texts: readonly string[];
  /** The fields of each text's entry. The array is empty for a plain append. */
  readonly lines: readonly Line[];
  /** The seq that the append must directly follow, or null if it has no such condition. */
  readonly expectedSeq: number | null;
  /** The highest seq that was safely acknowledged when the append began. Its own seqs must be higher. */
  readonly floor: number;
  /** The numbers of attempts that were sent, and that were refused. */
  attempts: number;
  refusals: number;
  /** The seq of the append's last entry once a majority has acknowledged it, and 0 until then. */
  seq: number;
}

interface Acknowledgement {
  /** The seq of the append's last entry. */
  readonly seq: number;
  /** The append is guaranteed to survive, because a majority acknowledged it or this run loses nothing. */
  readonly isSafe: boolean;
  /** The reign of the master that acknowledged the append, if it is known. */
  readonly reign?: string;
}

export class History {
  acknowledged = 0;
  refused = 0;
  unknown = 0;
  private readonly operations = new Map<string, Operation>();
  /** The texts that have appeared in some node's log. */
  private readonly appeared = new Set<string>();
  private highestSafe = 0;
  /** The acknowledged appends that had an expected seq, by reign and expected seq. */
  private readonly conditionalAppends = new Map<string, Operation>();

  /** @param idRetention the log must remember an id for at least this many entries */
  constructor(
    private readonly ledger = new GuaranteeLedger(),
    private readonly idRetention = Number.POSITIVE_INFINITY,
  ) {}

  begin(texts: readonly string[], expectedSeq: number | null = null, lines: readonly Line[] = []): Operation {
    const operation = { texts, lines, expectedSeq, floor: this.highestSafe, attempts: 0, refusals: 0, seq: 0 };
    for (const text of texts) this.operations.set(text, operation);
    return operation;
  }

  try(operation: Operation): void {
    operation.attempts += 1;
  }

  /** Records that an attempt was refused, which promises that this attempt is in no log. */
  recordRefused(operation: Operation): void {
    this.refused += 1;
    operation.refusals += 1;
    if (!this.ledger.hasNoRollback) return;
    for (const text of operation.texts) if (this.appeared.has(text)) this.checkOrigin(text, operation);
  }

  recordUnknown(): void {
    this.unknown += 1;
  }

  recordAcknowledged(operation: Operation, { seq, isSafe, reign = '' }: Acknowledgement): void {
    this.acknowledged += 1;
    if (operation.expectedSeq !== null) this.checkOnlyOne(operation, operation.expectedSeq, reign);
    if (!isSafe || !this.ledger.isGuaranteed) return;
    if (operation.seq !== 0 && operation.seq !== seq && Math.abs(seq - operation.seq) < this.idRetention)
      throw new Violation('S5', `${operation.texts[0]} is acknowledged as ${operation.seq} and as ${seq}`);
    this.checkFloor(operation, seq - operation.texts.length + 1);
    operation.seq = seq;
    this.highestSafe = Math.max(this.highestSafe, seq);
  }

  /** Checks an entry that has appeared in some node's log against the append that it came from. */
  recordEntry({ message, seq, part, stream, version }: Entry): void {
    if (!this.ledger.hasNoRollback) return;
    const operation = this.operations.get(message);
    if (operation === undefined) throw new Violation('S7', `nobody has asked to append ${message.slice(0, 80)}`);
    this.appeared.add(message);
    this.checkOrigin(message, operation);
    const { expectedSeq, texts, lines } = operation;
    const at = texts.indexOf(message);
    if (expectedSeq !== null && seq !== expectedSeq + 1 + at)
      throw new Violation('expectedSeq', `${message} has seq ${seq}, and was to follow ${expectedSeq}`);
    const [number, count] = part ?? [1, 1];
    if (number !== at + 1 || count !== texts.length)
      throw new Violation(
        'U1',
        `line ${at + 1} of ${texts.length} is stored at seq ${seq} as part ${number} of ${count}`,
      );
    const { stream: asked, expectedVersion } = lines[at] ?? {};
    if (stream !== asked || (expectedVersion !== undefined && version !== expectedVersion + 1))
      throw new Violation('V2', `seq ${seq} expected ${asked} at ${expectedVersion}, and is ${stream} ${version}`);
  }

  /** Begins a linearizable read. Returns the `floor` that the caller must pass to `endRead`. */
  beginRead(): number {
    return this.highestSafe;
  }

  /**
   * Checks that a read which showed the entries up to `head` includes all that was acknowledged before it
   * began.
   */
  endRead(floor: number, head: number): void {
    // `highestSafe` is below `floor` only if `forget` was called during the read.
    if (this.ledger.isGuaranteed && head < Math.min(floor, this.highestSafe))
      throw new Violation('linearizable', `a read shows entries up to ${head}, and ${floor} was acknowledged before`);
  }

  /** Whether the append with this text was safely acknowledged, and is still guaranteed to survive. */
  mustSurvive(text: string): boolean {
    return this.ledger.isGuaranteed && (this.operations.get(text)?.seq ?? 0) > 0;
  }

  /** Forgets all acknowledgements. It is called when every store was lost at once, so no append survives. */
  forget(): void {
    this.highestSafe = 0;
    for (const operation of this.operations.values()) {
      operation.seq = 0;
      Object.assign(operation, { floor: 0 });
    }
  }

  /** Checks the final log against all operations. */
  judge(log: readonly Entry[]): void {
    const seqsByText = new Map<string, readonly number[]>();
    for (const [at, { seq, message, position, type }] of log.entries()) {
      if (seq !== at + 1) throw new Violation('S2', `seq ${seq} is in place ${at + 1}`);
      // The client library chooses the texts of a consumer's own entries.
      if ((position !== undefined || type === 'rlog.fence') && !this.operations.has(message)) continue;
      const former = seqsByText.get(message) ?? [];
      if (former.some((formerSeq) => seq - formerSeq < this.idRetention))
        throw new Violation('S5', `${message} is in the log as ${former} and as ${seq}`);
      seqsByText.set(message, [...former, seq]);
      const operation = this.operations.get(message);
      if (operation === undefined) throw new Violation('S7', `nobody has asked to append ${message.slice(0, 80)}`);
      this.checkOrigin(message, operation);
      this.checkFloor(operation, seq);
    }
    for (const operation of this.operations.values()) this.judgeOperation(operation, seqsByText);
  }

  private judgeOperation({ texts, seq }: Operation, seqsByText: ReadonlyMap<string, readonly number[]>): void {
    if (seq !== 0) {
      for (const [at, text] of texts.entries()) {
        const expected = seq - texts.length + 1 + at;
        if (seqsByText.get(text)?.includes(expected) !== true)
          throw new Violation(
            'S4',
            `${text} was acknowledged as ${expected} and is ${seqsByText.get(text) ?? 'not there'}`,
          );
      }
    }
  }

  /** Checks that the reign has acknowledged no other append with the same expected seq. */
  private checkOnlyOne(operation: Operation, expectedSeq: number, reign: string): void {
    const key = `${reign} ${expectedSeq}`;
    const other = this.conditionalAppends.get(key) ?? operation;
    this.conditionalAppends.set(key, operation);
    if (other !== operation)
      throw new Violation('expectedSeq', `${other.texts[0]} and ${operation.texts[0]} both follow ${expectedSeq}`);
  }

  /** Checks that a text in a log comes from an attempt that was not refused (S7). */
  private checkOrigin(text: string, { attempts, refusals }: Operation): void {
    if (refusals >= attempts) throw new Violation('S7', `${text} was refused ${refusals} times, and is in a log`);
  }

  private checkFloor({ floor, texts }: Operation, seq: number): void {
    if (seq <= floor)
      throw new Violation('order', `${texts[0]} has seq ${seq}, and ${floor} was acknowledged before it was begun`);
  }
}
