/**
 * Keeps what the master has learned about each member from its messages: its position (ack-tracker.ts), its
 * status (failure-detector.ts), its capabilities, its disk, and whether its log agrees with the master's.
 * membership.ts decides who the members are.
 */
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { MemberMessage, MessageOf, WireMessage } from '#protocol/wire/messages';
import type { MissingNode } from '../append';
import type { MasterEffect } from '../events';
import { AckTracker, type HighestAck } from './ack-tracker';
import { ErasureReports } from './erasure-reports';
import { FailureDetector, type Transition } from './failure-detector';
import { SessionOrder } from './session-order';

/** The state of a member, as `/health` shows it. */
export interface MemberState extends MissingNode {
  /** The seq up to which the member is known to hold the log, or 0 if it has acknowledged nothing yet. */
  readonly acked: number;
  /** The URL of the member's HTTP API, or null if it has not been reported yet. */
  readonly httpUrl: string | null;
  /**
   * The seq of the member's first entry that differs from this log. It is 0 if the logs differ but the entry
   * has not been found yet, and null if no difference is known.
   */
  readonly differsAt: number | null;
  /** Present if the member is up and its disk is too full for further entries. */
  readonly full?: true;
}

/** The fields of a join that show a rollback. */
type Join = Pick<MessageOf<'join'>, 'node' | 'store' | 'session' | 'lastIndex'>;

/** A join that has reported fewer records than its store had acknowledged. */
interface ShortJoin extends Join {
  /** The ack that the join contradicts. The tracker has forgotten it. */
  readonly acked: HighestAck;
}

/** The members of this master. Times are milliseconds. */
export class MemberTable {
  readonly tracker = new AckTracker();
  readonly erasures: ErasureReports;
  private readonly detector: FailureDetector;
  private readonly sessions = new SessionOrder();
  private readonly httpUrls = new Map<string, string>();
  /** The members whose logs differ from this one, each with its `MemberState.differsAt`. */
  private readonly differing = new Map<string, number>();
  /** Whether a member could become the master, which needs PROMOTABLE and free space. */
  private readonly promotable = new Map<string, boolean>();
  /** Whether a member can follow a trimmed log. */
  private readonly supportsTrims = new Map<string, boolean>();
  /** The state of each member's disk, from its last heartbeat. */
  private readonly disks = new Map<string, { readonly isFull: boolean; readonly purgedSeq: number }>();
  /** The members whose last message named this log. The others are blank, foreign or not heard yet. */
  private readonly following = new Set<string>();
  /**
   * The members that seem to have come back with fewer records than they had acknowledged. Their acks do not
   * count until they have a new store, or have shown that the join was only late.
   */
  private readonly rolledBack = new Map<string, ShortJoin>();
  /**
   * The store that each member named in its last traced join. A member repeats its join until it knows a
   * master, and the repeats are not traced.
   */
  private readonly joined = new Map<string, string>();

  constructor(bounds: { readonly suspectAfterMs: number; readonly unhealthyAfterMs: number }) {
    this.detector = new FailureDetector(bounds);
    this.erasures = new ErasureReports(bounds.unhealthyAfterMs);
  }

  /** Sets the members. The states of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    this.tracker.setMembers(members);
    this.detector.setMembers(members);
    this.sessions.setMembers(members);
    this.erasures.setMembers(members);
    for (const node of [...this.differing.keys()]) if (!members.includes(node)) this.differing.delete(node);
    for (const node of [...this.httpUrls.keys()]) if (!members.includes(node)) this.httpUrls.delete(node);
    for (const node of [...this.following]) if (!members.includes(node)) this.following.delete(node);
    for (const node of [...this.supportsTrims.keys()]) if (!members.includes(node)) this.supportsTrims.delete(node);
    for (const node of [...this.disks.keys()]) if (!members.includes(node)) this.disks.delete(node);
    for (const node of [...this.promotable.keys()]) if (!members.includes(node)) this.promotable.delete(node);
    for (const node of [...this.rolledBack.keys()]) if (!members.includes(node)) this.rolledBack.delete(node);
    for (const node of [...this.joined.keys()]) if (!members.includes(node)) this.joined.delete(node);
  }

  /**
   * Records the session that a message names, and returns whether the message must be dropped because a later
   * session has outdated it. A late `leave` would make a running member Unhealthy. A late join or ack of a
   * former store would displace the current store.
   *
   * A heartbeat is never dropped. If the order of the sessions is wrong, it brings the right store back.
   */
  isOutdated(message: MemberMessage): boolean {
    if (!this.isOfEarlierSession(message) || message.type === 'heartbeat') return false;
    return !('store' in message) || message.store !== this.tracker.storeOf(message.node);
  }

  private isOfEarlierSession(message: WireMessage & { readonly node: string }): boolean {
    return 'session' in message && message.session !== undefined && this.sessions.record(message.node, message.session);
  }

