/**
 * Parses the options that take a time. A time is written in ISO 8601 with a zone, or as an age such as `2h`,
 * which counts back from this machine's clock.
 */
import { ageOf } from '#process/config/quantities';
import { isoTimeOf, TIME_EXAMPLE, type TimeRules } from '#process/iso-time';
import { wrong } from '#process/setting-fields';
import { settingField } from '#process/settings';
import type { Until } from '#storage/backup/restore-point';
import { inOneLine } from '../io/output';

const AGE = 'an age such as 90m, 2h or 7d (one whole number with a unit)';
const TIME_RULE = `must be a time in ISO 8601 with a zone, such as ${TIME_EXAMPLE}, or ${AGE}`;
const UNTIL_RULE = `must be a seq or a time with its zone, such as ${TIME_EXAMPLE}, or ${AGE}`;
/** An option that deletes data refuses this unit, which a user may take for the other one. */
const BARE_M = /^\s*\d+ ?m\s*$/i;
const BARE_M_RULE = 'could be months or minutes: end it with mo or min';

/** The parser of `--from-time` and `--to-time`, which say at what time to begin reading. */
export const timeField = settingField<Date | null>((text) => {
  const time = timeOf(text, TIME_RULE);
  return 'fault' in time ? wrong(inOneLine(text), time.fault) : { value: time.time };
}, null);

/**
 * The parser of `--until`, which takes a seq or a time. A time is rounded down, so that a restore keeps
 * nothing that is later.
 */
export const untilField = settingField<Until | null>(seqOrTimeOf, null);

/** The parser of `--before`. A time is rounded down, so that an erasure takes nothing that is later. */
export const beforeField = settingField<number | Date | null>((text) => {
  if (BARE_M.test(text)) return wrong(text, BARE_M_RULE);
  const bound = seqOrTimeOf(text);
  if ('fault' in bound) return bound;
  return { value: 'seq' in bound.value ? bound.value.seq : bound.value.time };
}, null);

/** The parser of `--keep`, which takes an age. The value is in milliseconds. */
export const keepField = settingField<number | null>((text) => {
  if (BARE_M.test(text)) return wrong(text, BARE_M_RULE);
  const age = ageOf(text);
  return age === null ? wrong(inOneLine(text), 'must be an age such as 12h or 30d') : { value: age.ms };
}, null);

function seqOrTimeOf(text: string): { readonly value: Until } | { readonly fault: string } {
  if (/^[1-9]\d{0,14}$/.test(text)) return { value: { seq: Number(text) } };
  // Eight digits can spell a date, but a mistyped seq must not become one.
  if (/^\d+$/.test(text)) return wrong(text, UNTIL_RULE);
  const time = timeOf(text, UNTIL_RULE, { roundsDown: true, allowsMidnight: true });
  return 'fault' in time ? wrong(inOneLine(text), time.fault) : { value: time };
}

/**
 * Parses a time or an age.
 * @param rule the fault that is returned if the text is neither
 */
function timeOf(text: string, rule: string, rules?: TimeRules): { readonly time: Date } | { readonly fault: string } {
  const age = ageOf(text);
  const parsed = age === null ? isoTimeOf(text, rules) : { ms: Math.max(0, Date.now() - age.ms) };
  if (parsed !== null && 'fault' in parsed) return parsed;
  const time = new Date(parsed?.ms ?? Number.NaN);
  return Number.isNaN(time.getTime()) ? { fault: rule } : { time };
}
