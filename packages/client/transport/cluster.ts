/**
 * Keeps the client's table of the cluster: what each address last answered, how quickly it answers, and
 * whether it is silent. nodes.ts and prober.ts record responses and failures here, and `pick` chooses the
 * address for a request. The table does no I/O and reads no clock, so all times are arguments.
 *
 * An *address* is the base URL of a node or a load balancer. It is *listed* if it is one of the client's
 * `urls`. A node is *current* if it is not stale.
 *
 * The addresses have an order, which begins as that of `urls`. A request goes to the first address, unless it
 * needs the master and a master is known. An address that fails moves to the end, so n failures in a row try
 * n addresses.
 */
import { Silence } from './silence';
import type { ResponseHeaders } from './transport';

/**
 * The state of a node, from the `Rlog-*` headers of a response. A number whose header is missing is
 * `Infinity`.
 */
export interface NodeState {
  /**
   * The node's role, or null if the response names none. Some routes omit it, and the table then keeps the
   * role from the previous response.
   */
  readonly role: string | null;
  /** The reason why the node is stale, such as `lagging` or `no-quorum`, or null if the node is current. */
  readonly stale: string | null;
  readonly epoch: number;
  readonly head: number;
  readonly commit: number;
}

/**
 * The two things that the client wants to know about an address. The table keeps the latest answer for each.
 *
 * - `life`: whether a node responds there, and its role, epoch and staleness. Every recorded response tells
 *   this, and the probe for it is `GET /livez`.
 * - `positions`: the node's head and commit. `/livez` omits them, so the probe for them is an empty read.
 */
export type Subject = 'life' | 'positions';

/**
 * The criteria by which a read chooses a node, such as a node that is not stale. `pick` applies them to the
 * answers that the table already has. `Liveness.seek` first probes the candidates, and waits for their
 * answers.
 */
export interface Search {
  /** The addresses of the candidates. */
  readonly among: readonly string[];
  /**
   * A candidate counts only if it has reported its positions to a request that was sent at this time or
   * later.
   */
  readonly since: number;
  /**
   * Ranks a candidate. Higher is better, and null disqualifies it. `Infinity` ends a running search at once.
   */
  rank(state: NodeState, url: string): number | null;
}

/** The node that `pick` should choose: any node, the master, or the best candidate of a search. */
export type Need = 'any' | 'master' | Search;

interface NodeAnswer {
  /** The node's state, or null if the request failed. */
  readonly state: NodeState | null;
  readonly askedAt: number;
}

/** The times at which a probe was sent and answered. */
export interface ProbeTiming {
  readonly askedAt: number;
  readonly answeredAt: number;
}

/**
 * A node is suspected only after a silence of at least this long, because an idle node nearby answers a probe
 * sooner. This is also the interval of the probes that look for a new master (probe-pace.ts).
 */
export const SUSPECT_AFTER_MS_MIN = 50;
/** The timeout of a probe. A busy node, or a node in a garbage collection, answers within this time. */
export const PROBE_MS_MAX = 2_000;
/**
 * A silence means nothing until this many usual response times have passed, so a slow path is not taken for a
 * failure. The pauses between probes grow with the response time by the same factor.
 */
export const RESPONSE_TIME_FACTOR = 3;
/**
 * The measured delays are forgotten after this long without traffic, because they no longer say anything
 * about the nodes.
 */
const DELAY_EXPIRY_MS = 10_000;
/** The value of a number in `NodeState` whose header is missing. */
const UNKNOWN = Number.POSITIVE_INFINITY;
/** The state that is assumed for an address which another node has named as the master. */
const NAMED_MASTER: NodeState = { role: 'master', stale: null, epoch: UNKNOWN, head: UNKNOWN, commit: UNKNOWN };

export function stateIn(headers: ResponseHeaders): NodeState {
  const numberIn = (name: string): number => Number(headers.get(name) ?? UNKNOWN);
  const role = headers.get('Rlog-Role');
  const stale = headers.get('Rlog-Stale');
  return { role, stale, epoch: numberIn('Rlog-Epoch'), head: numberIn('Rlog-Head'), commit: numberIn('Rlog-Commit') };
}

/** Whether a node believes that it is the master. Only a master reports `no-quorum`. */
export function isMaster({ role, stale }: NodeState): boolean {
  return stale === 'no-quorum' || (role === 'master' && stale === null);
}

/**
 * Whether a request that was sent at `askedAt` is at least as recent as the recorded one, if there is any.
 */
function supersedes(askedAt: number, recorded: { readonly askedAt: number } | undefined): boolean {
  return recorded === undefined || askedAt >= recorded.askedAt;
}

