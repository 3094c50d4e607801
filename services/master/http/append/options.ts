/** Defines the dependencies and the limits of the append route. */
import type { BodyBounds, BodyBudget } from '#http/body/raw';
import type { MasterPort } from '#master/ports';
import type { WriteConcern } from '#protocol/write-concern';
import type { BusyPeriod } from './busy-period';

export interface AppendOptions {
  readonly master: MasterPort;
  readonly defaultWriteConcern: WriteConcern;
  /** The size limit of a message, in UTF-8 bytes. */
  readonly messageBytesMax: number;
  readonly bodyBytesMax: number;
  /** A request is refused if its body makes no progress for this long. */
  readonly stalledMs: number;
  /** The limit on the total size of the bodies that are arriving, or have yet to be submitted. */
  readonly budget: BodyBudget;
  /** Whether GRANTS_FILE is set. */
  readonly hasGrants: boolean;
  readonly busy: BusyPeriod;
}

/**
 * Returns the limits for reading one body. A large body marks the master as busy, which makes the other nodes
 * extend a short election timeout.
 */
export function boundsOf({ bodyBytesMax: bytesMax, budget, stalledMs, busy }: AppendOptions): BodyBounds {
  return { bytesMax, budget, stalledMs, onLarge: (request) => busy.enter(request) };
}
