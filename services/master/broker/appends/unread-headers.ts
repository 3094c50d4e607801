/**
 * Finds the headers of a queued append that look like a condition or another parameter, but have a name under
 * which the master does not read it. Ignoring one would store the entry without its guard.
 */
import { meantParameter, type Parameter } from '#http/meant-parameter';
import type { RequestFault } from '#http/problem';
import type { Query } from '#http/query';
import { foldName } from '#protocol/names';
import { ENTRY_HEADERS } from './entry-headers';

/** The header or property that gives each parameter. The others exist only over HTTP. */
const PROPER_NAMES: Partial<Record<Parameter, string>> = {
  ...ENTRY_HEADERS,
  id: 'message_id',
  w: 'w',
  timeoutMs: 'timeoutMs',
  expectedSeq: 'expectedSeq',
};

/** A fault names at most this many headers, of which a message can have thousands. */
const FAULTS_MAX = 16;

/** Returns the parameter that the header seems to give in a message with these headers, or null. */
export function meantIn(headers: Query, name: string): Parameter | null {
  // Applications have their own headers of this name. A consumer's position needs an expected version.
  const mayHavePosition = (headers[ENTRY_HEADERS.expectedVersion] ?? null) !== null;
  return mayHavePosition && foldName(name) === 'position' ? 'position' : meantParameter(name);
}

/**
 * Returns a fault for each header that is meant as a parameter, unless it only repeats that parameter.
 * @param unread the names of the headers that nothing else reads or refuses
 * @param given the values of the headers and of `message_id`, as text
 */
export function unreadHeaderFaults(unread: readonly string[], given: Query): readonly RequestFault[] {
  const faults = unread.flatMap((path) => {
    const meant = meantIn(given, path);
    if (meant === null) return [];
    const proper = PROPER_NAMES[meant];
    if (proper === undefined) return [{ path, message: `is not read; only an append over HTTP takes ${meant}` }];
    return given[proper] === given[path] ? [] : [{ path, message: `is not read; give the value as ${proper}` }];
  });
  return faults.slice(0, FAULTS_MAX);
}
