/**
 * Keeps reads away from stale nodes: those that are removed, cut off, lagging or catching up.
 *
 * When a node reports that it is stale, the others are probed, and reads move to a current node. If there is
 * none, the client tries new connections to the same address, because a load balancer may route them to a
 * current node. If that fails too, a stale node serves what it holds.
 */
import { isRefusal, RefusedError, TimeoutError } from '../errors';
import {
  type Cluster,
  type NodeState,
  PROBE_MS_MAX,
  type Search,
  SUSPECT_AFTER_MS_MIN,
  stateIn,
} from '../transport/cluster';
import type { Exchange, Nodes } from '../transport/nodes';
import { PROMPT_RESPONSE_MS_MAX } from '../transport/prober';
import type { Reply } from '../transport/reply';
import { pause } from '../transport/retries';

/** The pause between the attempts of a read that waits for an entry while no node follows a master. */
const OUTAGE_PAUSE_MS = 200;
/**
 * An unanswered probe counts against its node for this long. Meanwhile, the search for a better node waits
 * only briefly for that node, so that it does not hold up every read.
 */
const FAILED_PROBE_EXPIRY_MS = 30_000;

/**
 * A load balancer may pick the stale node again, so up to `count` new connections are tried within
 * `withinMs`. If none reaches a current node, no more are tried for `pauseMs`.
 */
const RECONNECTS = { count: 3, pauseMs: 900, withinMs: 500 };

interface Leaving {
  readonly signal?: AbortSignal | undefined;
  readonly withinMs?: number;
  /**
   * The state in the stale node's response. If it is given, another stale node that holds more counts as
   * better.
   */
  readonly served?: NodeState | undefined;
}

export class ReadRouter {
  private reconnecting: Promise<boolean> | null = null;
  private reconnectsPausedUntil = 0;

  constructor(readonly nodes: Nodes) {}

  /**
   * Wraps `send`, so that an attempt which meets a stale node is repeated at a better node, if there is one.
   * @param timeoutMs the call's timeout, of which probes take at most half
   */
  route(send: Exchange, timeoutMs: number = Number.POSITIVE_INFINITY): Exchange {
    return async (spec, attempt) => {
      if (spec.isForMaster) return send(spec, attempt);
      const search = { signal: attempt.signal, withinMs: Math.min(PROBE_MS_MAX, timeoutMs / 2) };
      let reply: Reply;
      try {
        reply = await send(spec, attempt);
      } catch (error) {
        const stale = error instanceof RefusedError || error instanceof TimeoutError ? error.problem?.stale : null;
        const hasLeft = typeof stale === 'string' && (await this.leave(attempt.route[0] ?? '', stale, search));
        // Only the refusal `stale-node` is retried here. After a wait has timed out at a stale node, this
        // read fails, and only the next read goes to the better node.
        if (!isRefusal(error, 'stale-node')) throw error;
        if (hasLeft) return send(spec, attempt);
        const leftMs = spec.query?.timeoutMs;
        if (typeof leftMs !== 'number') throw error;
        // This request has a time limit. The recorded failure sends the next attempt to another node, if
        // there is one. If the limit is the call's deadline, the retry loop in nodes.ts tries again after the
        // `TimeoutError` while time is left, and otherwise fails the call.
        await pause(Math.min(leftMs, OUTAGE_PAUSE_MS), attempt.signal);
        this.nodes.recordFailure(attempt);
        throw new TimeoutError(error.message, false, error.problem);
      }
      const stale = reply.headers.get('Rlog-Stale');
      if (stale === null) return reply;
      // With `minSeq`, the read does not move to another stale node. This node has the required entry, and
      // the other node may lack it.
      const served = spec.query?.minSeq ? undefined : stateIn(reply.headers);
      if (!(await this.leave(reply.baseUrl, stale, { ...search, served }))) return reply;
      await reply.discard();
      return send(spec, attempt);
    };
  }

