/**
 * The client's view of the cluster: what each node last said, and which node a request should go to.
 * Every response feeds it. It is pure: times are arguments, in milliseconds of a monotonic clock.
 *
 * The nodes stand in a line, at first in the order of `urls`. Requests go to its front, or to the
 * master if one is known. A node that fails goes to the end, so n failures in a row ask n nodes.
 */
import { Silence } from './silence';
import type { ResponseHeaders } from './transport';

/** The `Rlog-*` headers of a response. Numbers that it lacks are infinite. */
export interface NodeState {
  /** Not every route names it, and nodes up to 0.3.0 never do. The table then keeps the one that it knows. */
  readonly role: string | null;
  readonly stale: string | null;
  readonly epoch: number;
  readonly head: number;
  readonly commit: number;
}

/** `life` is any response; `positions` is one with head and commit, which `/livez` does not tell. */
export type Subject = 'life' | 'positions';

/** A choice among the nodes that have told their positions to a request sent at `since` or later. */
export interface Search {
  readonly among: readonly string[];
  readonly since: number;
  /** Higher is better; null: the node does not qualify. */
  rank(state: NodeState, url: string): number | null;
}

export type Need = 'any' | 'master' | Search;

interface NodeAnswer {
  /** Null: the request failed. */
  readonly state: NodeState | null;
  readonly askedAt: number;
}

/** How long an address took to answer. */
export interface ProbeTiming {
  readonly askedAt: number;
  readonly answeredAt: number;
}

/**
 * A node is suspected only after a silence of at least this long, because an idle node nearby answers a probe
 * sooner. The most urgent probes of a waiting request are also paced by this time.
 */
export const SUSPECT_AFTER_MS_MIN = 50;
/** Longer than a busy node or a garbage collection takes. */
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
const UNKNOWN = Number.POSITIVE_INFINITY;
const NAMED_MASTER: NodeState = { role: 'master', stale: null, epoch: UNKNOWN, head: UNKNOWN, commit: UNKNOWN };

export function stateIn(headers: ResponseHeaders): NodeState {
  const numberIn = (name: string): number => Number(headers.get(name) ?? UNKNOWN);
  const role = headers.get('Rlog-Role');
  const stale = headers.get('Rlog-Stale');
  return { role, stale, epoch: numberIn('Rlog-Epoch'), head: numberIn('Rlog-Head'), commit: numberIn('Rlog-Commit') };
}

/** Whether a node takes itself for the master. Only a master says `no-quorum`. */
export function isMaster({ role, stale }: NodeState): boolean {
  return stale === 'no-quorum' || (role === 'master' && stale === null);
}

export class Cluster {
  /** `urls`, and at most one other: a master that a node has named. */
  private order: readonly string[];
  private readonly rows = new Map<string, Partial<Record<Subject | 'stale', NodeAnswer>>>();
  /** An address has a silence from the moment that a probe is sent to it, until it answers. */
  private readonly silences = new Map<string, Silence>();
  private readonly roles = new Map<string, string>();
  private readonly probedAt = new Map<string, number>();
  /** The answer to the latest probe of each address, and the latest that the master gave there. */
  private readonly timings = new Map<string, { any?: ProbeTiming; master?: ProbeTiming }>();
  /** When the last copy without evidence was sent, unless a copy has won since. */
  blindCopyAt: number = Number.NEGATIVE_INFINITY;
  /** How long each address takes to answer. */
  private readonly delays = new Map<string, number>();
  private delaysAt = 0;
  /** A shorter silence is normal. It follows the quickest address, so one frozen node does not raise it. */
  suspectAfterMs: number = SUSPECT_AFTER_MS_MIN;
  /** The addresses whose open connections may lead to a bad node. */
  private readonly needsFreshConnection = new Set<string>();
  /** The addresses that have answered nothing since a caller gave up on them. */
  private readonly owing = new Set<string>();
  /**
   * The listed addresses that have answered nothing since they were last probed, or since a connection
   * failed.
   */
  private readonly unproven = new Set<string>();
  /** A master that a secondary forwards to, but that this client may be unable to reach. */
  bypassedMaster: string | null = null;
  private epoch = UNKNOWN;
  /** When a current node first showed the latest epoch, if an earlier one was known. */
  electedAt: number = Number.NEGATIVE_INFINITY;

