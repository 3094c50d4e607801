/**
 * Checks the rules of erasures (README.md) for log-checker.ts. It decides by itself which entries an erase
 * record selects, because the product's selection is among the things that it checks.
 *
 * - E1: A disk changes a record only into its blank, and only if a committed erase record selects it. Each
 *   erase record is one that an operator has asked for, and selects only entries that were committed by then.
 * - E2: Once a master calls an erasure finished, no member has a selected original.
 */
import type { ErasureProgress } from '#master/core/events';
import type { EraseControl, LogRecord } from '#protocol/record';
import type { DiskModel } from '../model/disk';
import { isBlank, isSame, lineOf } from '../model/records';
import { Violation } from './violation';

export class ErasureBook {
  /** The selections that a master may append, as JSON. */
  private readonly requests = new Set<string>();
  /** The original of each blank that a disk has made, by the blank's line. */
  private readonly originals = new Map<string, LogRecord>();

  /** @param commit the master's commit seq when it gets the request */
  recordRequest(control: EraseControl, commit: number): void {
    if (control.upTo <= commit) this.requests.add(keyOf(control));
  }

  /** Checks a record that a disk has received. */
  checkStored({ node }: DiskModel, record: LogRecord): void {
    const { control } = record;
    if (control?.control === 'erase' && !this.requests.has(keyOf(control)))
      throw new Violation('E1', `${node} stores ${lineOf(record)}, which no request allows`);
    if (isBlank(record) && !this.originals.has(lineOf(record)))
      throw new Violation('E1', `${node} stores ${lineOf(record)}, which no disk has erased`);
  }

  /** Checks the record that is about to replace a durable one. */
  checkRewrite({ node, durableRecords, hardState }: DiskModel, blank: LogRecord): void {
    const own = durableRecords[blank.index - 1] as LogRecord;
    if (!isBlank(blank) || !isSame(own, blank))
      throw new Violation('E1', `${node} replaces ${lineOf(own)} by ${lineOf(blank)}`);
    // A repair may bring a blank that another disk has made for a later erase record.
    if (this.originals.has(lineOf(blank))) return;
    if (!erasuresOf(durableRecords, hardState.commit).some((control) => selects(control, own)))
      throw new Violation('E1', `${node} erases ${lineOf(own)}, which no committed erase record selects`);
    this.originals.set(lineOf(blank), own);
  }

  /** Checks the disks that a master's progress vouches for. `master` is the master's own disk. */
  checkFinished(master: DiskModel, { index, unfinished }: ErasureProgress, members: readonly DiskModel[]): void {
    const erasures = erasuresOf(master.durableRecords, index);
    for (const { node, durableRecords } of [master, ...members]) {
      if (unfinished.some((each) => each.node === node)) continue;
      const left = durableRecords.find((record) => !isBlank(record) && erasures.some((each) => selects(each, record)));
      if (left !== undefined)
        throw new Violation(
          'E2',
          `${master.node} calls erasure ${index} finished on ${node}, which has ${lineOf(left)}`,
        );
    }
  }

  /** Returns the original of a blank, and any other record as it is. */
  originalOf(record: LogRecord): LogRecord {
    return (isBlank(record) && this.originals.get(lineOf(record))) || record;
  }
}

function keyOf({ upTo, streams = [], prefixes = [], seqs = [] }: EraseControl): string {
  return JSON.stringify([upTo, streams, prefixes, seqs]);
}

function erasuresOf(log: readonly LogRecord[], lastIndex: number): EraseControl[] {
  return log.slice(0, lastIndex).flatMap(({ control }) => (control?.control === 'erase' ? [control] : []));
}

function selects({ upTo, streams = [], prefixes = [], seqs = [] }: EraseControl, record: LogRecord): boolean {
  const { control, position, seq, stream = '' } = record;
  if (control !== null || position !== undefined || seq > upTo) return false;
  return (
    streams.includes(stream) ||
    prefixes.some((prefix) => stream.startsWith(prefix)) ||
    seqs.some(([from, to]) => from <= seq && seq <= to)
  );
}
