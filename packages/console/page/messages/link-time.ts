/** Parses the `time` parameter of a link to the Messages view. */
import { Refusal } from '#console/model/source';
import { isoTimeOf } from '#process/iso-time';

/**
 * Parses an ISO 8601 time. Like a browser's `Date`, it takes a bare date as UTC and a time of day without a
 * zone as local time.
 */
export function linkTimeOf(text: string): Date | Refusal {
  const isYearOrMonth = /^\d{4}(?:-\d\d)?$/.test(text);
  const completed = isYearOrMonth ? `${text}-01-01`.slice(0, 10) : text;
  // `allowsMidnight` accepts a date without a time of day, and the time 24:00.
  const parsed = isoTimeOf(completed, { allowsMidnight: true, allowsLocalTime: true });
  if (parsed !== null && 'fault' in parsed) return new Refusal(`The time "${text}" ${parsed.fault}.`);
  const moment = new Date(parsed?.ms ?? Number.NaN);
  return Number.isNaN(moment.getTime()) ? new Refusal(`"${text}" is not an ISO 8601 time.`) : moment;
}
