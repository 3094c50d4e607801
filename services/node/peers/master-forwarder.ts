/**
 * With FORWARD_TO_MASTER=true, forwards the requests that only the master serves, instead of redirecting
 * them. Most HTTP libraries drop the token when they follow a redirect to another host, and some do not
 * follow a redirect of a POST.
 *
 * A request is sent once and travels one hop. Only the client can retry it, because its body is not kept.
 * While no master is known, the node's own routes answer.
 */
import type { Context } from 'koa';
import type { Forward, HttpAdapterSettings } from '#http/app';
import { basePathIn, withoutBasePath } from '#http/base-path';
import { KindLimits } from '#http/concurrency-limit';
import { FORWARDED_HEADER, isOutOfReach } from '#http/not-master';
import { onClose } from '#http/on-close';
import { isAppend, PROBLEM_KINDS, type Problem, sendProblem } from '#http/problem';
import { MAYBE_STORED_BEFORE, sendRefusal } from '#http/refusal';
import { isLoopback } from '#process/loopback';
import { CLIENT_LIMITS } from '#process/node-settings';
import { type AskNode, askNodesWith, Unanswered, urlAt } from './ask-node';
import { masterRouteOf, readRouteOf } from './master-only';
import { type Loss, MasterWatch } from './master-watch';
import { passOn, type Relayed, relay, sendUnanswered, takeSlot } from './relay';

/** A master, as it announces itself. */
export interface Leader {
  readonly node: string;
  readonly httpUrl: string;
  /** The master confirms linearizable reads for this node, which then serves them itself. */
  readonly answersReads?: boolean;
}

interface ForwarderParts {
  /** Returns the master, or null if this node leads or hears no master. */
  readonly leader: () => Leader | null;
  /** Returns the id of this node's log, or null if the node is blank. */
  readonly logId: () => string | null;
  /** Aborts when this node stops, or changes its role. */
  readonly stopping: AbortSignal;
  readonly http: HttpAdapterSettings;
  /** The addresses of PEER_URLS by node id, which replace the announced ones. */
  readonly peerUrls?: Readonly<Record<string, string>> | undefined;
}

interface Target extends Leader {
  /** The URL at which this node reaches the master. */
  readonly url: string;
  /** Probes the master while requests wait for it, and gives them up if it is lost. */
  readonly watch: MasterWatch;
}

const RETRY_SOON = { 'Retry-After': '1' };

const STOPPING: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this node is shutting down or changing its role, and waits for the master no longer; retry',
  headers: RETRY_SOON,
};

interface Forwarding {
  /** The hook for the HTTP app, which runs before the node's own routes. */
  readonly take: Forward;
  /** Forwards a linearizable read that this node has failed to serve. Returns null if it cannot. */
  readonly takeUnconfirmed: (ctx: Context) => Promise<void> | null;
}

/** Returns the functions that forward requests, or undefined if forwarding is off. */
export function forwardToMaster(parts: ForwarderParts): Forwarding | undefined {
  if (parts.http.forwardsToMaster !== true) return undefined;
  const forwarder = new MasterForwarder(parts);
  return {
    take: (ctx) => forwarder.take(ctx, ({ answersReads = false }) => masterRouteOf(ctx, answersReads)),
    takeUnconfirmed: (ctx) => forwarder.take(ctx, () => readRouteOf(ctx))?.answered ?? null,
  };
}

class MasterForwarder {
  private readonly ask: AskNode;
  private readonly limits: KindLimits;
  private readonly isOnLoopback: boolean;
  private readonly peerUrls: ReadonlyMap<string, string>;
  /** The latest master. Requests that still wait for an earlier master keep their own `Target`. */
  private target: Target | null = null;

  constructor(private readonly parts: ForwarderParts) {
    const { certificate = null, limits = CLIENT_LIMITS, host } = parts.http;
    this.isOnLoopback = host !== undefined && isLoopback(host);
    this.ask = askNodesWith(certificate, { reusesConnections: true });
    this.limits = new KindLimits(limits.readersMax);
    this.peerUrls = new Map(Object.entries(parts.peerUrls ?? {}));
  }

