/** What the append route needs: the master, and the limits of a request. */
import type { BodyBounds, BodyBudget } from '#http/body/raw';
import type { MasterPort } from '#master/ports';
import type { WriteConcern } from '#protocol/write-concern';
import type { BusyPeriod } from './busy-period';

/** The parts of the append route. Sizes are bytes. */
export interface AppendOptions {
  readonly master: MasterPort;
  readonly defaultWriteConcern: WriteConcern;
  /** Largest message, in UTF-8 bytes. */
  readonly messageBytesMax: number;
  readonly bodyBytesMax: number;
  /** A body that makes no progress for so long is given up. */
  readonly stalledMs: number;
  /** Of the bodies that arrive at once. */
  readonly budget: BodyBudget;
  /** GRANTS_FILE is set. */
  readonly hasGrants: boolean;
  readonly busy: BusyPeriod;
}

/** The bounds of a body. */
export function boundsOf({ bodyBytesMax: bytesMax, budget, stalledMs, busy }: AppendOptions): BodyBounds {
  return { bytesMax, budget, stalledMs, onLarge: (request) => busy.enter(request) };
}