  constructor(readonly urls: readonly string[]) {
    this.order = urls;
  }

  get known(): readonly string[] {
    return this.order;
  }

  /** The other listed addresses, in the order of the line. */
  besides(url: string): string[] {
    return this.order.filter((each) => each !== url && this.urls.includes(each));
  }

  /**
   * Takes a response, or with null a failed probe. That of an earlier request does not replace a later
   * one's.
   */
  record(url: string, answered: NodeState | null, askedAt: number): void {
    const row = this.rows.get(url) ?? {};
    const state = answered?.role === null ? { ...answered, role: row.life?.state?.role ?? null } : answered;
    this.rows.set(url, row);
    if (state !== null) this.recordAlive(url, state, askedAt);
    else if (this.order[0] === url && askedAt >= (row.life?.askedAt ?? askedAt))
      this.order = [...this.order.slice(1), url];
    if (state?.stale) row.stale = { state, askedAt };
    const subjects: readonly Subject[] = state?.commit === UNKNOWN ? ['life'] : ['life', 'positions'];
    for (const subject of subjects)
      if (askedAt >= (row[subject]?.askedAt ?? askedAt)) row[subject] = { state, askedAt };
  }

  private recordAlive(url: string, { role, stale, epoch }: NodeState, askedAt: number): void {
    if (role !== null) this.recordRole(url, role);
    this.silences.delete(url);
    this.owing.delete(url);
    this.unproven.delete(url);
    if (url === this.bypassedMaster) this.bypassedMaster = null;
    if (stale !== null || epoch === UNKNOWN) return;
    if (epoch > this.epoch) this.electedAt = askedAt;
    if (epoch > this.epoch || this.epoch === UNKNOWN) this.epoch = epoch;
  }

  /** A caller has given up. @param isOverdue the node had no reason to take so long */
  recordUnanswered(url: string, now: number, isOverdue: boolean): void {
    if (isOverdue || this.silentMs(url, now) >= SUSPECT_AFTER_MS_MIN) this.recordFailure(url);
    else this.owing.add(url);
  }

  owesAnswer(url: string): boolean {
    return this.owing.has(url);
  }

  /** A node at this address has answered a probe. An earlier probe does not replace a later one. */
  recordTiming(url: string, role: NodeState['role'], timing: ProbeTiming): void {
    const row = this.timings.get(url) ?? {};
    // Nodes up to 0.3.0 name no role.
    for (const by of role === 'secondary' ? (['any'] as const) : (['any', 'master'] as const))
      if (timing.askedAt >= (row[by]?.askedAt ?? timing.askedAt)) row[by] = timing;
    this.timings.set(url, row);
  }

  recordRole(url: string, role: string): void {
    this.roles.set(url, role);
  }

  /** As it last answered. Unlike its state, this outlasts a failure. */
  wasSecondary(url: string): boolean {
    return this.roles.get(url) === 'secondary';
  }

  timingOf(url: string, by: 'any' | 'master'): ProbeTiming | undefined {
    return this.timings.get(url)?.[by];
  }

  recordProbe(url: string, sentAt: number): void {
    const silence = this.silences.get(url);
    if (silence === undefined) this.silences.set(url, new Silence(sentAt));
    else silence.recordProbe();
    this.probedAt.set(url, sentAt);
    this.recordUnproven(url);
  }

  /** Until the address answers, no forwarded answer leads a call to it. */
  recordUnproven(url: string): void {
    if (this.urls.includes(url)) this.unproven.add(url);
  }

  /** Since the last probe of the address, whichever request it was for. */
  unprobedMs(url: string, now: number): number {
    return now - (this.probedAt.get(url) ?? Number.NEGATIVE_INFINITY);
  }

