/**
 * Makes the bookkeeping of consumers importable: the master takes a position only with an expected
 * version. Release 0.3.0 imported these entries without a position. Those that it stored are sent that
 * way again, because a retry with a position would be an id conflict.
 */
import type { RlogClient } from '#client/client';
import { RefusedError } from '#client/errors';
import { isBookkeeping } from '#protocol/bookkeeping';
import { isDenial } from '../outcome';
import type { InputEntry, InputUnit } from '../produce';
import type { Batches } from './batches';

interface ConsumerStream {
  /** Its last version in the input so far. */
  version: number;
  /** The target holds the versions up to this one without a position. */
  readonly plainUntil: number;
}

/** Input without versions must begin the consumer's stream. */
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
    return { ...entry, expectedVersion, position: expectedVersion < stream.plainUntil ? undefined : entry.position };
  };
  /** The unit that ended a batch early, because the target must be asked first. */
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
          streams.set(entry.stream, { version: 0, plainUntil: await plainVersions(entry.stream, target, signal) });
      yield untilUnseen(units);
    } while (held !== null);
  }
}

export function isOfConsumer(entry: InputEntry): entry is InputEntry & { readonly stream: string } {
  return entry.stream !== undefined && isBookkeeping(entry);
}

/** The last version before the stream's first position. */
async function plainVersions(stream: string, target: RlogClient, signal: AbortSignal): Promise<number> {
  let last = 0;
  try {
    for await (const { version = 0, position } of target.read({ stream, linearizable: true, signal })) {
      if (position !== undefined) break;
      last = version;
    }
  } catch (error) {
    // The stream is trimmed, or the log has no streams. The append reports what matters of that.
    if (!(error instanceof RefusedError) || error.status >= 500 || isDenial(error)) throw error;
  }
  return last;
}
