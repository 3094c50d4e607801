/**
 * Carries what a prefetch has found out about keys to their lookup, and on to their insertion. An appended id
 * is then hashed and tested against the filters once. Keys are matched by their order, because a map would
 * cost as much as it saves; one that comes out of order is just worked out again.
 */
import type { KeyHash } from './runs/hash';

export interface PrefetchedKey {
  readonly key: string;
  readonly hash: KeyHash;
  /** False also while that is not known. */
  isInNoRun: boolean;
}

/** The keys of refused and repeated appends are never inserted. */
const LOOKED_UP_MAX = 8_192;

export class PrefetchedKeys {
  /** The next one is last. */
  private expected: PrefetchedKey[] = [];
  private lookedUp: PrefetchedKey[] = [];
  private insertedCount = 0;

  /** Replaces the keys that will be looked up next. */
  expect(keys: readonly PrefetchedKey[]): void {
    this.expected = keys.toReversed();
  }

  takeForLookup(key: string): PrefetchedKey | undefined {
    const next = this.expected.at(-1);
    if (next?.key !== key) return undefined;
    this.expected.pop();
    if (this.lookedUp.length < LOOKED_UP_MAX) this.lookedUp.push(next);
    return next;
  }

  takeForInsertion(key: string): KeyHash | undefined {
    if (this.lookedUp.length === 0) return undefined;
    const next = this.lookedUp[this.insertedCount++];
    const hash = next?.key === key ? next.hash : undefined;
    if (hash === undefined || this.insertedCount === this.lookedUp.length) {
      this.lookedUp = [];
      this.insertedCount = 0;
    }
    return hash;
  }
}
