/** Reads a time from the command line: in ISO 8601 with a zone, or as an age by this machine's clock. */
import { ageOf } from '#process/config/quantities';
import { isoTimeOf, TIME_EXAMPLE } from '#process/iso-time';
import { wrong } from '#process/setting-fields';
import { settingField } from '#process/settings';
import { inOneLine } from './output';

const RULE = `must be a time in ISO 8601 with a zone, such as ${TIME_EXAMPLE}, or an age such as 90m, 2h or 7d (one whole number with a unit)`;

export const timeField = settingField<Date | null>((text) => {
  const age = ageOf(text);
  const time = age === null ? (isoTimeOf(text) ?? { fault: RULE }) : { ms: Math.max(0, Date.now() - age.ms) };
  if ('fault' in time) return wrong(inOneLine(text), time.fault);
  const value = new Date(time.ms);
  return Number.isNaN(value.getTime()) ? wrong(text, RULE) : { value };
}, null);
