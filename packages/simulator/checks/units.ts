/**
 * Checks the rules of units and streams on a node's log, for log-checker.ts. A *unit* is the entries of one
 * atomic append, and each of them carries its `part` as [number, count].
 *
 * - U1: Only the last unit of a log may be incomplete.
 * - U2: The visible head and the commit index lie between units.
 * - U3: An epoch never begins inside a unit.
 * - V1: Each stream's versions are 1, 2, 3 …
 * - F1: No entry is added to a log before its format record.
 *
 * A trim may split a unit, so a node's base counts as a boundary between units.
 */
import type { LogFormat, LogRecord } from '#protocol/record';
import type { DiskModel } from '../model/disk';
import { isInsideUnit, lineOf, positionOf } from '../model/records';
import type { SimProcess } from '../model/sim-process';
import { Violation } from './violation';

/**
 * Checks a record on the first disk that stores it. Its copies need no check, because rule S1 in README.md
 * requires them to be identical and to have the same predecessor.
 */
export function checkNewRecord({ node, durableRecords, base }: DiskModel, record: LogRecord, format: LogFormat): void {
  const { index, stream, version, control } = record;
  // Indexes count from 1, so this is the preceding record.
  const before = durableRecords[index - 2];
  if (format === 2 && control === null)
    throw new Violation('F1', `${node} stores ${lineOf(record)} in a log of format 2`);
  if (control?.control === 'epoch') {
    // A forced epoch may directly follow the base, even if a trim has split a unit there.
    if (isInsideUnit(before) && !(control.forced === true && index === base + 1))
      throw new Violation(
        'U3',
        `${node} begins an epoch at ${positionOf(record)}, after part ${before?.part?.join(' of ')}`,
      );
  } else if (!continues(before, record))
    throw new Violation('U1', `${node} stores ${lineOf(record)} after part ${before?.part?.join(' of ') ?? 'none'}`);
  if (stream !== undefined && version !== versionAt(durableRecords, stream, index - 1) + 1)
    throw new Violation(
      'V1',
      `${node} stores ${lineOf(record)} after version ${versionAt(durableRecords, stream, index - 1)}`,
    );
}

export function checkBoundary({ node, shown, disk }: SimProcess, what: 'head' | 'commit', seq: number): void {
  const index = shown.outline.indexOf(seq) ?? 0;
  const record = disk.durableRecords[index - 1];
  if (index > disk.base && isInsideUnit(record))
    throw new Violation('U2', `the ${what} of ${node} is seq ${seq}, part ${record?.part?.join(' of ')}`);
}

/** Whether a record may follow `before`: as the next part of an incomplete unit, or else as a new unit. */
function continues(before: LogRecord | undefined, { part }: LogRecord): boolean {
  if (before?.part === undefined || !isInsideUnit(before)) return part === undefined || part[0] === 1;
  return part?.[0] === before.part[0] + 1 && part[1] === before.part[1];
}

function versionAt(log: readonly LogRecord[], stream: string, index: number): number {
  for (let at = index - 1; at >= 0; at -= 1) if (log[at]?.stream === stream) return log[at]?.version ?? 0;
  return 0;
}
