/**
 * Holds the intermediate results of an atomic append that is too large for one step of the core.
 *
 * admission.ts first looks up the ids and then encodes the entries, one slice per step (slices.ts). The draft
 * does not touch the log. The append is decided and enters the log in its last step, so it is as atomic as a
 * small one.
 *
 * If a change of the log invalidates the draft, the work starts over. The driver makes that rare by holding
 * back other appends (requests/scheduler.ts), but correctness does not depend on the driver.
 */
import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { Encoded } from '../append';
import type { Admitted, LogEnd } from './conditions';
import { Findings } from './idempotency';

/** The facts that a draft depends on. */
interface DraftedLog extends Pick<LogEnd, 'lastSeq' | 'truncations'> {
  readonly epoch: { readonly reign: string };
}

export class Draft implements Encoded {
  readonly findings = new Findings();
  /** The versions of the entries, or null until the conditions have been checked. */
  versions: Admitted['versions'] | null = null;
  /** The entries that have been encoded so far, with the seqs that follow `lastSeq`. */
  readonly records: LogRecord[] = [];
  /** The encoded records whose ids the client chose. */
  readonly byId = new Map<string, LogRecord>();
  private readonly history: string;
  private readonly lastSeq: number;

  constructor(private readonly log: DraftedLog) {
    this.history = historyOf(log);
    this.lastSeq = log.lastSeq;
  }

  /** Adds the records of the next slice. `entries` holds all entries of the append. */
  add(records: readonly LogRecord[], entries: readonly NewEntry[]): void {
    for (const record of records) {
      const id = entries[this.records.length]?.id ?? null;
      if (id !== null) this.byId.set(id, record);
      this.records.push(record);
    }
  }

  /**
   * Whether the results still hold. A new epoch or a truncation always invalidates them.
   *
   * Further entries in the log matter only if all ids were new so far, because those entries may have taken
   * the ids or the seqs. An id that was known stays known while the log grows.
   */
  get isCurrent(): boolean {
    return this.history === historyOf(this.log) && (!this.findings.areNew || this.lastSeq === this.log.lastSeq);
  }
}

function historyOf({ epoch, truncations }: DraftedLog): string {
  return `${epoch.reign}/${truncations}`;
}