  /**
   * Starts to forward the request, or returns null to leave it to this node's own routes. For example, those
   * routes get a request that does not need the master, or that another node has already forwarded.
   * @param routeOf returns the pattern of the request's route, or null if the request is not to be forwarded
   */
  take(ctx: Context, routeOf: (leader: Leader) => string | null): ReturnType<Forward> {
    const leader = this.parts.leader();
    if (leader === null || ctx.req.headers[FORWARDED_HEADER] !== undefined) return null;
    const route = routeOf(leader);
    if (route === null) return null;
    // `isOutOfReach` means that the master announces a loopback address, but the client has reached this node
    // under another name. The master may then run on another machine, which that address does not reach. If
    // this node listens only on loopback, that name is merely what a local proxy has passed on.
    const isUnreachable = !this.isOnLoopback && !this.peerUrls.has(leader.node) && isOutOfReach(leader.httpUrl, ctx);
    if (isUnreachable) return null;
    return { route, answered: this.forward(ctx, route, this.targetOf(leader)) };
  }

  private async forward(ctx: Context, route: string, target: Target): Promise<void> {
    const refusal = this.parts.stopping.aborted ? STOPPING : takeSlot(ctx, route, this.limits);
    if (refusal !== null) return sendRefusal(ctx, refusal);
    const signal = signalOf(ctx, target.watch);
    // The URL parser treats a backslash as a slash, so `..` after a backslash would lead to another path.
    const url = urlAt(target.url, ctx.path.replaceAll('\\', '%5C') + ctx.search);
    const relayed = await relay(ctx, { ask: this.ask, url, log: this.parts.logId(), signal });
    if (relayed instanceof Unanswered) return sendUnanswered(ctx, relayed, this.problemOf(target, relayed, signal));
    if (relayed.response.statusCode === 307) return sendProblem(ctx, notLeading(ctx, target, relayed));
    ctx.set('Rlog-Master', target.httpUrl);
    // The links in the master's response begin with the master's base path, which does not apply at this
    // node.
    passOn(ctx, relayed, (link) => withoutBasePath(link, basePathIn(target.httpUrl)));
  }

  private targetOf(leader: Leader): Target {
    if (this.target !== null && isSame(this.target, leader)) return this.target;
    const { node, httpUrl } = leader;
    const url = this.peerUrls.get(node) ?? httpUrl;
    const watch = new MasterWatch({ ask: this.ask, url, status: () => this.statusOf(leader) });
    this.target = { node, httpUrl, url, watch };
    return this.target;
  }

  /**
   * Tells the `MasterWatch` how this node sees the master. The watch gives up sooner on a `former` master.
   * Any master counts as former once this node stops or changes its role.
   */
  private statusOf(master: Leader): 'heard' | 'unheard' | 'former' {
    if (this.parts.stopping.aborted) return 'former';
    const leader = this.parts.leader();
    if (leader === null) return 'unheard';
    return isSame(leader, master) ? 'heard' : 'former';
  }

  private problemOf({ node, url }: Target, error: Unanswered, signal: AbortSignal): Problem {
    const loss = signal.reason as Loss | undefined;
    if (loss === 'former' && this.parts.stopping.aborted) return STOPPING;
    const why = (loss && LOSSES[loss]) ?? error.message;
    return { kind: PROBLEM_KINDS.nodeUnreachable, detail: `the master, ${node} at ${url}, has not answered: ${why}` };
  }
}

const LOSSES: Readonly<Record<Loss, string>> = { silent: 'it is silent', former: 'another node leads now' };

function isSame(one: Leader, other: Leader): boolean {
  return one.node === other.node && one.httpUrl === other.httpUrl;
}

/**
 * Returns a signal that aborts when the client leaves or the master is lost. In the second case its reason is
 * the `Loss`.
 */
function signalOf({ res }: Context, watch: MasterWatch): AbortSignal {
  const controller = new AbortController();
  const unwatch = watch.add((loss) => controller.abort(loss));
  onClose(res, () => {
    unwatch();
    if (!res.writableFinished) controller.abort();
  });
  return controller.signal;
}

/**
 * Returns the problem that replaces a redirect, which the client may be unable to follow. The node that sent
 * the redirect has not acted on the request.
 */
function notLeading(ctx: Context, { node, url }: Target, { response, bytes }: Relayed): Problem {
  response.resume();
  const detail = `the node at ${url} is not the master: retry; if that is a load balancer, give the address of ${node} in PEER_URLS`;
  // An append with an id may be the retry of one that was stored. This node has not parsed the request, so it
  // relies on the other node's response, which says `"stored":false` if the request had no id.
  const mayBeRetry = isAppend(ctx) && bytes?.includes('"stored":false') !== true;
  const members = mayBeRetry ? MAYBE_STORED_BEFORE : { stored: false };
  return { kind: PROBLEM_KINDS.noMaster, detail, members, headers: RETRY_SOON };
}
