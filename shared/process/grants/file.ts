/**
 * Holds the last valid content of GRANTS_FILE, which lists the named callers with their tokens and rights
 * (docs/sharing.md). The HTTP and AMQP code of a process look callers up here. shared/http/bearer-token.ts
 * watches the file and triggers the reloads.
 */
import { hash } from 'node:crypto';
import { decodeText } from '../credential-file';
import { readNamedFile } from '../file-error';
import { covers, type Grant, RELOAD_FAILED } from './grant';
import { type Grants, parseGrants } from './parse';

export class GrantsFile {
  /** The reason why the last reload failed, or null if it succeeded. */
  failure: string | null = null;
  /**
   * A hash that is equal for all files that enforce the same tokens and rights. Anyone who knows it can test
   * guessed tokens, so `/health` shows only a keyed hash of it (shared/http/grants/fingerprint.ts).
   */
  contentDigest = '';
  /**
   * The grants by the SHA-256 of their tokens, so that the timing of a lookup reveals nothing about a token.
   */
  #byDigest: ReadonlyMap<string, Grant> = new Map();
  #byUser: Grants['byUser'] = new Map();

  /** Reads the file, and throws an `Error` if it is unusable. */
  constructor(readonly file: string) {
    this.reload();
  }

  /** The warnings for `/health`. Every named caller can read them, so they must not contain a token. */
  get warnings(): readonly string[] {
    const { failure } = this;
    return failure === null ? [] : [`${RELOAD_FAILED}, so the previous grants apply: ${failure}`];
  }

  /** @param digest the token's SHA-256, in hex */
  ofDigest(digest: string): Grant | undefined {
    return this.#byDigest.get(digest);
  }

  /** @param user the `user_id` of an AMQP message. Undefined selects the grant for messages without one. */
  ofUser(user: string | undefined): Grant | undefined {
    return this.#byUser.get(user);
  }

  /**
   * Reads the file again. If it is unusable, this keeps the previous grants and throws an `Error` that quotes
   * no token.
   *
   * @param reserved maps the digest of each token that no grant may use to its variable, such as API_TOKEN
   */
  reload(reserved: ReadonlyMap<string, string> = new Map()): void {
    try {
      const { byToken, byUser } = parseGrants(decodeText(readNamedFile(this.file)));
      const byDigest = new Map([...byToken].map(([token, grant]) => [hash('sha256', token), grant]));
      for (const [digest, variable] of reserved)
        if (byDigest.has(digest)) throw new Error(sharedTokenFault(byDigest.get(digest) as Grant, variable));
      this.#byDigest = byDigest;
      this.#byUser = byUser;
      this.failure = null;
      this.contentDigest = contentDigestOf(byDigest, byUser);
    } catch (error) {
      // The message appears in `/health`, which every named caller can read. If the file has a valid token in
      // the wrong place, the message may quote it, so such quotes are masked.
      const reason = (error as Error).message.replace(/"([^"]*)"/g, (quote, text: string) =>
        [this.#byDigest, reserved].some((tokens) => tokens.has(hash('sha256', text))) ? '"…"' : quote,
      );
      this.failure = reason;
      throw new Error(reason);
    }
  }
}

function contentDigestOf(byDigest: ReadonlyMap<string, Grant>, byUser: Grants['byUser']): string {
  const rights = [...byUser].map(([user, { name, append, read }]) =>
    JSON.stringify([
      user === undefined ? 'amqpDefault' : 'grant',
      name,
      minimalPrefixes(append),
      minimalPrefixes(read),
    ]),
  );
  const tokens = [...byDigest].map(([digest, { name }]) => JSON.stringify(['token', name, digest]));
  return hash('sha256', [...rights, ...tokens].sort().join('\n'));
}

/**
 * Returns the prefixes in sorted order, without those that a shorter prefix or a duplicate already covers.
 */
function minimalPrefixes(prefixes: readonly string[]): readonly string[] {
  const kept: string[] = [];
  // In sorted order, only the last prefix that was kept can cover the next one.
  for (const prefix of prefixes.toSorted()) if (!covers(kept.slice(-1), prefix)) kept.push(prefix);
  return kept;
}

/**
 * Returns the fault for a grant that has the same token as `variable`. That token would have two sets of
 * rights.
 */
export function sharedTokenFault({ name }: Grant, variable: string): string {
  return `grant "${name}": shares a token with ${variable}`;
}
