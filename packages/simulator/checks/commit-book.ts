/**
 * Remembers every record that a node has reported as committed, and checks rule S6 of README.md: a process
 * never moves its commit back, and no two nodes commit different records at one index. log-checker.ts calls
 * it after every step.
 *
 * The records are kept separately for each identity (a log and its branch), because a force may give up
 * records that an earlier branch has committed.
 */

import type { Identity } from '#protocol/identity';
import type { LogRecord } from '#protocol/record';
import { SecondaryView } from '#secondary/core/view';
import { isSame, positionOf } from '../model/records';
import type { Shown, SimProcess } from '../model/sim-process';
import { Violation } from './violation';

export class CommitBook {
  /** The committed records, by identity and then by index. */
  private readonly committed = new Map<Identity, LogRecord[]>();
  /**
   * The commit seq that each process has last reported, and the identity under which its commits are
   * recorded.
   */
  private readonly commitOf = new WeakMap<Shown, { seq: number; log: Identity | null }>();

  clear(): void {
    this.committed.clear();
  }

  /**
   * Registers a new process. Its initial commit is not recorded, because an earlier process has reported it.
   */
  started(machine: Shown): void {
    this.commitOf.set(machine, { seq: machine.commit, log: machine.outline.identity });
  }

  /**
   * Returns the committed record at `index`, or null if no node that follows `log` has committed that index.
   */
  at(log: Identity | null, index: number): LogRecord | null {
    return this.committed.get(log ?? '')?.[index] ?? null;
  }

  /** Returns the last committed record whose epoch is below `epoch`, or null if there is none. */
  lastBefore(log: Identity | null, epoch: number): LogRecord | null {
    const records = this.committed.get(log ?? '') ?? [];
    let last = records.length - 1;
    while ((records[last]?.epoch ?? 0) >= epoch) last -= 1;
    return records[last] ?? null;
  }

  /**
   * Checks the commit of a process after a step, and records the newly committed records. `shown` is the
   * state of the process's core.
   * @param comparesRecords false once a disk has been rolled back and has forgotten votes or acks. The only
   * check is then that the commit does not move back.
   */
  check(process: SimProcess, comparesRecords: boolean): void {
    const { shown, node } = process;
    const known = this.commitOf.get(shown) ?? { seq: 0, log: null };
    const { commit } = shown;
    // After a force, a secondary may follow the new branch while it is still storing records that were
    // committed in the old one. So its commits count for its former identity until its log matches the
    // master's.
    if (!(shown instanceof SecondaryView) || shown.matchesMaster) known.log = shown.identity;
    this.commitOf.set(shown, known);
    if (commit === known.seq) return;
    if (commit < known.seq) throw new Violation('S6', `${node} moves commit back from ${known.seq} to ${commit}`);
    if (comparesRecords) this.record(process, known.seq, known.log ?? '');
    known.seq = commit;
  }

  private record({ shown, node, disk }: SimProcess, formerSeq: number, log: Identity): void {
    const { outline, commit } = shown;
    const records = this.committed.get(log) ?? [];
    this.committed.set(log, records);
    const from = formerSeq === 0 ? 1 : (outline.indexOf(formerSeq) ?? 0);
    const to = outline.indexOf(commit) ?? 0;
    for (let index = from; index <= to; index += 1) {
      const record = disk.durableRecords[index - 1];
      if (record === undefined) throw new Violation('S6', `${node} commits what it does not have`);
      const other = records[index];
      if (other === undefined) records[index] = record;
      else if (!isSame(other, record))
        throw new Violation('S6', `${node} commits ${positionOf(record)} where ${positionOf(other)} is committed`);
    }
  }
}
