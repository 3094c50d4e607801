/**
 * Keeps the requests to trim the log until their record is committed, and the hard state says so. A
 * purge then waits for the nodes to confirm it.
 */
import type { MasterEffect, Trim } from '../events';
import { refused } from '../refusals';

export interface PendingTrim {
  readonly request: number;
  /** Index of a record at or after the trim's. */
  readonly index: number;
  /** Seq of the first entry that is kept. */
  readonly first: number;
  readonly isPurge: boolean;
  /** Time of the request, in milliseconds. */
  readonly since: number;
}

/** The requests of one reign. */
export class PendingTrims {
  private trims: PendingTrim[] = [];

  get isEmpty(): boolean {
    return this.trims.length === 0;
  }

  add(trim: PendingTrim): void {
    this.trims.push(trim);
  }

  /** Is there one whose record is above the saved commit index, but committed? */
  isCommitted(saved: number, commitIndex: number): boolean {
    return this.trims.some(({ index }) => index > saved && index <= commitIndex);
  }

  /** Answers those for which `judge` has an outcome. */
  finish(judge: (trim: PendingTrim) => Trim | null, out: MasterEffect[]): void {
    this.trims = this.trims.filter((pending) => {
      const trim = judge(pending);
      if (trim !== null) out.push({ do: 'trimmed', request: pending.request, trim });
      return trim === null;
    });
  }

  /** The reign ends: the next reign decides whether a trim takes effect. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    const detail = 'This master stepped down before the trim was complete. Repeat it at the next master.';
    const situation = { quorum: { required: 0, alive: 0, ok: false }, missing: [] };
    for (const { request } of this.trims.splice(0))
      out.push({ do: 'trimmed', request, trim: refused(problem, detail, situation) });
  }

  /** A write failed: records after `index` are not in the log. */
  dropAfter(index: number, why: string, out: MasterEffect[]): void {
    const lost = this.trims.filter((trim) => trim.index > index);
    this.trims = this.trims.filter((trim) => trim.index <= index);
    const situation = { quorum: { required: 0, alive: 0, ok: false }, missing: [] };
    for (const { request } of lost)
      out.push({
        do: 'trimmed',
        request,
        trim: refused('storage', `The trim could not be stored: ${why}.`, situation),
      });
  }
}
