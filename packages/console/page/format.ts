/** Writes numbers, durations and ranges for people. Pure. */
import type { SeqRange } from '#console/model/view';

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const ONE_PLACE = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

/** `1204331` → `1,204,331`; a dash if it is unknown. */
export function count(value: number | null): string {
  return value === null ? '–' : WHOLE.format(value);
}

/** Entries a second, with one decimal place below ten: `0`, `3.5`, `4,980`. */
export function rate(value: number): string {
  return value > 0 && value < 10 ? ONE_PLACE.format(value) : WHOLE.format(value);
}

/** `2.4 ms`, `350 ms`, `1.2 s`, `48 s`, `3 min`, `2 h`. */
export function duration(ms: number): string {
  if (ms < 9.95) return `${ONE_PLACE.format(Math.max(0, ms))} ms`;
  if (ms < 999.5) return `${WHOLE.format(ms)} ms`;
  const s = ms / 1000;
  if (s < 9.95) return `${ONE_PLACE.format(s)} s`;
  if (s < 119.5) return `${WHOLE.format(s)} s`;
  return s < 7170 ? `${WHOLE.format(s / 60)} min` : `${WHOLE.format(s / 3600)} h`;
}

/** `5`, `5–7`. */
export function range({ from, to }: SeqRange): string {
  return from === to ? count(from) : `${count(from)}–${count(to)}`;
}

/** The first ranges, then the number of others; `none`. */
export function ranges(all: readonly SeqRange[], shownMax = 3): string {
  if (all.length === 0) return 'none';
  const shown = all.slice(0, shownMax).map(range).join(', ');
  return all.length > shownMax ? `${shown} and ${count(all.length - shownMax)} more` : shown;
}

/** `a`, `a and b`, `a, b and c`. */
export function list(names: readonly string[], word: 'and' | 'or' = 'and'): string {
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} ${word} ${last}`;
}

/** Ends what nodes say with a full stop, so that another sentence can follow. */
export function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Before this a time is no date: it is the time of a simulation, which begins at 0. */
const DATES_FROM_MS = 1e11;

const DAY_AND_TIME = new Intl.DateTimeFormat('en-GB', {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
});

/** `23 Dec, 21:20:57`, in local time. */
export function dayAndTime(ms: number): string {
  return DAY_AND_TIME.format(ms);
}

/** Local time of day with milliseconds; seconds since the beginning in a simulation. */
export function moment(ms: number): string {
  if (ms < DATES_FROM_MS) return `${(ms / 1000).toFixed(3)} s`;
  const at = new Date(ms);
  const two = (value: number) => String(value).padStart(2, '0');
  const whole = [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
  return `${whole}.${String(at.getMilliseconds()).padStart(3, '0')}`;
}

/** `2026-12-23 21:20:57.120`, in local time; seconds since the beginning in a simulation. */
export function timestamp(ms: number): string {
  if (ms < DATES_FROM_MS) return moment(ms);
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return local.toISOString().replace('T', ' ').slice(0, -1);
}
