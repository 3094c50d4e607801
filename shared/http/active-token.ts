/**
 * Holds the current value of a token setting, such as API_TOKEN. A token in a file can be rotated while the
 * node runs. The unfinished requests that the old value authorised are then disconnected.
 */
import { hash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { type AccessToken, RIGHTS } from '#process/access-tokens';
import { OpenRequests } from './open-requests';

/**
 * A role change or a reopened store builds a new app from settings that still hold the token's value at
 * startup. This map lets the new app find the current value, and the requests that are still open.
 */
const BY_SETTING = new WeakMap<AccessToken, ActiveToken>();

export class ActiveToken {
  /** The index of the token's right in `RIGHTS`. A higher index includes the rights below it. */
  readonly rightIndex: number;
  digest: Buffer;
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
    this.requests = file === null ? null : new OpenRequests();
  }

  /** Records that this token authorised the request. */
  admit(response: ServerResponse): void {
    this.requests?.admit(response);
  }

  /** Sets the token's value. If the value has changed, the token's unfinished requests are disconnected. */
  replace(token: string): void {
    const digest = digestOf(token);
    if (digest.equals(this.digest)) return;
    this.digest = digest;
    this.requests?.disconnect(() => true);
  }
}

/** Returns the SHA-256 digest of a token. */
export function digestOf(token: string): Buffer {
  return hash('sha256', token, 'buffer');
}