export class Cluster {
  /**
   * The addresses in the order in which they are tried: `urls`, and at most one unlisted master that a node
   * has named.
   */
  private order: readonly string[];
  /**
   * For each address, the latest answer on each subject, and the latest answer in which the node was stale.
   * Behind a load balancer, a current node may answer after a stale one. The stale answer is kept because it
   * shows that a request may be waiting at the stale node (failover.ts).
   */
  private readonly rows = new Map<string, Partial<Record<Subject | 'stale', NodeAnswer>>>();
  /** An address has a silence from the moment that a probe is sent to it, until it answers. */
  private readonly silences = new Map<string, Silence>();
  /** The last known role at each address. Unlike `rows`, this survives a failure. */
  private readonly roles = new Map<string, string>();
  private readonly probedAt = new Map<string, number>();
  /**
   * For each address, the timing of the latest probe that any node answered, and of the latest that the
   * master answered. The two can differ behind a load balancer.
   */
  private readonly timings = new Map<string, { any?: ProbeTiming; master?: ProbeTiming }>();
  /**
   * The time of the last *blind* copy: a hedge that was sent although no probe showed that it would be served
   * sooner. evidence.ts keeps a minimum interval between such copies. When any copy wins, the time is reset
   * to `-Infinity`, so the next blind copy need not wait.
   */
  blindCopyAt: number = Number.NEGATIVE_INFINITY;
  /** The *delay* of each address, which is an estimate of its response time. See `recordDelay`. */
  private readonly delays = new Map<string, number>();
  /** The time of the last `recordDelay`, from which the delays expire. */
  private delaysAt = 0;
  /**
   * The silence after which a node is suspect. It follows the delay of the quickest listed address, so one
   * frozen node does not raise it.
   */
  suspectAfterMs: number = SUSPECT_AFTER_MS_MIN;
  /** The addresses whose open connections may lead to a bad node. */
  private readonly needsFreshConnection = new Set<string>();
  /**
   * The addresses that have answered nothing since a caller gave up a request there. liveness.ts probes such
   * an address as soon as another request waits there.
   */
  private readonly owing = new Set<string>();
  /**
   * The listed addresses that have answered nothing since they were last probed, or since a connection to
   * them failed. If a secondary names such an address as the master, requests keep going through the
   * secondary.
   */
  private readonly unproven = new Set<string>();
  /**
   * The master to which a secondary forwards requests, if this client may be unable to reach it directly.
   * Otherwise null.
   */
  bypassedMaster: string | null = null;
  /** The highest epoch that a current node has reported, or `UNKNOWN` before the first report. */
  private epoch = UNKNOWN;
  /**
   * The time at which the client noticed the latest election: it then sent the first request that a current
   * node answered with a higher epoch. The first epoch that the client sees does not count as an election.
   */
  electedAt: number = Number.NEGATIVE_INFINITY;

  constructor(readonly urls: readonly string[]) {
    this.order = urls;
  }

  get known(): readonly string[] {
    return this.order;
  }

  /** Returns the listed addresses other than `url`, in their current order. */
  besides(url: string): string[] {
    return this.order.filter((each) => each !== url && this.urls.includes(each));
  }

  /**
   * Records the state in a response, or a failed probe if `answered` is null. If the probe of the first
   * address has failed, that address moves to the end of the order. Responses can arrive out of order, so the
   * result of an earlier request does not replace that of a later request.
   */
  record(url: string, answered: NodeState | null, askedAt: number): void {
    const row = this.rows.get(url) ?? {};
    const state = answered?.role === null ? { ...answered, role: row.life?.state?.role ?? null } : answered;
    this.rows.set(url, row);
    if (state !== null) this.recordAlive(url, state, askedAt);
    else if (this.order[0] === url && supersedes(askedAt, row.life)) this.order = [...this.order.slice(1), url];
    if (state?.stale) row.stale = { state, askedAt };
    const subjects: readonly Subject[] = state?.commit === UNKNOWN ? ['life'] : ['life', 'positions'];
    for (const subject of subjects) if (supersedes(askedAt, row[subject])) row[subject] = { state, askedAt };
  }

  private recordAlive(url: string, { role, stale, epoch }: NodeState, askedAt: number): void {
    if (role !== null) this.recordRole(url, role);
    this.silences.delete(url);
    this.owing.delete(url);
    this.unproven.delete(url);
    if (url === this.bypassedMaster) this.bypassedMaster = null;
    if (stale !== null || epoch === UNKNOWN) return;
    // `UNKNOWN` is infinite, so the first epoch does not set `electedAt`.
    if (epoch > this.epoch) this.electedAt = askedAt;
    if (epoch > this.epoch || this.epoch === UNKNOWN) this.epoch = epoch;
  }

