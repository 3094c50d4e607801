/**
 * Keeps the requests to trim the log until readers of this master see the result: the record is
 * committed, and the disk says so.
 */
import type { MasterEffect } from '../events';
import { refused } from '../refusals';

interface PendingTrim {
  readonly request: number;
  /** Index of the record. */
  readonly index: number;
  /** As `TrimControl.first`. */
  readonly first: number;
}

/** The requests of one reign. */
export class PendingTrims {
  private trims: PendingTrim[] = [];

  add(trim: PendingTrim): void {
    this.trims.push(trim);
  }

  /** Is there one whose record is committed? Then the commit index is to be saved now. */
  isCommitted(commitIndex: number): boolean {
    return this.trims.some(({ index }) => index <= commitIndex);
  }

  /** Readers see the log from `firstSeq` on. */
  finish(firstSeq: number, out: MasterEffect[]): void {
    if (this.trims.length === 0) return;
    const done = this.trims.filter(({ first }) => first <= firstSeq);
    this.trims = this.trims.filter((each) => !done.includes(each));
    for (const { request } of done) out.push({ do: 'trimmed', request, trim: { outcome: 'done', first: firstSeq } });
  }

  /** The reign ends: the next reign decides whether a trim takes effect. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    const detail = 'This master stepped down before the trim was committed. Ask the next master for its first entry.';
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
