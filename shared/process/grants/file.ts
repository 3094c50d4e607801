/** Holds the last valid content of GRANTS_FILE, for every role and edge of a process. */
import { hash } from 'node:crypto';
import { decodeText } from '../credential-file';
import { readNamedFile } from '../file-error';
import type { Grant } from './grant';
import { type Grants, parseGrants } from './parse';

export class GrantsFile {
  /** For `/health`: why the last reload has failed. */
  warnings: readonly string[] = [];
  /** By digest, so that the time of a lookup reveals nothing about a token. */
  #byDigest: ReadonlyMap<string, Grant> = new Map();
  #byUser: Grants['byUser'] = new Map();

  /** Throws like `reload`. */
  constructor(readonly file: string) {
    this.reload();
  }

  /** @param digest the token's SHA-256, in hex */
  ofDigest(digest: string): Grant | undefined {
    return this.#byDigest.get(digest);
  }

  /** @param user the `user_id` of an AMQP message */
  ofUser(user: string | undefined): Grant | undefined {
    return this.#byUser.get(user);
  }

  /**
   * Throws an `Error` that quotes no token, and keeps the previous grants then.
   * @param reserved the variables of the other tokens, by digest
   */
  reload(reserved: ReadonlyMap<string, string> = new Map()): void {
    try {
      const { byToken, byUser } = parseGrants(decodeText(readNamedFile(this.file)));
      const byDigest = new Map([...byToken].map(([token, grant]) => [hash('sha256', token), grant]));
      for (const [digest, variable] of reserved)
        if (byDigest.has(digest)) throw new Error(sharedToken(byDigest.get(digest) as Grant, variable));
      [this.#byDigest, this.#byUser, this.warnings] = [byDigest, byUser, []];
    } catch (error) {
      // Every grant can read the warning, so a misplaced token that is still valid must not be in it.
      const reason = (error as Error).message.replace(/"([^"]*)"/g, (quote, text: string) =>
        [this.#byDigest, reserved].some((tokens) => tokens.has(hash('sha256', text))) ? '"…"' : quote,
      );
      this.warnings = [`GRANTS_FILE cannot be reloaded, so the previous grants apply: ${reason}`];
      throw new Error(reason);
    }
  }
}

/** Such a token would have two sets of rights. */
export function sharedToken({ name }: Grant, variable: string): string {
  return `grant "${name}": shares a token with ${variable}`;
}
