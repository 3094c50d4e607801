/**
 * Makes a client's reads show its own acknowledged appends, on a best-effort basis.
 *
 * A read goes to its node as usual, and the response's headers tell whether it covers the client's last
 * write. If it does not, the nodes in `urls` are probed until one shows the write, the master turns out to
 * have lost it, or the time is up. Nodes are judged by the positions that they report, not only by their
 * addresses, because a master may advertise another spelling of its address than `urls` has.
 *
 * Unlike a session's read, this read never fails because the write is missing. If no node shows the write in
 * time, the most current node answers.
 */
import { isRefusal, TimeoutError } from '../errors';
import type { Attempt } from '../transport/attempt';
import { isMaster, type NodeState, type Search, stateIn } from '../transport/cluster';
import type { Write } from '../transport/last-write';
import type { Exchange, Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';

/** How long a read waits for the write, depending on what the nodes report. */
const WAIT_MS = {
  /** `urls` lists only secondaries. A secondary that keeps up learns of a commit within a few ticks. */
  secondaries: 250,
  /**
   * The master has the entry and a majority is slow to confirm it, or the entry may still be in a queue on
   * its way to the secondaries.
   */
  master: 1_000,
  /** The master is gone, and an election would commit the entry. An election takes about a second. */
  failover: 4_000,
} as const;

/** The ways to send the attempt of a read. */
interface Ways {
  /** Sends to the usual node for reads, or to another node if that one is stale. */
  readonly routed: Exchange;
  /** Sends to the node that the request's `baseUrl` names. */
  readonly direct: Exchange;
  /** The call's timeout. Waiting for the write takes at most half of the time that is left of it. */
  readonly timeoutMs: number;
}

/** A node's state, and its meaning for a read that should show the write. */
interface Coverage extends NodeState {
  /** A read at this node would cover the write. */
  readonly shows: boolean;
  /** The last seq that the read would cover. */
  readonly end: number;
  /** The node has stored the write, whether or not it is committed. */
  readonly isHeld: boolean;
  /** The node is the master that acknowledged the write, or a later master. */
  readonly leads: boolean;
  /** The node is a current master, and its log ends before the write. */
  readonly hasLost: boolean;
}

/**
 * Makes one attempt of a read. If the response misses the client's last write, it asks a better node, if any.
 */
export async function readOwnWrites(nodes: Nodes, spec: RequestSpec, attempt: Attempt, ways: Ways): Promise<Reply> {
  const { clock, cluster } = nodes;
  const write = nodes.lastWrite.current;
  if (write === null || spec.isForMaster) return ways.routed(spec, attempt);
  const { committed, minSeq, timeoutMs = ways.timeoutMs } = spec.query ?? {};
  const since = clock.now();
  const withinMs = Number(timeoutMs) / 2;
  const deadline = performance.now() + withinMs;
  const baseUrl = cluster.pick('any', since);
  // With `w=1`, the commit comes after the receipt, so a read of committed entries could miss the write. If
  // such a read goes to the master, an added `minSeq` makes the master wait for the commit, which saves a
  // search among the nodes. A write is `new` until a read has seen it committed or has given up on it.
  const awaitsCommit = write.state === 'new' && committed === true && minSeq === undefined;
  const query = { ...spec.query, minSeq: write.seq, timeoutMs: Math.floor(Math.min(WAIT_MS.master, withinMs)) };
  const replyAfterCommit =
    awaitsCommit && (baseUrl === write.baseUrl || cluster.leadership(baseUrl, since) !== null)
      ? await ways.routed({ ...spec, query }, attempt).catch((error: unknown) => ignoreErrorOfWait(error, write))
      : null;
  const reply = replyAfterCommit ?? (await ways.routed(spec, attempt));
  const judge = (state: NodeState, url: string): Coverage => coverageOf(state, url, write, committed === true);
  const served = judge(stateIn(reply.headers), reply.baseUrl);
  if (served.commit >= write.seq) write.state = 'committed';
  // A client whose only URL is a secondary has chosen to see that node's lag, so it does not wait.
  const isSoleSecondary = cluster.urls.length === 1 && !served.leads && reply.baseUrl !== write.baseUrl;
  if (served.shows || isSoleSecondary) return reply;
  const better = await betterNode(nodes, { write, judge, served, since, deadline }, attempt.signal);
  if (better === null) return reply;
  await reply.discard();
  cluster.prefer(better);
  return ways.direct({ ...spec, baseUrl: better }, attempt);
}

function coverageOf(state: NodeState, url: string, write: Write, committed: boolean): Coverage {
  const { head, commit, epoch, stale } = state;
  // A node of an earlier epoch may have another entry with the write's seq. The node that acknowledged the
  // write is trusted whatever its epoch.
  const sharesHistory = epoch >= write.epoch || url === write.baseUrl;
  const isHeld = head >= write.seq && sharesHistory;
  const leads = isMaster(state) && sharesHistory;
  const shows = commit >= write.seq || (!committed && isHeld);
  const hasLost = leads && stale === null && head < write.seq;
  return { ...state, shows, end: committed ? commit : head, isHeld, leads, hasLost };
}

/** A read whose first response, `served`, did not cover the write. */
interface Miss {
  readonly write: Write;
  readonly judge: (state: NodeState, url: string) => Coverage;
  readonly served: Coverage;
  /** When the read began to wait, by the client's clock. */
  readonly since: number;
  /** The `performance.now()` at which the wait ends, whatever the nodes report. */
  readonly deadline: number;
}

/**
 * Probes the nodes, and returns the URL of one that would answer better than `served`, or null. It may also
 * mark the write as `lost`, so that later reads ignore it, or as `overdue`, so that they only check briefly.
 */
async function betterNode(
  { clock, cluster, liveness }: Nodes,
  miss: Miss,
  signal: AbortSignal,
): Promise<string | null> {
  const { write, judge, served, since, deadline } = miss;
  const { urls } = cluster;
  const beganAt = clock.now();
  // The search ends early at a master that has lost the write, or at a current node that shows it. A stale
  // node is the last resort, because a new master may have discarded what it shows.
  const decides = ({ hasLost, shows, stale }: Coverage): boolean => hasLost || (shows && stale === null);
  // The search returns the node with the highest rank. Infinity ends it at once, and null rules a node out.
  // `stale` is null for a current node, and otherwise names the reason why the node is stale.
  const rank: Search['rank'] = (state, url) => {
    const node = judge(state, url);
    if (decides(node)) return Number.POSITIVE_INFINITY;
    const isStalerThanServed = node.stale !== null && served.stale === null;
    return node.end > served.end && (node.shows || !isStalerThanServed) ? node.end : null;
  };
  const seen = (): Coverage[] =>
    urls.flatMap((url) => {
      const state = cluster.stateOf(url, 'positions', beganAt);
      return state ? [judge(state, url)] : [];
    });
  const waitsUntil = (): number => {
    if (write.state === 'overdue') return beganAt + (seen().length === urls.length ? 0 : WAIT_MS.secondaries);
    return Math.max(beganAt + WAIT_MS.secondaries, since + waitMsFor(seen(), urls.length));
  };
  // The client's clock stands still while the application is paused, but the caller's deadline counts real
  // time. `readingAt` converts the deadline to the client's clock.
  const endsAt = (): number => Math.min(waitsUntil(), clock.readingAt(deadline));
  const better = await liveness.seek({ among: urls, since: beganAt, rank, endsAt }, signal);
  if (write.state === 'lost' || seen().some(({ hasLost }) => hasLost)) write.state = 'lost';
  else if (!seen().some(decides) && clock.now() >= waitsUntil()) write.state = 'overdue';
  return better;
}

/**
 * Returns how long to wait for the write, given the nodes that have answered and the number of nodes in
 * `urls`.
 */
function waitMsFor(seen: readonly Coverage[], listed: number): number {
  if (seen.some(({ leads }) => leads)) return WAIT_MS.master;
  // If every listed node has answered and none has lost its master, there is a master outside `urls`.
  const listsOnlySecondaries = seen.length === listed && seen.every(({ stale }) => stale !== 'no-master');
  // `betterNode` raises this to `WAIT_MS.secondaries`.
  if (listsOnlySecondaries) return 0;
  // No master has answered. Waiting for an election is worthwhile only if at least half of the listed nodes
  // are up, and one of them holds the entry.
  const mayElectionCommit = 2 * seen.length >= listed && seen.some(({ isHeld }) => isHeld);
  return mayElectionCommit ? WAIT_MS.failover : WAIT_MS.master;
}

/**
 * Returns null for an error that the added `minSeq` and `timeoutMs` may have caused, so that the read is
 * repeated without them. Any other error is rethrown.
 */
function ignoreErrorOfWait(error: unknown, { seq }: Write): null {
  // An ascending read with `minSeq`, and without `from` or `stream`, is refused if the entry `minSeq` was
  // trimmed. Here that entry is the client's write, which the caller has not asked for.
  const isOwnTrimmed = isRefusal(error, 'trimmed') && Number(error.problem.first) > seq;
  const isRefused = isRefusal(error, 'overloaded') || isRefusal(error, 'stale-node');
  if (isOwnTrimmed || isRefused || error instanceof TimeoutError) return null;
  throw error;
}
