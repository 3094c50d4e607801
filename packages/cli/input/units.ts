/**
 * Groups exported entries into the units (atomic appends) in which they were first stored, for `rlog import`.
 *
 * An entry's `part` is `[number, count]`: the entry's number within its unit, and the size of the unit. A
 * unit is held in memory until its last entry is read. If the input is truncated inside a unit, nothing of
 * that unit is stored without `--allow-partial`.
 */

import type { Batches } from './batches';
import type { ExportedEntry } from './exported-entry';
import { InputError, type Remedy } from './input-error';
import { PendingUnit } from './pending-unit';
import type { InputEntry, InputUnit } from './produce';

const REMEDY: Remedy = {
  lead: 'If it was filtered on purpose, as by export --stream or --prefix',
  options: ['--allow-partial'],
};

/**
 * Yields the units of the input. The first unit may lack its beginning, because a trim or `export --from` can
 * split a unit.
 * @param allowPartial whether any unit may lack entries. Its remaining entries then form a unit.
 * @throws InputError
 */
export async function* unitsIn(input: Batches<ExportedEntry>, allowPartial: boolean): Batches<InputUnit> {
  const unit = new PendingUnit();
  let previous = null as ExportedEntry | null;
  function* unitsEndingIn(batch: Iterable<ExportedEntry>): Generator<InputUnit> {
    for (const next of batch) {
      if (previous !== null && !allowPartial) checkFollows(next, previous);
      if (previous !== null && !endsUnit(previous) && !isSameUnit(next, previous)) yield* unit.take();
      previous = next;
      if (unitSize(next) === 1) yield [next.entry];
      else {
        unit.add(next.entry);
        if (endsUnit(next)) yield* unit.take();
      }
    }
  }
  for await (const batch of input) yield unitsEndingIn(batch);
  if (previous === null || endsUnit(previous)) return;
  if (!allowPartial) throw incomplete(previous, 'but the input ends there');
  yield unit.take();
}

/**
 * Removes the entries that `isOmitted` selects, and calls `onOmitted` for each. The remaining entries of a
 * unit stay one unit.
 */
export async function* without(
  input: Batches<InputUnit>,
  isOmitted: (entry: InputEntry) => boolean,
  onOmitted: () => void,
): Batches<InputUnit> {
  function* unitsOf(batch: Iterable<InputUnit>): Generator<InputUnit> {
    for (const unit of batch) {
      for (const entry of unit) if (isOmitted(entry)) onOmitted();
      const [first, ...rest] = unit.filter((entry): boolean => !isOmitted(entry));
      if (first !== undefined) yield [first, ...rest];
    }
  }
  for await (const batch of input) yield unitsOf(batch);
}

function checkFollows(next: ExportedEntry, previous: ExportedEntry): void {
  if (endsUnit(previous)) {
    if (numberInUnit(next) > 1) throw incomplete(next, 'whose beginning is missing');
  } else if (!isSameUnit(next, previous) || numberInUnit(next) !== numberInUnit(previous) + 1)
    throw incomplete(previous, 'whose next entry is missing');
}

function numberInUnit({ part }: ExportedEntry): number {
  return part[0];
}

function unitSize({ part }: ExportedEntry): number {
  return part[1];
}

function endsUnit({ part: [number, count] }: ExportedEntry): boolean {
  return number === count;
}

function isSameUnit(next: ExportedEntry, previous: ExportedEntry): boolean {
  const distance = numberInUnit(next) - numberInUnit(previous);
  if (distance < 1 || unitSize(next) !== unitSize(previous)) return false;
  return next.seq === undefined || previous.seq === undefined || next.seq - previous.seq === distance;
}

function incomplete({ entry, part: [number, count] }: ExportedEntry, fault: string): InputError {
  return new InputError(
    entry.line,
    `is entry ${number} of ${count} of an atomic append, ${fault}. The input is incomplete, which needs --allow-partial`,
    REMEDY,
  );
}
