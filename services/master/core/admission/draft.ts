/**
 * Keeps the work on an append that takes several steps: first its ids are looked up, then its entries
 * are encoded, one slice per step (slices.ts). A draft changes nothing. The append is decided and
 * enters the log in its last step, so it is as atomic as any other.
 *
 * A draft is discarded, and the work begins again, when the log changes under it. The driver holds
 * other appends back meanwhile (scheduler.ts), which only makes that rare.
 */
import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { Encoded } from '../append';
import type { Admitted, LogEnd } from './conditions';
import { Findings } from './idempotency';

/** The facts that a draft depends on. */
interface DraftedLog extends Pick<LogEnd, 'outline' | 'lastSeq' | 'truncations'> {
  readonly epoch: { readonly reign: string };
}

export class Draft implements Encoded {
  readonly findings = new Findings();
  /** Null: the conditions have not been checked. */
  versions: Admitted['versions'] | null = null;
  /** The first entries, encoded for the seqs after `lastSeq`. */
  readonly records: LogRecord[] = [];
  readonly byId = new Map<string, LogRecord>();
  private readonly history: string;
  private readonly lastSeq: number;

  constructor(private readonly log: DraftedLog) {
    this.history = historyOf(log);
    this.lastSeq = log.lastSeq;
  }

  /** Takes the records of the next entries of the append. */
  add(records: readonly LogRecord[], entries: readonly NewEntry[]): void {
    for (const record of records) {
      const id = entries[this.records.length]?.id ?? null;
      if (id !== null) this.byId.set(id, record);
      this.records.push(record);
    }
  }

  /** A known id stays known while the log grows. A new id may have been taken, and so may the seqs. */
  get isCurrent(): boolean {
    return this.history === historyOf(this.log) && (!this.findings.areNew || this.lastSeq === this.log.lastSeq);
  }
}

function historyOf({ epoch, truncations, outline }: DraftedLog): string {
  return `${epoch.reign}/${truncations}/${outline.formatAt(outline.lastIndex)}`;
}
