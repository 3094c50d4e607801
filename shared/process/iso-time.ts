/**
 * Parses the ISO 8601 times that users give to the API, to `rlog` and to the console. `Date.parse` alone
 * would guess a missing zone, and would accept 30 February as a day in March.
 */

/**
 * Matches ISO 8601 and the variants that RFC 3339, `date` and PostgreSQL use: a space instead of the T, and a
 * zone without a colon or without minutes.
 */
const TIME =
  /^(\d{4}|[+-]\d{6})-?(\d\d)-?(\d\d)(?:[T ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?(?:(Z)|([+ -])(\d\d)(?::?(\d\d))?)?)?$/i;

export const TIME_EXAMPLE = '2027-01-31T09:00:00Z';

export interface TimeRules {
  /**
   * Drops a fraction of a millisecond. By default the time is rounded up, so that a range that starts at this
   * time includes nothing earlier.
   */
  readonly roundsDown?: boolean;
  /** Midnight may be written as a bare date, which is in UTC, or as 24:00 of the day before. */
  readonly allowsMidnight?: boolean;
  /** A time of day may lack its zone, and is then in the zone of this process or browser. */
  readonly allowsLocalTime?: boolean;
}

/**
 * Returns the time in milliseconds since 1970, or null if the text does not have the form of an ISO 8601
 * time. For a time that has this form but is invalid, returns a `fault`: an error message such as "must have
 * …", which the caller prefixes with the name of the field.
 */
export function isoTimeOf(
  text: string,
  { roundsDown = false, allowsMidnight = false, allowsLocalTime = false }: TimeRules = {},
): { readonly ms: number } | { readonly fault: string } | null {
  const match = TIME.exec(text);
  if (match === null) return null;
  const [, year, month, day, hour, minute = '00', second = '00', fraction = '', ...zone] = match;
  const [utc, sign, zoneHoursText, zoneMinutesText] = zone;
  const isBareDate = hour === undefined;
  const isLocal = !isBareDate && (utc ?? sign) === undefined;
  if ((isBareDate && !allowsMidnight) || (isLocal && !allowsLocalTime))
    return { fault: `must have a time of day and a zone, as in ${TIME_EXAMPLE} or 2027-01-31T10:00+01:00` };
  if (sign === ' ') return { fault: 'must have + or - before its zone; in a URL, write + as %2B' };

  const date = `${year}-${month}-${day}`;
  const timeOfDay = `${hour ?? '00'}:${minute}:${second}`;
  const isEndOfDay = allowsMidnight && timeOfDay === '24:00:00' && !/[1-9]/.test(fraction);
  const zoneHours = Number(zoneHoursText ?? 0);
  const zoneMinutes = Number(zoneMinutesText ?? 0);
  if (!exists(date, isEndOfDay ? '00:00:00' : timeOfDay) || zoneHours > 23 || zoneMinutes > 59)
    return { fault: 'must be a date, a time of day and a zone that exist' };

  const offsetMs = (sign === '-' ? -1 : 1) * (zoneHours * 60 + zoneMinutes) * 60_000;
  const wholeSecondMs = Date.parse(`${date}T${timeOfDay}${isLocal ? '' : 'Z'}`) - offsetMs;
  const roundingMs = !roundsDown && /[1-9]/.test(fraction.slice(3)) ? 1 : 0;
  return { ms: wholeSecondMs + Number(fraction.slice(0, 3).padEnd(3, '0')) + roundingMs };
}

/** Returns whether the date and the time of day exist. For example, 30 February and 25:00 do not. */
function exists(date: string, timeOfDay: string): boolean {
  const text = `${date}T${timeOfDay}.000Z`;
  // Only the last 20 characters, `-MM-DDThh:mm:ss.000Z`, are compared, because ISO 8601 may write the year
  // with four digits or with six.
  return new Date(text).toJSON()?.slice(-20) === text.slice(-20);
}
