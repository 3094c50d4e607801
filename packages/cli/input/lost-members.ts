/**
 * Finds the JSON members (properties) of an input object that `rlog import` would lose, because an entry
 * cannot keep them.
 *
 * The members that a log adds to an entry or a receipt, such as `seq` and `ts`, do not count as lost. Other
 * systems use the same names for real data, so the value must also look like one that a log has written.
 */

import { meantParameter } from '#http/meant-parameter';
import { isoTimeOf } from '#process/iso-time';
import { NEW_ENTRY_FIELDS } from '#protocol/entry';
import { type Member, membersOf } from './json-members';

export type Fields = Record<string, unknown>;

type Rule = (value: unknown, fields: Fields) => boolean;

const LOG_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/;

const always: Rule = () => true;
const inStream: Rule = (_, { stream }) => stream !== undefined;
const inReceipt: Rule = (_, { seq, acks }) => seq !== undefined && Array.isArray(acks);

/**
 * The members that an export or a receipt may have. A member that fails its rule is taken for another
 * system's data, and counts as unknown.
 */
const EXPECTED: ReadonlyMap<string, Rule> = new Map([
  ...NEW_ENTRY_FIELDS.map((name): [string, Rule] => [name, always]),
  ['part', always],
  ['version', inStream],
  ['position', inStream],
  ['seq', isOrdinal],
  ['epoch', isOrdinal],
  ['ts', (value) => typeof value === 'string' && LOG_TIME.test(value)],
  ['w', inReceipt],
  ['acks', inReceipt],
  ['status', inReceipt],
  ['repeated', inReceipt],
]);

/**
 * The *stamp* consists of the members that the source log gave to every entry. The target log assigns new
 * values.
 */
const STAMP = ['seq', 'epoch', 'ts'];

export function isOrdinal(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) > 0;
}

/**
 * Returns the object's `ts` in the form in which a log writes it. A database or a data frame may have given
 * an exported time another form or zone. Any other value is returned unchanged.
 */
export function logTimeIn({ seq, epoch, ts }: Fields): unknown {
  if (typeof ts !== 'string' || LOG_TIME.test(ts) || !isOrdinal(seq) || !isOrdinal(epoch)) return ts;
  const time = isoTimeOf(ts, { roundsDown: true });
  return time !== null && 'ms' in time ? new Date(time.ms).toJSON() : ts;
}

/** Returns whether the name is that of a condition on an append, in any spelling. */
export function isCondition(name: string): boolean {
  const meant = meantParameter(name);
  return meant === 'expectedVersion' || meant === 'expectedSeq';
}

/** Returns the names of the members that belong to neither an exported entry nor a receipt. */
export function unknownIn(fields: Fields): string[] {
  const names = [];
  for (const name in fields)
    if (fields[name] !== undefined && EXPECTED.get(name)?.(fields[name], fields) !== true) names.push(name);
  return names;
}

/**
 * If the object has only a part of the stamp, returns the names of that part, and otherwise an empty list. A
 * partial stamp comes from a filtered export or from another system.
 */
export function partialStampIn(fields: Fields): string[] {
  if (fields.seq !== undefined && fields.epoch !== undefined && fields.ts !== undefined) return [];
  return STAMP.filter((name) => fields[name] !== undefined);
}

/**
 * Returns the name of a member or header that occurs twice in `json`, or null if there is none.
 * @param parsed the unchanged result of parsing `json`
 */
export function duplicateIn(json: string, parsed: Fields): string | null {
  // A line of `rlog export` passes this test, which is faster than the search.
  if (JSON.stringify(parsed) === json) return null;
  const members = membersOf(json);
  const headers = membersOf(members.find(({ name }) => name === 'headers')?.text ?? '');
  return repeatedName(members, '') ?? repeatedName(headers, 'headers.');
}

function repeatedName(members: readonly Member[], prefix: string): string | null {
  const seen = new Set<string>();
  for (const { name } of members) {
    if (seen.has(name)) return prefix + name;
    seen.add(name);
  }
  return null;
}