  delayOf(url: string): number {
    return this.delays.get(url) ?? 0;
  }

  /** Only probes raise a delay, since a request may wait for something. Any quicker response lowers it. */
  recordDelay(url: string, now: number, responseMs: number = PROBE_MS_MAX): void {
    const ms = Math.min(Math.max(this.delayOf(url), this.silentMs(url, now)), responseMs, PROBE_MS_MAX);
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

  /** No answer to an earlier probe is awaited any more. */
  forgetProbes(now: number): void {
    for (const url of this.silences.keys()) this.recordDelay(url, now);
    this.silences.clear();
  }

  /**
   * A secondary has forwarded a request to this master. The next request goes there directly, unless that
   * path has failed or is not listed: the secondary may reach a master that this client cannot.
   */
  recordForwarded(master: string, now: number): void {
    this.bypassedMaster = this.unproven.has(master) ? master : null;
    if (this.bypassedMaster === null && this.urls.includes(master)) this.recordMaster(master, now);
  }

  /** A node has redirected or forwarded a request to this one. */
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

  /** A request has failed at this node, for a cause that may pass. Only a failed probe stays on record. */
  recordFailure(url: string, keepsConnections: boolean = false): void {
    const positions = this.rows.get(url)?.positions;
    if (!keepsConnections && this.urls.includes(url)) this.needsFreshConnection.add(url);
    if (positions?.state === null) this.rows.set(url, { positions });
    else this.rows.delete(url);
    this.order = [...this.order.filter((each) => each !== url), url].filter((each) => this.urls.includes(each));
  }

  /** Whether the next request to the address needs a new connection. True once after each failure. */
  takeFreshConnectionFlag(url: string): boolean {
    return this.needsFreshConnection.size > 0 && this.needsFreshConnection.delete(url);
  }

  /** The copy of a request was answered at this node, before the original. */
  recordCopyWon(url: string): void {
    this.blindCopyAt = Number.NEGATIVE_INFINITY;
    this.prefer(url);
  }

  /** Moves a known node to the front of the line. */
  prefer(url: string): void {
    if (this.order.includes(url)) this.order = [url, ...this.order.filter((each) => each !== url)];
  }

  /**
   * What the node has answered to a request sent at `since` or later; null: it failed; undefined:
   * nothing. `stale` asks for its last stale answer.
   */
  stateOf(
    url: string,
    subject: Subject | 'stale',
    since: number = Number.NEGATIVE_INFINITY,
  ): NodeState | null | undefined {
    const answer = this.rows.get(url)?.[subject];
    return answer !== undefined && answer.askedAt >= since ? answer.state : undefined;
  }

  /** For how long the node has answered no probe. */
  silentMs(url: string, now: number): number {
    return now - (this.silences.get(url)?.since ?? now);
  }

  silenceAt(url: string): Silence | undefined {
    return this.silences.get(url);
  }

  countSilences(now: number, hasFreeConnection: boolean): void {
    for (const silence of this.silences.values()) silence.count(now, hasFreeConnection);
  }

  /**
   * A master without a quorum cannot learn that it was replaced, but another node is then current in
   * another epoch.
   */
  isReplaced(url: string, since?: number): boolean {
    const own = this.stateOf(url, 'life', since);
    if (own?.stale !== 'no-quorum') return false;
    const others = this.known.map((other) => this.stateOf(other, 'life', since));
    return others.some((other) => other?.stale === null && other.epoch !== UNKNOWN && other.epoch !== own.epoch);
  }

  /** 2: the master, as far as is known; 1: it may be, but is silent or has no quorum; null: it is not. */
  leadership(url: string, now: number, since?: number): 1 | 2 | null {
    const state = this.stateOf(url, 'life', since);
    if (!state || !isMaster(state) || this.isReplaced(url, since)) return null;
    return state.stale === null && this.silentMs(url, now) < this.suspectAfterMs ? 2 : 1;
  }

  /** The best node for a need; of equal ones, the first in the line. Null if a search finds none. */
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
