/** Parses a time in ISO 8601. `Date.parse` would guess a missing zone, and take 30 February for a day in March. */

/** With the variants of RFC 3339, `date` and PostgreSQL: a space for the T, and a zone without colon or minutes. */
const TIME =
  /^(\d{4}|[+-]\d{6})-?(\d\d)-?(\d\d)(?:[T ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9}))?)?(?:(Z)|([+ -])(\d\d)(?::?(\d\d))?)?)?$/i;

export const TIME_EXAMPLE = '2027-01-31T09:00:00Z';

/** Milliseconds since 1970, rounded up; or the fault, to follow the name of the field. Null: another format. */
export function isoTimeOf(text: string): { readonly ms: number } | { readonly fault: string } | null {
  const match = TIME.exec(text);
  if (match === null) return null;
  const [, year, month, day, hour, minute, second = '00', fraction = '', utc, sign, hours, minutes = '00'] = match;
  if ((utc ?? sign) === undefined)
    return { fault: `must have a time of day and a zone, as in ${TIME_EXAMPLE} or 2027-01-31T10:00+01:00` };
  if (sign === ' ') return { fault: 'must have + or - before its zone; in a URL, write + as %2B' };
  const local = `${year}-${month}-${day}T${hour}:${minute}:${second}.000Z`;
  const localMs = Date.parse(local);
  const exists = !Number.isNaN(localMs) && new Date(localMs).toISOString() === local;
  if (!exists || Number(hours ?? 0) > 23 || Number(minutes) > 59)
    return { fault: 'must be a date, a time of day and a zone that exist' };
  const offsetMs = (sign === '-' ? -1 : 1) * (Number(hours ?? 0) * 60 + Number(minutes)) * 60_000;
  return { ms: localMs - offsetMs + Math.ceil(Number(fraction.padEnd(9, '0')) / 1e6) };
}
