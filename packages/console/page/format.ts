/** Formats numbers, durations, ranges and times for display. */
import type { SeqRange } from '#console/model/view';

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const ONE_PLACE = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

/** Formats a whole number, as in `1,204,331`. Null, which means unknown, becomes a dash. */
export function count(value: number | null): string {
  return value === null ? '–' : WHOLE.format(value);
}

/** Formats a rate, with one decimal place below ten: `0`, `3.5`, `4,980`. */
export function rate(value: number): string {
  return value > 0 && value < 10 ? ONE_PLACE.format(value) : WHOLE.format(value);
}

/** Formats a duration in a unit that suits it: `2.4 ms`, `350 ms`, `1.2 s`, `48 s`, `3 min`, `2 h`. */
export function duration(ms: number): string {
  // Each limit is the value from which rounding would give 10 ms, 1,000 ms, 10 s, 120 s or 120 min.
  if (ms < 9.95) return `${ONE_PLACE.format(Math.max(0, ms))} ms`;
  if (ms < 999.5) return `${WHOLE.format(ms)} ms`;
  const s = ms / 1000;
  if (s < 9.95) return `${ONE_PLACE.format(s)} s`;
  if (s < 119.5) return `${WHOLE.format(s)} s`;
  return s < 7170 ? `${WHOLE.format(s / 60)} min` : `${WHOLE.format(s / 3600)} h`;
}

/** Formats a range as `5–7`, or as `5` if it has only one seq. */
export function range({ from, to }: SeqRange): string {
  return from === to ? count(from) : `${count(from)}–${count(to)}`;
}

/** Lists the first `shownMax` ranges and the number of the others. An empty list becomes `none`. */
export function ranges(all: readonly SeqRange[], shownMax = 3): string {
  if (all.length === 0) return 'none';
  const shown = all.slice(0, shownMax).map(range).join(', ');
  return all.length > shownMax ? `${shown} and ${count(all.length - shownMax)} more` : shown;
}

/** Joins names as in a sentence: `a`, `a and b`, `a, b and c`. */
export function list(names: readonly string[], word: 'and' | 'or' = 'and'): string {
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} ${word} ${last}`;
}

/** Adds a full stop to a message that lacks one, so that another sentence can follow. */
export function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** A time below this limit is not a date. It comes from a simulation, whose clock starts at 0. */
const DATES_FROM_MS = 1e11;

const DAY_AND_TIME = new Intl.DateTimeFormat('en-GB', {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
});

/** Formats a time as `23 Dec, 21:20:57`, in the local time zone. */
export function dayAndTime(ms: number): string {
  return DAY_AND_TIME.format(ms);
}

/** Formats the local time of day with milliseconds. A simulated time is shown as seconds since the start. */
export function moment(ms: number): string {
  if (ms < DATES_FROM_MS) return `${(ms / 1000).toFixed(3)} s`;
  const at = new Date(ms);
  const two = (value: number) => String(value).padStart(2, '0');
  const whole = [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
  return `${whole}.${String(at.getMilliseconds()).padStart(3, '0')}`;
}

/**
 * Formats a local time as `2026-12-23 21:20:57.120`. A simulated time is shown as seconds since the start.
 */
export function timestamp(ms: number): string {
  if (ms < DATES_FROM_MS) return moment(ms);
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return local.toISOString().replace('T', ' ').slice(0, -1);
}
