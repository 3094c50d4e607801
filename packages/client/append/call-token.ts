/**
 * Fetches the bearer token of one append from the application's token function. The function may return the
 * token of the current user, so it runs when the append is called, and always in that call's async context.
 *
 * Each call retries a failing function by itself. If the appender did that for the oldest call only, one
 * user's failure would spend the retry budgets of the others.
 */
import type { RlogError } from '../errors';
import type { Call } from '../transport/call';
import type { Nodes } from '../transport/nodes';
import { pause } from '../transport/retries';
import { currentContext } from '../transport/token';

/** Counts how often the token function has returned another token than the time before. */
export class TokenChanges {
  count = 0;
  private last: string | null = null;

  record(token: string): void {
    if (token !== this.last) this.count += 1;
    this.last = token;
  }
}

export class CallToken {
  /** The token, or null while the function has not returned it. The call cannot be sent meanwhile. */
  value: string | null = null;
  /**
   * Whether the function has given this call its token again, after it had given another call a different
   * one. The function then serves several users. A rotation cannot explain that, because it never goes back.
   */
  isOneOfSeveral = false;
  private readonly inContext = currentContext();
  /** The number of changes when `value` was fetched. */
  private changesAtFetch = 0;

  /** @param onFetched is called with null once `value` is set, or with the error that ends the call */
  constructor(
    private readonly nodes: Nodes,
    private readonly changes: TokenChanges,
    private readonly append: { readonly call: Call; readonly isSettled: boolean },
    private readonly onFetched: (error: RlogError | null) => void,
  ) {
    void this.fetch(null);
  }

  /** Fetches the token again before a retry, because it may have been rotated. */
  renew(): void {
    const superseded = this.changes.count > this.changesAtFetch ? this.value : null;
    this.value = null;
    void (this.inContext === null ? this.fetch(superseded) : this.inContext(() => this.fetch(superseded)));
  }

  /** @param superseded this call's previous token, if the function has returned a different one since */
  private async fetch(superseded: string | null): Promise<void> {
    const { nodes, changes, append } = this;
    while (!append.isSettled) {
      try {
        this.value = (await nodes.currentToken()) ?? '';
        changes.record(this.value);
        this.changesAtFetch = changes.count;
        this.isOneOfSeveral ||= this.value === superseded;
        return this.onFetched(null);
      } catch (thrown) {
        const error = thrown as RlogError;
        append.call.returned(error);
        const pauseMs = append.call.pauseAfter(error);
        if (pauseMs === null) return this.onFetched(error);
        await pause(pauseMs, undefined, nodes.clock);
      }
    }
  }
}
