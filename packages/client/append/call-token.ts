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

export class CallToken {
  /** The token, or null while the function has not returned it. The call cannot be sent meanwhile. */
  value: string | null = null;
  private readonly inContext = currentContext();

  /** @param onFetched is called with null once `value` is set, or with the error that ends the call */
  constructor(
    private readonly nodes: Nodes,
    private readonly append: { readonly call: Call; readonly isSettled: boolean },
    private readonly onFetched: (error: RlogError | null) => void,
  ) {
    void this.fetch();
  }

  /** Fetches the token again before a retry, because it may have been rotated. */
  renew(): void {
    this.value = null;
    void (this.inContext === null ? this.fetch() : this.inContext(() => this.fetch()));
  }

  private async fetch(): Promise<void> {
    const { nodes, append } = this;
    while (!append.isSettled) {
      try {
        this.value = await nodes.currentToken();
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