  /**
   * Records what a member's message says about its sender. Every message except `leave` is a sign of life.
   */
  recordHeard(now: number, message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { node, type } = message;
    if (!this.isAlive(node)) this.joined.delete(node);
    this.recordAbility(message);
    this.recordDisk(message, out);
    this.erasures.recordHeard(now, message, this.isOfEarlierSession(message));
    const transition = type === 'leave' ? this.detector.recordLeft(now, node) : this.detector.recordHeard(now, node);
    if (transition !== null) out.push(traceOf(transition));
    if ('httpUrl' in message) this.httpUrls.set(node, message.httpUrl);
    if (message.log === null) this.following.delete(node);
    else this.following.add(node);
  }

  private recordAbility(message: WireMessage & { readonly node: string }): void {
    const { type, node } = message;
    if (type === 'heartbeat' || type === 'join' || type === 'vote') this.promotable.set(node, message.canLead === true);
    if (type === 'heartbeat' || type === 'join') this.supportsTrims.set(node, message.knowsTrims === true);
  }

  private recordDisk(message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { type, node } = message;
    const wasFull = this.disks.get(node)?.isFull === true;
    // The node may have come back with a different data folder, so its earlier report of a purge no longer
    // holds.
    if (type === 'join') this.disks.set(node, { isFull: wasFull, purgedSeq: 1 });
    if (type !== 'heartbeat') return;
    const isFull = message.full === true;
    this.disks.set(node, { isFull, purgedSeq: message.purged ?? 1 });
    if (isFull !== wasFull)
      out.push(trace(isFull ? 'warn' : 'info', isFull ? 'member.full' : 'member.has-room', { peer: node }));
  }

  /** Returns whether the member is up and its disk is too full for further entries. */
  isFull(node: string): boolean {
    return this.disks.get(node)?.isFull === true && this.isAlive(node);
  }

  /**
   * Returns the seq below which the member has reported all entries as purged from its disk, or 1 without a
   * report.
   */
  purgedSeqOf(node: string): number {
    return this.disks.get(node)?.purgedSeq ?? 1;
  }

  /**
   * Marks a member as gone, because the node with its name holds a foreign log. Its earlier acks stop
   * counting: those records were on a former disk, or have been truncated.
   */
  recordForeign(now: number, message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { node } = message;
    this.following.delete(node);
    this.disks.delete(node);
    this.erasures.forget(node);
    // Despite its name, `recordJoin` only notes the member's current store, which here is the foreign one.
    if ('store' in message) this.tracker.recordJoin(message);
    this.tracker.forget(node);
    const transition = this.detector.recordGone(now, node);
    if (transition !== null) out.push(traceOf(transition));
  }

  /**
   * Returns whether a join reports fewer records than its store has acknowledged, which suggests that an
   * older copy was restored. A store is rolled back only between two sessions. So a short join from the
   * session that sent the highest ack, or from an earlier session, is merely late.
   */
  isRolledBack(join: Join): boolean {
    const acked = this.highestAckOf(join);
    return acked.index > join.lastIndex && !this.sessions.isAtOrBefore(join.node, join.session, acked.session);
  }

  /** Returns the join for which the store must take a new id, or null if the store is in good standing. */
  shortJoinOf({ node, store }: Voter): ShortJoin | null {
    const join = this.rolledBack.get(node);
    return join?.store === store ? join : null;
  }

  /** Stops counting the acks of a store, because this join shows a rollback (`isRolledBack`). */
  recordRolledBack(join: Join): void {
    const { node, store, session, lastIndex } = join;
    this.rolledBack.set(node, { node, store, session, lastIndex, acked: this.highestAckOf(join) });
    this.tracker.forget(node);
  }

  /**
   * Counts a store's acks again if the session of its short join has ended. The caller must have found that
   * this newer join shows no rollback.
   */
  recordEnded(join: MessageOf<'join'>): void {
    if (join.ended === undefined || this.shortJoinOf(join)?.session !== join.ended) return;
    this.rolledBack.delete(join.node);
    this.sessions.recordEnded(join.node, join.ended);
  }

  private highestAckOf(voter: Voter): HighestAck {
    return this.shortJoinOf(voter)?.acked ?? this.tracker.highestAckOf(voter);
  }

  /** Records the join of a member that has started or reconnected, and traces it unless it is a repeat. */
  recordJoin(voter: Voter & { readonly lastIndex: number; readonly lastEpoch: number }, out: MasterEffect[]): void {
    const { node, store, lastIndex, lastEpoch } = voter;
    const isNew = this.recordStore(voter, out);
    if (this.joined.get(node) === store) return;
    this.joined.set(node, store);
    const event = isNew ? 'member.joined-with-new-store' : 'member.joined';
    out.push(trace(isNew ? 'warn' : 'info', event, { peer: node, store, lastIndex, lastEpoch }));
  }

  /**
   * Makes the sender's store the member's newest store. A join may be lost, so this is also done for other
   * messages. A rollback is traced here, because until then the short join may just have been late.
   * @returns true if the store replaces a different one that was known before
   */
  recordStore(voter: Voter, out: MasterEffect[]): boolean {
    const isNew = this.tracker.recordJoin(voter);
    if (isNew) this.differing.delete(voter.node);
    const short = this.rolledBack.get(voter.node);
    if (short !== undefined && short.store !== voter.store) {
      const { node: peer, store, lastIndex } = short;
      this.rolledBack.delete(peer);
      out.push(trace('error', 'member.rolled-back', { peer, store, lastIndex }));
    }
    return isNew;
  }

