/** Declares, validates and converts the times that the options `fromTime` and `startAt` take. */
import { tagOf } from '../values/json-text';

/**
 * A `Date` or a `Temporal.Instant`. The instant is described by its members, so that a program also compiles
 * without the types of Temporal, or with those of a polyfill.
 */
export type Time = Date | { readonly [Symbol.toStringTag]: 'Temporal.Instant'; readonly epochNanoseconds: bigint };

/** What an error message says that a `Time` must be. */
export const TIME_RULE = 'a valid Date or a Temporal.Instant';

const NANOSECONDS_PER_MS = 1_000_000n;

/** Unlike `instanceof`, this check also accepts the times of another realm, a fake clock or a polyfill. */
export function isTime(value: unknown): value is Time {
  const tag = tagOf(value);
  return tag === 'Temporal.Instant' || (tag === 'Date' && !Number.isNaN((value as Date).getTime()));
}

/**
 * Formats a time as ISO 8601. A fraction of a millisecond is rounded up, as a node would round it, so that a
 * start includes no entry whose `ts` is earlier.
 */
export function timeText(time: Time): string {
  if (!('epochNanoseconds' in time)) return time.toISOString();
  const ms = time.epochNanoseconds / NANOSECONDS_PER_MS;
  const isRoundedDown = ms * NANOSECONDS_PER_MS < time.epochNanoseconds;
  return new Date(Number(isRoundedDown ? ms + 1n : ms)).toISOString();
}

/**
 * Formats a value that is no `Time` for an error message. A string or another Temporal value is labelled,
 * because its text would look like a valid time.
 */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `the string "${value}"`;
  const tag = tagOf(value);
  return tag.startsWith('Temporal.') ? `the ${tag} ${String(value)}` : String(value);
}
