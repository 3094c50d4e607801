/** Holds the last valid content of GRANTS_FILE, for every role and adapter of a process. */
import { hash } from 'node:crypto';
import { decodeText } from '../credential-file';
import { readNamedFile } from '../file-error';
import { PLACEHOLDER_FAULT } from '../placeholder';
import { covers, type Grant, RELOAD_FAILED } from './grant';
import { type Grants, parseGrants } from './parse';

export class GrantsFile {
  /** Why the last reload has failed; null: it has not. */
  failure: string | null = null;
  /** Equal for files that enforce the same. Whoever knows it can test guessed tokens, so it is never shown. */
  contentDigest = '';
  #placeholders: readonly number[] = [];
  /** By digest, so that the time of a lookup reveals nothing about a token. */
  #byDigest: ReadonlyMap<string, Grant> = new Map();
  #byUser: Grants['byUser'] = new Map();

  /** Throws like `reload`. */
  constructor(readonly file: string) {
    this.reload();
  }

  /** For `/health`, which every grant can read. */
  get warnings(): readonly string[] {
    const { failure } = this;
    const failed = failure === null ? [] : [`${RELOAD_FAILED}, so the previous grants apply: ${failure}`];
    return [...failed, ...this.suspicions.map((suspicion) => `GRANTS_FILE ${suspicion}`)];
  }

  /** What is probably unintended in the grants that apply, to follow the name of the file. */
  get suspicions(): readonly string[] {
    const lines = this.#placeholders;
    return lines.length === 0 ? [] : [`has a token in line ${lines.join(', ')} that ${PLACEHOLDER_FAULT}`];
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
      const { byToken, byUser, placeholders } = parseGrants(decodeText(readNamedFile(this.file)));
      const byDigest = new Map([...byToken].map(([token, grant]) => [hash('sha256', token), grant]));
      for (const [digest, variable] of reserved)
        if (byDigest.has(digest)) throw new Error(sharedToken(byDigest.get(digest) as Grant, variable));
      [this.#byDigest, this.#byUser, this.#placeholders, this.failure] = [byDigest, byUser, placeholders, null];
      this.contentDigest = contentDigestOf(byDigest, byUser);
    } catch (error) {
      // Every grant can read the warning, so a misplaced token that is still valid must not be in it.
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
    JSON.stringify([user === undefined ? 'amqpDefault' : 'grant', name, shortestOf(append), shortestOf(read)]),
  );
  const tokens = [...byDigest].map(([digest, { name }]) => JSON.stringify(['token', name, digest]));
  return hash('sha256', [...rights, ...tokens].sort().join('\n'));
}

/** Sorted, and without the prefixes that another one covers. */
function shortestOf(prefixes: readonly string[]): readonly string[] {
  const kept: string[] = [];
  for (const prefix of prefixes.toSorted()) if (!covers(kept.slice(-1), prefix)) kept.push(prefix);
  return kept;
}

/** Such a token would have two sets of rights. */
export function sharedToken({ name }: Grant, variable: string): string {
  return `grant "${name}": shares a token with ${variable}`;
}
