/**
 * Validates a *check*: a line of an atomic append that requires a stream to have a given version, and writes
 * nothing.
 */
import type { RequestFault } from '#http/problem';
import { type EveryField, FIELD_RULES, type NewEntry } from '#protocol/entry';

const FIELDS = ['stream', 'expectedVersion'] as const;
const NAMES: readonly string[] = [...FIELDS, 'check'];
/** A fault quotes at most this many characters of an unknown field name. */
const NAME_LENGTH_MAX = 80;

/** The fault of an append whose lines are all checks. */
export const ONLY_CHECKS: RequestFault = {
  path: '',
  message: 'the append has only checks: it must have an entry too; to learn a version, read GET /streams/NAME',
};

export function checkFaults(line: { readonly check: unknown }): readonly RequestFault[] {
  if (line.check !== true) return [{ path: 'check', message: 'must be true; leave it out of an entry' }];
  const fields = line as unknown as EveryField<NewEntry>;
  const faults: RequestFault[] = [];
  for (const path of FIELDS) {
    const message = fields[path] === undefined ? 'must be given in a check' : FIELD_RULES[path](fields[path], fields);
    if (message !== null) faults.push({ path, message });
  }
  const other = Object.keys(line).find((name) => !NAMES.includes(name));
  const message = 'is not for a check, which has only stream and expectedVersion, and writes nothing';
  return other === undefined ? faults : [...faults, { path: other.slice(0, NAME_LENGTH_MAX), message }];
}
