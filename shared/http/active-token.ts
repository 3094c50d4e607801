/**
 * Holds the current value of a token setting, and disconnects the requests that it authorised when
 * the value is replaced.
 */
import { hash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { type AccessToken, RIGHTS } from '#process/access-tokens';
import { OpenRequests } from './open-requests';

/** A role change or a reopened store builds a new app from settings that hold the startup value. */
const BY_SETTING = new WeakMap<AccessToken, ActiveToken>();

export class ActiveToken {
  /** Index of its right in `RIGHTS`. */
  readonly reach: number;
  digest: Buffer;
  /** Null for a token from a variable, which cannot change. */
  private readonly requests: OpenRequests<void> | null;

  /** The same instance for every app that is built from this setting. */
  static of(setting: AccessToken): ActiveToken {
    const token = BY_SETTING.get(setting) ?? new ActiveToken(setting);
    BY_SETTING.set(setting, token);
    return token;
  }

  private constructor({ right, token, file }: AccessToken) {
    this.reach = RIGHTS.indexOf(right);
    this.digest = digestOf(token);
    this.requests = file === null ? null : new OpenRequests();
  }

  /** Records that this token authorised the request. */
  admit(response: ServerResponse): void {
    this.requests?.admit(response);
  }

  replace(token: string): void {
    const digest = digestOf(token);
    if (digest.equals(this.digest)) return;
    this.digest = digest;
    this.requests?.disconnect(() => true);
  }
}

/** SHA-256 of a token. */
export function digestOf(token: string): Buffer {
  return hash('sha256', token, 'buffer');
}
