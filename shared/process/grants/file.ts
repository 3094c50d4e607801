/**
 * Holds the last valid content of GRANTS_FILE, which lists the named callers with their tokens and rights
 * (docs/sharing.md). The HTTP and AMQP code of a process look callers up here. shared/http/bearer-token.ts
 * watches the file and triggers the reloads.
 */
import { hash } from 'node:crypto';
import { Reloads, readAccessFile, VacantFile } from '../access-file';
import { isPipe, rememberFile } from '../file-kind';
import { covers, type Grant } from './grant';
import { EMPTY_FAULT, type Grants, parseGrants } from './parse';

const RIGHTS_ADVICE = 'Write "read": [""] to read everything, or list the prefixes, as in "read": ["orders."]';
const NO_GRANTS: Grants = { byToken: new Map(), byUser: new Map(), withoutRights: [] };

export class GrantsFile {
  readonly reloads = new Reloads('GRANTS_FILE');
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
  #withoutRights: Grants['withoutRights'] = [];

  /**
   * Reads the file, and throws an `Error` if it is unusable. A grant without rights is refused only here,
   * where it is a mistake. In a reload it is a revocation, which must take effect.
   */
  constructor(readonly file: string) {
    rememberFile(file);
    this.load(new Map());
    if (this.#withoutRights.length > 0) throw new Error(`${this.#withoutRights.join('; ')}. ${RIGHTS_ADVICE}`);
  }

  /** The warnings for `/health` about grants that a reload has accepted, and that a start would refuse. */
  get startWarnings(): readonly string[] {
    const faults = this.#withoutRights.join(', ');
    const remedy = 'Delete the grant, or give it "read": []';
    return faults === '' ? [] : [`GRANTS_FILE applies, but the node would not start with it: ${faults}. ${remedy}`];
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
   * Reads the file again. If it is unusable, this throws an `Error` that quotes no token. The previous grants
   * then apply, unless the file has stayed empty or missing (../access-file.ts).
   *
   * @param reserved maps the digest of each token that no grant may use to its variable, such as API_TOKEN
   */
  reload(reserved: ReadonlyMap<string, string> = new Map()): void {
    if (isPipe(this.file)) return;
    try {
      this.reloads.run(() => this.load(reserved));
    } finally {
      if (this.reloads.isRevoked) this.apply(NO_GRANTS, reserved);
    }
  }

  private load(reserved: ReadonlyMap<string, string>): void {
    try {
      this.apply(parseGrants(readAccessFile(this.file, EMPTY_FAULT)), reserved);
    } catch (error) {
      if (error instanceof VacantFile) throw error;
      throw new Error(masked((error as Error).message, [this.#byDigest, reserved]));
    }
  }

  private apply({ byToken, byUser, withoutRights }: Grants, reserved: ReadonlyMap<string, string>): void {
    const byDigest = new Map([...byToken].map(([token, grant]) => [hash('sha256', token), grant]));
    for (const [digest, variable] of reserved)
      if (byDigest.has(digest)) throw new Error(sharedTokenFault(byDigest.get(digest) as Grant, variable));
    this.#withoutRights = withoutRights.map((fault) => masked(fault, [this.#byDigest, byDigest, reserved]));
    this.#byDigest = byDigest;
    this.#byUser = byUser;
    this.contentDigest = contentDigestOf(byDigest, byUser);
  }
}

/**
 * Masks the quotes of known tokens in a fault, because it appears in `/health`, which every named caller can
 * read. A fault may quote a valid token that the file has in the wrong place.
 *
 * @param known are maps whose keys are the digests of tokens
 */
function masked(fault: string, known: readonly ReadonlyMap<string, unknown>[]): string {
  return fault.replace(/"([^"]*)"/g, (quote, text: string) =>
    known.some((tokens) => tokens.has(hash('sha256', text))) ? '"…"' : quote,
  );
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
