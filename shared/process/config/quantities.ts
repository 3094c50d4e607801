/** Parses sizes, durations and ages with units, as in `10GB`, `1.5s` and `7d`. */

/**
 * The number of bytes in each unit. A bare `G` is not accepted, because it is decimal in Kubernetes and
 * binary in Docker.
 */
const BYTES = Object.fromEntries(
  ['k', 'm', 'g', 't'].flatMap((prefix, at) => [
    [`${prefix}b`, 1000 ** (at + 1)],
    [`${prefix}ib`, 1024 ** (at + 1)],
    [`${prefix}i`, 1024 ** (at + 1)],
  ]),
);

/** The unit of a number that is written without one. */
export type BaseUnit = 'bytes' | 'ms' | 's';

const FACTORS: Readonly<Record<BaseUnit, Readonly<Record<string, number>>>> = {
  bytes: { b: 1, ...BYTES },
  ms: { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 },
  s: { s: 1, m: 60, min: 60, h: 3600, d: 86_400 },
};

/** The text that follows the allowed range in an error message. */
export const UNIT_HINTS: Readonly<Record<BaseUnit, string>> = {
  bytes: ' (bytes, or with a unit such as MB or MiB)',
  ms: ' (milliseconds, or with a unit such as s or min)',
  s: ' (seconds, or with a unit such as min)',
};

/**
 * Returns the quantity as a whole number of `base` units, or NaN if the text is invalid. Without `base`, only
 * a bare whole number is valid. At most two decimals are accepted, because the dot in `1.000` could be a
 * thousands separator.
 */
export function quantityOf(text: string, base?: BaseUnit): number {
  if (/^-?[0-9]{1,16}$/.test(text.trim())) return Number(text);
  const [, count, unit = ''] = /^([0-9]{1,16}(?:\.[0-9]{1,2})?) ?([a-z]{1,3})$/.exec(text.trim().toLowerCase()) ?? [];
  const factor = base === undefined ? undefined : FACTORS[base][unit];
  if (factor === undefined) return Number.NaN;
  const value = Number(count) * factor;
  if (factor > 1) return Math.round(value);
  return Number.isInteger(value) ? value : Number.NaN;
}

/**
 * RabbitMQ's units of an age, with their other accepted spellings. Case matters only for `M` (months) and `m`
 * (minutes).
 */
const AGE_UNITS = [
  { symbol: 'Y', seconds: 31_536_000, spelling: /^(?:y|years?)$/i },
  { symbol: 'M', seconds: 2_592_000, spelling: /^(?:mo|months?)$/i },
  { symbol: 'D', seconds: 86_400, spelling: /^(?:d|days?)$/i },
  { symbol: 'h', seconds: 3600, spelling: /^(?:h|hours?)$/i },
  { symbol: 'm', seconds: 60, spelling: /^(?:mins?|minutes?)$/i },
  { symbol: 's', seconds: 1, spelling: /^(?:s|secs?|seconds?)$/i },
] as const;

/** Returns an age both in RabbitMQ's notation and in milliseconds, or null if the text is not an age. */
export function ageOf(text: string): { readonly text: string; readonly ms: number } | null {
  const [, count, word = ''] = /^([1-9][0-9]{0,8}) ?([A-Za-z]+)$/.exec(text.trim()) ?? [];
  if (/^(?:w|weeks?)$/i.test(word)) return ageOf(`${7 * Number(count)}D`);
  const unit = AGE_UNITS.find(({ symbol, spelling }) => word === symbol || spelling.test(word));
  return unit === undefined ? null : { text: `${count}${unit.symbol}`, ms: Number(count) * unit.seconds * 1000 };
}
