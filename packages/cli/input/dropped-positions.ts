/**
 * Prepares the consumers' bookkeeping entries for `rlog import --drop-positions`.
 *
 * exported-entry.ts has already reset each position to 0. The master accepts a position only together with an
 * expected version, so this stage adds a version where the input has none.
 *
 * Release 0.3.0 imported these entries without a position, and the user may be repeating such an import. If
 * the target log already holds an entry in that form, the entry is again sent without a position. With a
 * position, it would be refused as an id conflict.
 */
import type { RlogClient } from '#client/client';
import { RefusedError } from '#client/errors';
import { isBookkeeping } from '#protocol/bookkeeping';
import { isDenial } from '../outcome';
import type { InputEntry, InputUnit } from '../produce';
import type { Batches } from './batches';

interface ConsumerStream {
  /** The stream's last version in the input so far. */
  version: number;
  /**
   * The version up to which the target log already holds this stream's entries without a position, or 0 if it
   * holds no such entries. The entries up to this version are again sent without a position.
   */
  readonly positionlessUntil: number;
}

/**
 * Gives each entry that has a position an expected version. If the input has no versions, they are counted
 * from 0, so the input must then begin at the start of the consumer's stream.
 */
export async function* withConditionalPositions(
  input: Batches<InputUnit>,
  target: RlogClient,
  signal: AbortSignal,
): Batches<InputUnit> {
  const streams = new Map<string, ConsumerStream>();
  const isUnseen = (entry: InputEntry): boolean => isOfConsumer(entry) && !streams.has(entry.stream);
  const importable = (entry: InputEntry): InputEntry => {
    const stream = isOfConsumer(entry) ? streams.get(entry.stream) : undefined;
    if (stream === undefined) return entry;
    const expectedVersion = entry.expectedVersion ?? stream.version;
    stream.version = expectedVersion + 1;
    if (entry.position === undefined) return entry;
    return {
      ...entry,
      expectedVersion,
      position: expectedVersion < stream.positionlessUntil ? undefined : entry.position,
    };
  };
  /**
   * The unit that is held back because it has the first entry of a consumer's stream, or null. Such a unit
   * needs `positionlessUntil`, which takes a request to the target log. A batch is a synchronous generator,
   * and cannot await that request. So the batch ends before the unit, and the next batch begins with it.
   */
  let held = null as InputUnit | null;
  function* untilUnseen(units: Iterator<InputUnit>): Generator<InputUnit> {
    for (let unit = held ?? units.next().value; unit !== undefined; unit = units.next().value) {
      held = unit.some(isUnseen) ? unit : null;
      if (held !== null) return;
      yield unit.map(importable);
    }
  }
  for await (const batch of input) {
    const units = batch[Symbol.iterator]();
    do {
      for (const entry of held ?? [])
        if (isOfConsumer(entry) && isUnseen(entry))
          streams.set(entry.stream, {
            version: 0,
            positionlessUntil: await lastPositionlessVersion(entry.stream, target, signal),
          });
      yield untilUnseen(units);
    } while (held !== null);
  }
}

/** Returns whether the entry is a consumer's position or fence. */
export function isOfConsumer(entry: InputEntry): entry is InputEntry & { readonly stream: string } {
  return entry.stream !== undefined && isBookkeeping(entry);
}

/**
 * Reads the stream in the target log until an entry has a position. Returns the version of the last entry
 * without a position that was read, or 0 if there was none.
 */
async function lastPositionlessVersion(stream: string, target: RlogClient, signal: AbortSignal): Promise<number> {
  let last = 0;
  try {
    for await (const { version = 0, position } of target.read({ stream, linearizable: true, signal })) {
      if (position !== undefined) break;
      last = version;
    }
  } catch (error) {
    // Other refusals mean that the stream is trimmed or that the log has no streams. They are ignored here,
    // because the append fails with its own error if they matter.
    if (!(error instanceof RefusedError) || error.status >= 500 || isDenial(error)) throw error;
  }
  return last;
}