  /**
   * Records that a caller has given up a request before its answer came. That counts as a failure of the
   * address if the request was overdue, or if probes are unanswered there too. In other cases, the address is
   * probed as soon as the next request waits there.
   * @param isOverdue the node had no reason to take so long
   */
  recordUnanswered(url: string, now: number, isOverdue: boolean): void {
    if (isOverdue || this.silentMs(url, now) >= SUSPECT_AFTER_MS_MIN) this.recordFailure(url);
    else this.owing.add(url);
  }

  owesAnswer(url: string): boolean {
    return this.owing.has(url);
  }

  /**
   * Records the timing of an answered probe. The timing of an earlier probe does not replace that of a later
   * probe.
   */
  recordTiming(url: string, role: NodeState['role'], timing: ProbeTiming): void {
    const row = this.timings.get(url) ?? {};
    // A proxy may answer without a role, so every node but a declared secondary counts as the master.
    for (const by of role === 'secondary' ? (['any'] as const) : (['any', 'master'] as const))
      if (supersedes(timing.askedAt, row[by])) row[by] = timing;
    this.timings.set(url, row);
  }

  recordRole(url: string, role: string): void {
    this.roles.set(url, role);
  }

  /** Whether the last known role at the address is secondary, even if the address has failed since. */
  wasSecondary(url: string): boolean {
    return this.roles.get(url) === 'secondary';
  }

  timingOf(url: string, by: 'any' | 'master'): ProbeTiming | undefined {
    return this.timings.get(url)?.[by];
  }

  /** Records that a probe was sent. The address counts as silent until a node answers there. */
  recordProbe(url: string, sentAt: number): void {
    const silence = this.silences.get(url);
    if (silence === undefined) this.silences.set(url, new Silence(sentAt));
    else silence.recordProbe();
    this.probedAt.set(url, sentAt);
    this.recordUnproven(url);
  }

  /** Records that the address may be unreachable. See `unproven`. */
  recordUnproven(url: string): void {
    if (this.urls.includes(url)) this.unproven.add(url);
  }

  /** Returns the time since the last probe of the address was sent, whichever request that probe was for. */
  unprobedMs(url: string, now: number): number {
    return now - (this.probedAt.get(url) ?? Number.NEGATIVE_INFINITY);
  }

  /** Returns the estimated response time of the address, or 0 if there is no estimate. */
  delayOf(url: string): number {
    return this.delays.get(url) ?? 0;
  }

  /**
   * Updates the delay of an address. A quicker response lowers the delay, and unanswered probes raise it to
   * the length of their silence. A slow response to an ordinary request does not raise it, because such a
   * request may be slow for a good reason, such as its write concern.
   * @param responseMs the time that the response took. It is omitted if no response came.
   */
  recordDelay(url: string, now: number, responseMs: number = PROBE_MS_MAX): void {
    const raisedMs = Math.max(this.delayOf(url), this.silentMs(url, now));
    const ms = Math.min(raisedMs, responseMs, PROBE_MS_MAX);
    this.delaysAt = now;
    if (ms === this.delayOf(url) || !this.order.includes(url)) return;
    this.delays.set(url, ms);
    this.suspectAfterMs = Math.max(
      SUSPECT_AFTER_MS_MIN,
      RESPONSE_TIME_FACTOR * Math.min(...this.urls.map((each) => this.delayOf(each))),
    );
  }

  expireDelays(now: number): void {
    if (now - this.delaysAt < DELAY_EXPIRY_MS) return;
    this.delays.clear();
    this.suspectAfterMs = SUSPECT_AFTER_MS_MIN;
  }

  /**
   * Ends all silences when the probes are abandoned. The length of each silence so far goes into the
   * address's delay.
   */
  forgetProbes(now: number): void {
    for (const url of this.silences.keys()) this.recordDelay(url, now);
    this.silences.clear();
  }

  /**
   * Records that a secondary has forwarded a request to `master`. The next request for the master goes there
   * directly, unless that address is unlisted or unproven: the secondary may reach a master that this client
   * cannot reach.
   */
  recordForwarded(master: string, now: number): void {
    this.bypassedMaster = this.unproven.has(master) ? master : null;
    if (this.bypassedMaster === null && this.urls.includes(master)) this.recordMaster(master, now);
  }

  /**
   * Records that a node has redirected or forwarded a request to `url`. That address replaces any earlier
   * master, and an earlier master that is not listed is forgotten.
   */
  recordMaster(url: string, now: number): void {
    this.recordRole(url, 'master');
    this.order = [...new Set([...this.order.filter((each) => each === url || this.urls.includes(each)), url])];
    for (const table of [this.delays, this.timings, this.probedAt, this.roles])
      for (const each of table.keys()) if (!this.order.includes(each)) table.delete(each);
    for (const [each, row] of this.rows)
      if (!this.order.includes(each)) this.rows.delete(each);
      else if (row.life?.state && isMaster(row.life.state)) delete row.life;
    this.rows.set(url, { ...this.rows.get(url), life: { state: NAMED_MASTER, askedAt: now } });
  }