  /** Moves reads from a stale node to a better one. Resolves with false when there is none. */
  async leave(baseUrl: string, stale: string, { signal, withinMs = PROBE_MS_MAX, served }: Leaving): Promise<boolean> {
    const { clock, cluster, liveness } = this.nodes;
    const since = clock.now();
    const search = searchForCurrentNode(cluster, { baseUrl, stale, served }, since);
    // `stateOf` gives the node's latest state since a time: null if a probe failed, and undefined if there is
    // no result.
    const hasFailed = (url: string): boolean =>
      cluster.stateOf(url, 'positions', since - FAILED_PROBE_EXPIRY_MS) === null;
    const unheard = (): string[] =>
      search.among.filter((url) => cluster.stateOf(url, 'positions', since) === undefined);
    // The search ends once every candidate has answered or failed. If all the missing candidates have also
    // failed their last probe, the search waits only briefly for them.
    const waitMs = (): number => (unheard().every(hasFailed) ? Math.min(SUSPECT_AFTER_MS_MIN, withinMs) : withinMs);
    const endsAt = (): number => (unheard().length === 0 ? since : since + waitMs());
    const better = await liveness.seek({ ...search, endsAt }, signal);
    // Count the silence as a failed probe, so that the next search waits only briefly for these nodes.
    if (clock.now() >= endsAt()) for (const url of unheard()) if (!hasFailed(url)) cluster.record(url, null, since);
    if (better !== null) cluster.prefer(better);
    if (better !== null || signal?.aborted || clock.now() < this.reconnectsPausedUntil) return better !== null;
    this.reconnecting ??= this.reconnect(baseUrl, Math.min(withinMs / 2, RECONNECTS.withinMs)).finally(
      () => (this.reconnecting = null),
    );
    return this.reconnecting;
  }

  /**
   * Asks one node for its head, and resolves with undefined if the node does not tell in time. A recent
   * answer is reused, because the node may be overloaded, and each of its tails asks once a second.
   */
  async headOf(baseUrl: string, signal: AbortSignal | undefined): Promise<number | undefined> {
    const { clock, cluster, liveness } = this.nodes;
    const now = clock.now();
    const since = now - PROMPT_RESPONSE_MS_MAX;
    const state = (): NodeState | null | undefined => cluster.stateOf(baseUrl, 'positions', since);
    const endsAt = (): number => (state() === undefined ? now + PROBE_MS_MAX : now);
    await liveness.seek({ among: [baseUrl], since, rank: () => null, endsAt }, signal);
    return state()?.head;
  }

  /** Opens new connections to the address, and returns whether one of them has reached a current node. */
  private async reconnect(baseUrl: string, withinMs: number): Promise<boolean> {
    const { clock } = this.nodes;
    const endsAt = clock.now() + withinMs;
    for (let count = 0; count < RECONNECTS.count && clock.now() < endsAt; count += 1) {
      const state = await this.nodes.reconnect(baseUrl, Math.max(1, endsAt - clock.now()));
      // A proxy answers without a role. Its answer does not show that the node is current.
      if (state?.stale === null && state.role !== null) return true;
    }
    this.reconnectsPausedUntil = clock.now() + RECONNECTS.pauseMs;
    return false;
  }
}

/** A node that has said that it is stale. */
interface Stale {
  readonly baseUrl: string;
  readonly stale: string;
  /** The state in its response. If it is given, another stale node qualifies if it holds more. */
  readonly served?: NodeState | undefined;
}

/** Returns the search for a node to read from in place of a stale one. */
export function searchForCurrentNode(cluster: Cluster, { baseUrl, stale, served }: Stale, since: number): Search {
  // Nodes are ranked by their commit. Of two nodes with the same commit, a node that also holds uncommitted
  // entries ranks higher, because the master may have committed them without announcing that.
  const heldBy = ({ head, commit }: NodeState): number => (head > commit ? commit + 0.5 : commit);
  // `urls` has the addresses that the user has listed, and `known` may add a master that the client has
  // discovered. A lagging node is left only for a listed node, because a client that lists only the lagging
  // node has chosen to see its lag.
  const among = (stale === 'lagging' ? cluster.urls : cluster.known).filter((url) => url !== baseUrl);
  const rank = (state: NodeState): number | null => {
    if (state.stale === null) return Number.POSITIVE_INFINITY;
    return served !== undefined && heldBy(state) > heldBy(served) ? heldBy(state) : null;
  };
  return { among, since, rank };
}
