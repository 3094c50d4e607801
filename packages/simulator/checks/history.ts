/**
 * What the clients asked for and what they were told, judged against the logs; every append carries
 * a text that no other has, so an entry tells where it comes from. Throws at the first breach:
 *
 * S4  an append that a majority acknowledged is in the log at the end, with the seq that was told; so is one
 *     with any w, where one master keeps its disk
 * S5  one id, one text: one entry; another one only when the id may be forgotten (ID_RETENTION)
 * S7  an append of which every attempt was refused is in no log, now or later
 *     an append that expects a head is in a log behind that entry only, and of two that expect the same head,
 *     one leadership acknowledges only one
 *     an append has a higher seq than any that a majority acknowledged before it was begun; one id is told
 *     one seq
 * U1  in format 3, the entries of a bulk append are numbered as one unit
 * V2  an entry with a condition has the version after the expected one
 * The same class judges a simulated run and one of real processes. The guarantee may be given up
 * (guarantee-ledger.ts): then only S7 is left of this, and nothing when a disk was set back.
 */
import type { Entry, NewEntry } from '#protocol/entry';
import type { LogFormat } from '#protocol/record';
import { GuaranteeLedger } from './guarantee-ledger';
import { Violation } from './violation';

/** The fields of format 3 that a client gives an entry. */
export type Line = Omit<NewEntry, 'id' | 'message'>;

/**
 * One append of a client, however often tried: its texts are new, and all of them are appended or
 * none.
 */
export interface Operation {
  readonly texts: readonly string[];
  /** One for each text; empty for a plain append. */
  readonly lines: readonly Line[];
  /** Seq of the last entry that it expects; null: none. */
  readonly expectedSeq: number | null;
  /** Highest seq that was safely acknowledged when it was first tried. */
  readonly floor: number;
  attempts: number;
  refusals: number;
  /** The seq of the append's last entry once a majority has acknowledged it, and 0 until then. */
  seq: number;
}

interface Acknowledgement {
  /** Of the last entry. */
  readonly seq: number;
  /** The append is guaranteed to survive, because a majority acknowledged it or this run loses nothing. */
  readonly isSafe: boolean;
  /** Who acknowledged it; left out: not known. */
  readonly reign?: string;
}

export class History {
  acknowledged = 0;
  refused = 0;
  unknown = 0;
  private readonly operations = new Map<string, Operation>();
  private readonly appeared = new Set<string>();
  private highestSafe = 0;
  /** Acknowledged appends that expected a head, by reign and head. */
  private readonly expected = new Map<string, Operation>();

  /** @param idRetention entries for which an id is known at least */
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

  /** The attempt is in no log. */
  recordRefused(operation: Operation): void {
    this.refused += 1;
    operation.refusals += 1;
    if (!this.ledger.remembers) return;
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

  /** An entry is in some log. */
  recordEntry({ message, seq, part, stream, version }: Entry, format: LogFormat): void {
    if (!this.ledger.remembers) return;
    const operation = this.operations.get(message);
    if (operation === undefined) throw new Violation('S7', `nobody has asked to append ${message.slice(0, 80)}`);
    this.appeared.add(message);
    this.checkOrigin(message, operation);
    const { expectedSeq, texts, lines } = operation;
    const at = texts.indexOf(message);
    if (expectedSeq !== null && seq !== expectedSeq + 1 + at)
      throw new Violation('expectedSeq', `${message} has seq ${seq}, and was to follow ${expectedSeq}`);
    const [number, count] = part ?? [1, 1];
    if (format === 3 && (number !== at + 1 || count !== texts.length))
      throw new Violation(
        'U1',
        `line ${at + 1} of ${texts.length} is stored at seq ${seq} as part ${number} of ${count}`,
      );
    const { stream: asked, expectedVersion } = lines[at] ?? {};
    if (stream !== asked || (expectedVersion !== undefined && version !== expectedVersion + 1))
      throw new Violation('V2', `seq ${seq} expected ${asked} at ${expectedVersion}, and is ${stream} ${version}`);
  }

  /** A linearizable read begins; `endRead` takes the result. */
  beginRead(): number {
    return this.highestSafe;
  }

  /** The read shows entries up to `head`: all that was acknowledged before it began, or it is stale. */
  endRead(floor: number, head: number): void {
    if (this.ledger.isGuaranteed && head < Math.min(floor, this.highestSafe))
      throw new Violation('linearizable', `a read shows entries up to ${head}, and ${floor} was acknowledged before`);
  }

  /** Is what was acknowledged of this text still guaranteed? */
  isCurrent(text: string): boolean {
    return this.ledger.isGuaranteed && (this.operations.get(text)?.seq ?? 0) > 0;
  }

  /** Every store was lost at once, so no earlier append is guaranteed to survive. */
  forget(): void {
    this.highestSafe = 0;
    for (const operation of this.operations.values()) {
      operation.seq = 0;
      Object.assign(operation, { floor: 0 });
    }
  }

  /** The log as it is at the end. */
  judge(log: readonly Entry[]): void {
    const places = new Map<string, readonly number[]>();
    for (const [at, { seq, message, position, type }] of log.entries()) {
      if (seq !== at + 1) throw new Violation('S2', `seq ${seq} is in place ${at + 1}`);
      // The client library chooses the texts of a consumer's own entries.
      if ((position !== undefined || type === 'rlog.fence') && !this.operations.has(message)) continue;
      const former = places.get(message) ?? [];
      if (former.some((place) => seq - place < this.idRetention))
        throw new Violation('S5', `${message} is in the log as ${former} and as ${seq}`);
      places.set(message, [...former, seq]);
      const operation = this.operations.get(message);
      if (operation === undefined) throw new Violation('S7', `nobody has asked to append ${message.slice(0, 80)}`);
      this.checkOrigin(message, operation);
      this.checkFloor(operation, seq);
    }
    for (const operation of this.operations.values()) this.judgeOperation(operation, places);
  }

  private judgeOperation({ texts, seq }: Operation, places: ReadonlyMap<string, readonly number[]>): void {
    if (seq !== 0) {
      for (const [at, text] of texts.entries()) {
        const expected = seq - texts.length + 1 + at;
        if (places.get(text)?.includes(expected) !== true)
          throw new Violation(
            'S4',
            `${text} was acknowledged as ${expected} and is ${places.get(text) ?? 'not there'}`,
          );
      }
    }
  }

  private checkOnlyOne(operation: Operation, expectedSeq: number, reign: string): void {
    const key = `${reign} ${expectedSeq}`;
    const other = this.expected.get(key) ?? operation;
    this.expected.set(key, operation);
    if (other !== operation)
      throw new Violation('expectedSeq', `${other.texts[0]} and ${operation.texts[0]} both follow ${expectedSeq}`);
  }

  private checkOrigin(text: string, { attempts, refusals }: Operation): void {
    if (refusals >= attempts) throw new Violation('S7', `${text} was refused ${refusals} times, and is in a log`);
  }

  private checkFloor({ floor, texts }: Operation, seq: number): void {
    if (seq <= floor)
      throw new Violation('order', `${texts[0]} has seq ${seq}, and ${floor} was acknowledged before it was begun`);
  }
}