  /**
   * Records the position that a member reports in an ack or a heartbeat.
   * @param expected This log's checksum at the index of a heartbeat, or null if it is not known.
   * @param wholeIndex The reported index, without an incomplete unit at the end. Commits and write concerns
   * count only whole units.
   * @returns true if the position counts and is above the known one
   */
  recordPosition(
    report: MessageOf<'ack' | 'heartbeat'>,
    expected: number | null,
    out: MasterEffect[],
    wholeIndex: number = report.index,
  ): boolean {
    this.recordStore(report, out);
    if (report.type === 'heartbeat') this.compare(report, expected, out);
    return this.agrees(report.node) && this.tracker.recordAck(report, wholeIndex);
  }

  /**
   * Marks the member's log as differing if its heartbeat says so, or has a different checksum than this log.
   * @param expected This log's checksum at the heartbeat's index, or null if it is not known.
   */
  compare(beat: MessageOf<'heartbeat'>, expected: number | null, out: MasterEffect[]): void {
    const { node, index, checksum, differsAt } = beat;
    const hasOtherChecksum = expected !== null && checksum !== undefined && index > 0 && expected !== checksum;
    const differs = differsAt !== undefined || hasOtherChecksum;
    const known = this.differing.get(node);
    const isAlreadyKnown = known !== undefined && (differsAt ?? 0) <= known;
    if (!differs || isAlreadyKnown) return;
    this.differing.set(node, differsAt ?? 0);
    this.tracker.forget(node);
    out.push(trace('error', 'member.differs', { peer: node, index, seq: differsAt ?? null }));
  }

  /** Returns whether the member's acks count, which they do unless its log differs or was rolled back. */
  agrees(node: string): boolean {
    return !this.differing.has(node) && !this.rolledBack.has(node);
  }

  /**
   * Updates and logs the statuses of silent members. `isListening` says whether their messages can reach this
   * node.
   */
  tick(now: number, out: MasterEffect[], isListening = true): void {
    for (const transition of this.detector.tick(now, isListening)) out.push(traceOf(transition));
  }

  get aliveCount(): number {
    return this.detector.aliveCount();
  }

  /** The members that are up and belong to this log. */
  get followers(): readonly string[] {
    return this.tracker.members.filter((node) => this.isAlive(node) && this.following.has(node));
  }

  /** The members that cannot follow a trimmed log, and those that have not said yet whether they can. */
  get withoutTrims(): readonly string[] {
    return this.tracker.members.filter((node) => this.supportsTrims.get(node) !== true);
  }

  /** The members that are known to be unable to follow a trimmed log. */
  get unableToTrim(): readonly string[] {
    return this.tracker.members.filter((node) => this.supportsTrims.get(node) === false);
  }

  /**
   * Returns whether the member could become the master, or null if it has not said so yet. The answer comes
   * from its latest heartbeat, join or vote, which may be older than this leadership.
   */
  canLead(node: string): boolean | null {
    return this.promotable.get(node) ?? null;
  }

  isAlive(node: string): boolean {
    return this.detector.isAlive(node);
  }

  /** Returns the time since the member's last message, or null if the member has never been heard. */
  silentMs(now: number, node: string): number | null {
    return this.detector.silentMs(now, node);
  }

  stateOf(now: number, id: string): MemberState {
    return {
      id,
      status: this.detector.statusOf(id),
      lastSeenMs: wholeMs(this.detector.silentMs(now, id)),
      ...(this.detector.hasLeft(id) ? { left: true } : {}),
      acked: this.tracker.appliedOf(id),
      httpUrl: this.httpUrls.get(id) ?? null,
      differsAt: this.differing.get(id) ?? null,
      ...(this.isFull(id) && { full: true }),
    };
  }

  /** Returns the members that are not Healthy. */
  missing(now: number): MissingNode[] {
    const states = this.tracker.members.map((id) => this.stateOf(now, id));
    return states
      .filter(({ status }) => status !== 'Healthy')
      .map(({ id, status, lastSeenMs, left }) => ({ id, status, lastSeenMs, ...(left === true ? { left } : {}) }));
  }
}

const EVENT_OF_STATUS = {
  Healthy: 'member.healthy',
  Suspected: 'member.suspected',
  Unhealthy: 'member.unhealthy',
} as const;

function traceOf({ node, from, to, silentMs }: Transition): MasterEffect {
  // Nodes may start in any order, so a late one is no cause for a warning.
  const level = to === 'Healthy' || from === 'Unknown' ? 'info' : 'warn';
  return trace(level, EVENT_OF_STATUS[to], { peer: node, from, silentMs: wholeMs(silentMs) });
}

function wholeMs(ms: number | null): number | null {
  return ms === null ? null : Math.round(ms);
}
