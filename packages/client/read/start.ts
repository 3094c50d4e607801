/** Validates where a read or a tail begins. */

interface Start {
  readonly from?: number | undefined;
  readonly fromVersion?: number | undefined;
  readonly fromTime?: Date | undefined;
  readonly stream?: string | undefined;
  readonly order?: 'asc' | 'desc' | undefined;
}

/** @throws TypeError unless there is at most one start, and that is valid */
export function checkStart({ from, fromVersion, fromTime, stream, order }: Start): void {
  if (fromTime !== undefined) {
    if (!isValidDate(fromTime)) throw new TypeError(`fromTime must be a valid Date, not ${shown(fromTime)}`);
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

/** Unlike `instanceof Date`, this check also accepts the dates of another realm and of a fake clock. */
export function isValidDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === '[object Date]' && !Number.isNaN((value as Date).getTime());
}

/**
 * Formats a value for an error message. A string is labelled, because a time as text would look like a valid
 * date.
 */
export function shown(value: unknown): string {
  return typeof value === 'string' ? `the string "${value}"` : String(value);
}
