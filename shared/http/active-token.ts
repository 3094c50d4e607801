/**
 * Holds the current value of a token setting, such as API_TOKEN. A token in a file can be rotated or revoked
 * while the node runs. The unfinished requests that the old value authorised are then disconnected.
 */
import { hash, timingSafeEqual } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { Reloads } from '#process/access-file';
import { type AccessToken, RIGHTS, readTokenFile, TOKEN_VARIABLES } from '#process/access-tokens';
import { isPipe } from '#process/file-kind';
import { OpenRequests } from './open-requests';

/**
 * A role change or a reopened store builds a new app from settings that still hold the token's value at
 * startup. This map lets the new app find the current value, and the requests that are still open.
 */
const BY_SETTING = new WeakMap<AccessToken, ActiveToken>();

export class ActiveToken {
  /** The index of the token's right in `RIGHTS`. A higher index includes the rights below it. */
  readonly rightIndex: number;
  /** The digest of the last valid value. It admits nobody while `reloads.isRevoked` is true. */
  digest: Buffer;
  readonly reloads: Reloads;
  private readonly file: string | null;
  /**
   * The unfinished requests of this token, or null for a token from an environment variable, which cannot
   * change.
   */
  private readonly requests: OpenRequests<void> | null;

  /** Returns the token of `setting`. Every app that is built from this setting gets the same instance. */
  static of(setting: AccessToken): ActiveToken {
    const token = BY_SETTING.get(setting) ?? new ActiveToken(setting);
    BY_SETTING.set(setting, token);
    return token;
  }

  private constructor({ right, token, file }: AccessToken) {
    this.rightIndex = RIGHTS.indexOf(right);
    this.digest = digestOf(token);
    this.reloads = new Reloads(`${TOKEN_VARIABLES[right]}_FILE`);
    this.file = file;
    this.requests = file === null ? null : new OpenRequests();
  }

  /** Records that this token authorised the request. */
  admit(response: ServerResponse): void {
    this.requests?.admit(response);
  }

  /** Returns whether this token admits a request whose token has `digest`. It compares in constant time. */
  matches(digest: Buffer): boolean {
    return timingSafeEqual(this.digest, digest) && !this.reloads.isRevoked;
  }

  /**
   * Reads the token's file again, and throws if it is unusable. If the token has changed or is revoked, its
   * unfinished requests are disconnected.
   */
  reload(): void {
    const { file, digest: former } = this;
    if (file === null || isPipe(file)) return;
    try {
      this.reloads.run(() => {
        this.digest = digestOf(readTokenFile(file));
      });
    } finally {
      if (!this.matches(former)) this.requests?.disconnect(() => true);
    }
  }
}

/** Returns the SHA-256 digest of a token. */
export function digestOf(token: string): Buffer {
  return hash('sha256', token, 'buffer');
}
