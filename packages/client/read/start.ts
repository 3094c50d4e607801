/** Validates where a read or a tail begins. */
import { isTime, shown, TIME_RULE, type Time } from './time';

interface Start {
  readonly from?: number | undefined;
  readonly fromVersion?: number | undefined;
  readonly fromTime?: Time | undefined;
  readonly stream?: string | undefined;
  readonly order?: 'asc' | 'desc' | undefined;
}

/** @throws TypeError unless there is at most one start, and that is valid */
export function checkStart({ from, fromVersion, fromTime, stream, order }: Start): void {
  if (fromTime !== undefined) {
    if (!isTime(fromTime)) throw new TypeError(`fromTime must be ${TIME_RULE}, not ${shown(fromTime)}`);
    if (from !== undefined) throw new TypeError('fromTime cannot be combined with from');
    if (fromVersion !== undefined) throw new TypeError('fromTime cannot be combined with fromVersion');
    if (order === 'desc') throw new TypeError(`fromTime cannot be combined with order: 'desc'`);
  }
  if (fromVersion === undefined) return;
  if (!Number.isSafeInteger(fromVersion) || fromVersion < 1)
    throw new TypeError(`fromVersion must be a whole number of 1 or more, not ${fromVersion}`);
  if (stream === undefined) throw new TypeError('fromVersion needs stream');
  if (from !== undefined) throw new TypeError('fromVersion cannot be combined with from');
}
