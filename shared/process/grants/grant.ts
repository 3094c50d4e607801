/**
 * Defines a grant: the streams that a named caller may append to and read, as lists of stream name prefixes.
 */

export interface Grant {
  /**
   * The caller's name, which the master stores in the `rlog-writer` header of its entries. Only `UNNAMED` has
   * null.
   */
  readonly name: string | null;
  readonly append: readonly string[];
  /** The readable prefixes, which also cover all of `append`. */
  readonly read: readonly string[];
}

/** The empty prefix covers every stream, and also the entries that have no stream. */
const WHOLE_LOG: readonly string[] = [''];

/**
 * The grant of a request with READ_TOKEN or APPEND_TOKEN while GRANTS_FILE is set. It covers all streams, so
 * only the token's right limits the request. Its appends carry no writer's name.
 */
export const UNNAMED: Grant = { name: null, append: WHOLE_LOG, read: WHOLE_LOG };

/**
 * Returns whether `name` begins with one of the prefixes.
 *
 * @param name a stream name or a prefix. Omit it for an entry without a stream, or for the whole log.
 */
export function covers(prefixes: readonly string[], name = ''): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}

/**
 * Returns whether `grant` has the name and all the rights of `former`. A request that was authorised under
 * `former` may then continue after a reload.
 */
export function hasAllRightsOf(grant: Grant, former: Grant): boolean {
  return (
    grant.name === former.name &&
    former.append.every((prefix) => covers(grant.append, prefix)) &&
    former.read.every((prefix) => covers(grant.read, prefix))
  );
}
