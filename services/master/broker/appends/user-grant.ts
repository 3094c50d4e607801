/**
 * Applies GRANTS_FILE to a queued append. The message's `user_id`, which the broker validates, names the
 * grant.
 */
import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { Writer } from '#master/appends/writer';
import type { AppendRequest } from '#master/core/append';
import type { GrantsFile } from '#process/grants/file';
import { covers } from '#process/grants/grant';
import { type AppendMessage, entryIn } from './message';

interface Authority {
  readonly grants?: GrantsFile | undefined;
}

/**
 * Returns the request with its writer recorded in the headers, or the problem if no grant permits the append.
 * Without a grants file, the request is returned unchanged.
 */
export function authorize(
  request: AppendRequest,
  message: AppendMessage,
  { grants }: Authority,
): AppendRequest | Problem {
  if (grants === undefined) return request;
  const user = userOf(message);
  const grant = grants.ofUser(user);
  if (grant === undefined) {
    const wanted = user === undefined ? 'amqpDefault, for a message without user_id' : `the name of user_id "${user}"`;
    return { kind: PROBLEM_KINDS.notPermitted, detail: `no grant has ${wanted}` };
  }
  const entry = new Writer(grant).admit(request);
  return 'kind' in entry ? entry : { ...request, headers: entry.headers };
}

/**
 * Returns true if the master may look up whether an earlier delivery was appended, before it rejects a
 * message.
 *
 * The reply reveals the result, so a sender could use it to test a guess about an entry that it may not read.
 * The sender therefore needs the right to read the stream. A redelivery needs no such right: it may have been
 * appended under earlier grants, and must not also reach the rejected queue.
 */
export function mayLookUp(message: AppendMessage, { grants }: Authority): boolean {
  if (grants === undefined || message.fields?.redelivered === true) return true;
  const entry = entryIn(message);
  // Null means that the entry is malformed, so no master can have appended it.
  return entry === null || covers(grants.ofUser(userOf(message))?.read ?? [], entry.stream);
}

export function userOf({ properties }: AppendMessage): string | undefined {
  return (properties.userId as string | undefined) || undefined;
}