  /**
   * Records a transient failure of a request: moves the address to the end of the order, and forgets its
   * state. An unlisted address is dropped from the order.
   * @param keepsConnections the next request to the address may reuse an open connection
   */
  recordFailure(url: string, keepsConnections: boolean = false): void {
    const positions = this.rows.get(url)?.positions;
    if (!keepsConnections && this.urls.includes(url)) this.needsFreshConnection.add(url);
    // A failed probe stays on record, so that the next search does not wait for the same silent node again.
    if (positions?.state === null) this.rows.set(url, { positions });
    else this.rows.delete(url);
    this.order = [...this.order.filter((each) => each !== url), url].filter((each) => this.urls.includes(each));
  }

  /**
   * Returns whether the next request to the address needs a new connection, and clears the flag that a
   * failure has set.
   */
  takeFreshConnectionFlag(url: string): boolean {
    return this.needsFreshConnection.size > 0 && this.needsFreshConnection.delete(url);
  }

  /**
   * Records that a copy has won at `url`. Later requests start there, and the next blind copy need not wait
   * for its interval (evidence.ts).
   */
  recordCopyWon(url: string): void {
    this.blindCopyAt = Number.NEGATIVE_INFINITY;
    this.prefer(url);
  }

  /** Moves a known address to the front of the order. */
  prefer(url: string): void {
    if (this.order.includes(url)) this.order = [url, ...this.order.filter((each) => each !== url)];
  }

  /**
   * Returns the latest state of an address on a subject, if it comes from a request that was sent at `since`
   * or later. Returns null if that request failed, and undefined if there is no such result. The subject
   * `stale` asks for the latest answer in which the node was stale.
   */
  stateOf(
    url: string,
    subject: Subject | 'stale',
    since: number = Number.NEGATIVE_INFINITY,
  ): NodeState | null | undefined {
    const answer = this.rows.get(url)?.[subject];
    return answer !== undefined && answer.askedAt >= since ? answer.state : undefined;
  }

  /**
   * Returns the time since the first probe that the address has left unanswered, or 0 if the address is not
   * silent.
   */
  silentMs(url: string, now: number): number {
    return now - (this.silences.get(url)?.since ?? now);
  }

  silenceAt(url: string): Silence | undefined {
    return this.silences.get(url);
  }

  /**
   * Lets each `Silence` count the time up to `now` in which its probes could not be sent.
   * @param hasFreeConnection false if requests hold all connections of a browser, so that probes are queued
   */
  countSilences(now: number, hasFreeConnection: boolean): void {
    for (const silence of this.silences.values()) silence.count(now, hasFreeConnection);
  }

  /**
   * Whether the node at `url` is a master without a quorum that has been replaced. Such a master cannot learn
   * of its successor, but the client can see that another node is current in a different epoch.
   */
  isReplaced(url: string, since?: number): boolean {
    const own = this.stateOf(url, 'life', since);
    if (own?.stale !== 'no-quorum') return false;
    const others = this.known.map((other) => this.stateOf(other, 'life', since));
    return others.some((other) => other?.stale === null && other.epoch !== UNKNOWN && other.epoch !== own.epoch);
  }

  /**
   * Ranks an address as the master. Returns 2 if it is the master as far as the client knows, and 1 if it
   * claims to be but is silent or has no quorum. Returns null if it is not known to be the master.
   */
  leadership(url: string, now: number, since?: number): 1 | 2 | null {
    const state = this.stateOf(url, 'life', since);
    if (!state || !isMaster(state) || this.isReplaced(url, since)) return null;
    return state.stale === null && this.silentMs(url, now) < this.suspectAfterMs ? 2 : 1;
  }

  /**
   * Returns the best address for a need. Of addresses with equal rank, the first in the order wins. Returns
   * null if no candidate of a search qualifies.
   */
  pick(need: 'any' | 'master', now: number): string;
  pick(need: Need, now: number): string | null;
  pick(need: Need, now: number): string | null {
    let best: string | null = null;
    let bestRank = Number.NEGATIVE_INFINITY;
    for (const url of this.order) {
      const rank = this.rankOf(url, need, now);
      if (rank !== null && rank > bestRank) {
        best = url;
        bestRank = rank;
      }
    }
    return best;
  }

  rankOf(url: string, need: Need, now: number): number | null {
    if (need === 'any') return 0;
    if (need === 'master') return this.leadership(url, now) ?? 0;
    const state = need.among.includes(url) && this.stateOf(url, 'positions', need.since);
    return state ? need.rank(state, url) : null;
  }
}
