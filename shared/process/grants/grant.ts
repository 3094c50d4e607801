/** Defines what a named caller may do. Rights are lists of stream name prefixes. */

export interface Grant {
  /** Stored in `rlog-writer`. Null only for `UNNAMED`. */
  readonly name: string | null;
  readonly append: readonly string[];
  /** Includes `append`. */
  readonly read: readonly string[];
}

/** The empty prefix covers every stream, and entries without one. */
export const WHOLE_LOG: readonly string[] = [''];

/** APPEND_TOKEN beside a grants file: it may append anywhere, but under nobody's name. */
export const UNNAMED: Grant = { name: null, append: WHOLE_LOG, read: WHOLE_LOG };

/** @param name of a stream, or a prefix. Left out: no stream, or the whole log. */
export function covers(prefixes: readonly string[], name = ''): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}

/** Whether a request that `former` has authorised may continue under `grant`. */
export function includes(grant: Grant, former: Grant): boolean {
  return (
    grant.name === former.name &&
    former.append.every((prefix) => covers(grant.append, prefix)) &&
    former.read.every((prefix) => covers(grant.read, prefix))
  );
}

/** How `/health` warns of a failed reload; `rlog doctor` looks for it. */
export const RELOAD_FAILED = 'GRANTS_FILE cannot be reloaded';
