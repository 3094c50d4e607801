/** Formats sizes and retention limits. */
import type { ClusterView } from '#console/model/view';
import { count, list } from '../format';

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
const AGES = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a size in binary units, as in `512 B` or `1.5 MiB`. */
export function bytes(size: number): string {
  const power = Math.min(SIZES.length - 1, Math.floor(Math.log2(Math.max(1, size)) / 10));
  return `${Number((size / 1024 ** power).toFixed(1))} ${SIZES[power]}`;
}

/** Formats a duration in the largest unit that needs no rounding. */
function age(ms: number): string {
  const [unit, unitMs] = AGES.find(([, each]) => ms % each === 0) ?? ['ms', 1];
  return `${count(ms / unitMs)} ${unit}`;
}

/** Formats the retention limits. `retention` is undefined if they are unknown, and null if there are none. */
export function retentionText(retention: ClusterView['retention']): string {
  if (retention === undefined) return '–';
  const { entries = null, bytes: size = null, ageMs = null } = retention ?? {};
  const limits = [
    entries === null ? null : `${count(entries)} entries`,
    size === null ? null : bytes(size),
    ageMs === null ? null : age(ageMs),
  ].filter((limit) => limit !== null);
  return limits.length === 0 ? 'Unlimited' : list(limits, 'or');
}
