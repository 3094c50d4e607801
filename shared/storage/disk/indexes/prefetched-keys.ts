/**
 * Carries the results of a prefetch to the lookup of each key, and on to its insertion. An appended id passes
 * all three steps in `KeyIndex`, and is thus hashed and tested against the Bloom filters only once.
 *
 * Keys are matched by their order, because a map would cost as much as it saves. A key that arrives out of
 * order is hashed and tested again.
 */
import type { KeyHash } from './runs/hash';

export interface PrefetchedKey {
  readonly key: string;
  readonly hash: KeyHash;
  /**
   * True if the prefetch has found that no run holds the key. False if a run may hold it, or if that is not
   * known yet.
   */
  isInNoRun: boolean;
}

/**
 * The limit of `lookedUp`, which could otherwise keep growing: the keys of refused and repeated appends are
 * looked up, but never inserted.
 */
const LOOKED_UP_MAX = 8_192;

export class PrefetchedKeys {
  /** The keys that wait for their lookup, in reverse order. */
  private expected: PrefetchedKey[] = [];
  /**
   * The keys that have been looked up, in order. The first `insertedCount` of them have been inserted too.
   */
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
    const isOutOfOrder = hash === undefined;
    if (isOutOfOrder || this.insertedCount === this.lookedUp.length) {
      this.lookedUp = [];
      this.insertedCount = 0;
    }
    return hash;
  }
}
