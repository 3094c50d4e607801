/**
 * Keeps the state of each member: its position, its status, its URL, and whether its log agrees
 * with this one.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { type MessageOf, senderKnowsStreams, type WireMessage } from '#protocol/wire/messages';
import type { MissingNode } from '../append';
import type { MasterEffect } from '../events';
import { AckTracker } from './ack-tracker';
import { FailureDetector, type Transition } from './failure-detector';

/** The state of a member, as `/health` shows it. */
export interface MemberState extends MissingNode {
  /** Seq up to which it is known to hold the log; 0: nothing yet. */
  readonly acked: number;
  /** URL of its HTTP adapter; null: not reported yet. */
  readonly httpUrl: string | null;
  /**
   * Seq of the first entry that differs from this log; 0: it differs, but the entry is not found
   * yet. Null: the logs agree, as far as is known.
   */
  readonly differsAt: number | null;
  /** It is up, and its disk takes no further entries. */
  readonly full?: true;
}

/** The members of this master. Times are milliseconds. */
export class MemberTable {
  readonly tracker = new AckTracker();
  private readonly detector: FailureDetector;
  private readonly httpUrls = new Map<string, string>();
  private readonly differing = new Map<string, number>();
  /** Whether a member could become the master: promotable, with space for entries. */
  private readonly promotable = new Map<string, boolean>();
  /** Whether a member can follow a log that was trimmed. */
  private readonly trimmable = new Map<string, boolean>();
  /** Whether a member can follow a log of format 3. */
  private readonly upgradable = new Map<string, boolean>();
  /** What the last heartbeat of a member said of its disk. */
  private readonly disks = new Map<string, { readonly isFull: boolean; readonly purgedSeq: number }>();
  /** Members whose last message found them unable to follow the format of this log. */
  private readonly outdated = new Set<string>();
  /** Members whose last message named this log; the others are blank. */
  private readonly following = new Set<string>();
  /** Stores that came back with less than they had acknowledged, by member. They do not count. */
  private readonly rolledBack = new Map<string, string>();
  /** The store of each member's last traced join. A member repeats its join until it knows a master. */
  private readonly joined = new Map<string, string>();

  constructor(
    bounds: { readonly suspectAfterMs: number; readonly unhealthyAfterMs: number },
    private readonly outline: Pick<OutlineView, 'formatIndex'>,
  ) {
    this.detector = new FailureDetector(bounds);
  }

  /** Sets the members. The states of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    this.tracker.setMembers(members);
    this.detector.setMembers(members);
    for (const node of [...this.differing.keys()]) if (!members.includes(node)) this.differing.delete(node);
    for (const node of [...this.httpUrls.keys()]) if (!members.includes(node)) this.httpUrls.delete(node);
    for (const node of [...this.following]) if (!members.includes(node)) this.following.delete(node);
    for (const node of [...this.trimmable.keys()]) if (!members.includes(node)) this.trimmable.delete(node);
    for (const node of [...this.upgradable.keys()]) if (!members.includes(node)) this.upgradable.delete(node);
    for (const node of [...this.disks.keys()]) if (!members.includes(node)) this.disks.delete(node);
    for (const node of [...this.outdated]) if (!members.includes(node)) this.outdated.delete(node);
    for (const node of [...this.promotable.keys()]) if (!members.includes(node)) this.promotable.delete(node);
    for (const node of [...this.rolledBack.keys()]) if (!members.includes(node)) this.rolledBack.delete(node);
    for (const node of [...this.joined.keys()]) if (!members.includes(node)) this.joined.delete(node);
  }

  /** A message of a member is a sign of life, except `leave`. */
  recordHeard(now: number, message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { node, type } = message;
    if (!this.isAlive(node)) this.joined.delete(node);
    this.recordAbility(message);
    this.recordDisk(message, out);
    const canReplicate = this.checkFormat(node, out);
    const transition =
      type === 'leave' ? this.detector.recordLeft(now, node) : this.detector.recordHeard(now, node, canReplicate);
    if (transition !== null) out.push(traceOf(transition));
    if ('httpUrl' in message) this.httpUrls.set(node, message.httpUrl);
    if (message.log === null) this.following.delete(node);
    else this.following.add(node);
  }

  /** A vote of an earlier build does not say whether its sender could lead. */
  private recordAbility(message: WireMessage & { readonly node: string }): void {
    const { type, node } = message;
    const isSaid = type === 'heartbeat' || type === 'join' || (type === 'vote' && message.canLead === true);
    if (isSaid) this.promotable.set(node, message.canLead === true);
    if (type === 'heartbeat' || type === 'join') this.trimmable.set(node, message.knowsTrims === true);
    const knowsStreams = senderKnowsStreams(message);
    if (knowsStreams !== null) this.upgradable.set(node, knowsStreams);
  }

  private recordDisk(message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { type, node } = message;
    const wasFull = this.disks.get(node)?.isFull === true;
    // The node may have come back with another folder.
    if (type === 'join') this.disks.set(node, { isFull: wasFull, purgedSeq: 1 });
    if (type !== 'heartbeat') return;
    const isFull = message.full === true;
    this.disks.set(node, { isFull, purgedSeq: message.purged ?? 1 });
    if (isFull !== wasFull)
      out.push(trace(isFull ? 'warn' : 'info', isFull ? 'member.full' : 'member.has-room', { peer: node }));
  }

  /** Is the member up, with a disk that takes no further entries? */
  isFull(node: string): boolean {
    return this.disks.get(node)?.isFull === true && this.isAlive(node);
  }

  /** No entry below this seq is in the member's folder, as far as it has said. */
  purgedSeqOf(node: string): number {
    return this.disks.get(node)?.purgedSeq ?? 1;
  }

  /** Can the member follow this log? An older node stops at the format record, but keeps sending heartbeats. */
  private checkFormat(node: string, out: MasterEffect[]): boolean {
    if (this.outline.formatIndex === null || this.upgradable.get(node) !== false) {
      this.outdated.delete(node);
      return true;
    }
    if (!this.outdated.has(node)) out.push(trace('error', 'member.outdated', { peer: node }));
    this.outdated.add(node);
    return false;
  }

  /**
   * A node of this name holds another log, so the member is gone. The records that it acknowledged
   * were on a former disk, or were truncated.
   */
  recordForeign(now: number, message: WireMessage & { readonly node: string }, out: MasterEffect[]): void {
    const { node } = message;
    this.following.delete(node);
    this.disks.delete(node);
    if ('store' in message) this.tracker.recordJoin(message);
    this.tracker.forget(node);
    const transition = this.detector.recordGone(now, node);
    if (transition !== null) out.push(traceOf(transition));
  }

  /** Did this store acknowledge more than it comes back with? Then an older copy was restored. */
  isRolledBack({ node, store, lastIndex }: Voter & { readonly lastIndex: number }): boolean {
    return this.mustRenew({ node, store }) || this.tracker.indexOf({ node, store }) > lastIndex;
  }

  /** Is this a store that came back with less than it had acknowledged? */
  mustRenew({ node, store }: Voter): boolean {
    return this.rolledBack.get(node) === store;
  }

  /** The store came back with less: the member counts again once it has another store. */
  recordRolledBack({ node, store }: Voter): void {
    this.rolledBack.set(node, store);
    this.tracker.forget(node);
  }

  /** The member has started or reconnected: its position is that of its present store. */
  recordJoin(voter: Voter & { readonly lastIndex: number; readonly lastEpoch: number }, out: MasterEffect[]): void {
    const { node, store, lastIndex, lastEpoch } = voter;
    const isNew = this.recordStore(voter);
    if (this.joined.get(node) === store) return;
    this.joined.set(node, store);
    const event = isNew ? 'member.joined-with-new-store' : 'member.joined';
    out.push(trace(isNew ? 'warn' : 'info', event, { peer: node, store, lastIndex, lastEpoch }));
  }

  /**
   * Takes the store that a message names as the member's newest one: the member's join may have
   * been lost. Its control queue is exclusive, so no message of its former process comes later.
   * @returns true when it is another store than before
   */
  recordStore(voter: Voter): boolean {
    const isNew = this.tracker.recordJoin(voter);
    if (isNew) this.differing.delete(voter.node);
    if (this.rolledBack.has(voter.node) && this.rolledBack.get(voter.node) !== voter.store)
      this.rolledBack.delete(voter.node);
    return isNew;
  }

  /**
   * Takes the position that a member reports.
   * @param expected this log's checksum at the index of a heartbeat; null: not known
   * @param wholeIndex the reported index without an incomplete unit
   * @returns true when the position counts and is above the known one
   */
  recordPosition(
    report: MessageOf<'ack' | 'heartbeat'>,
    expected: number | null,
    out: MasterEffect[],
    wholeIndex: number = report.index,
  ): boolean {
    this.recordStore(report);
    if (report.type === 'heartbeat') this.compare(report, expected, out);
    return this.agrees(report.node) && this.tracker.recordAck(report, wholeIndex);
  }

  /**
   * Compares a member's log with this one.
   * @param expected this log's checksum at the heartbeat's index; null: not known
   */
  compare(beat: MessageOf<'heartbeat'>, expected: number | null, out: MasterEffect[]): void {
    const { node, index, checksum, differsAt } = beat;
    const differs =
      differsAt !== undefined || (expected !== null && checksum !== undefined && index > 0 && expected !== checksum);
    const known = this.differing.get(node);
    if (!differs || (known !== undefined && (differsAt ?? 0) <= known)) return;
    this.differing.set(node, differsAt ?? 0);
    this.tracker.forget(node);
    out.push(trace('error', 'member.differs', { peer: node, index, seq: differsAt ?? null }));
  }

  /** Do the member's acks count? */
  agrees(node: string): boolean {
    return !this.differing.has(node) && !this.rolledBack.has(node);
  }

  /** @param isListening as in `FailureDetector.tick` */
  tick(now: number, out: MasterEffect[], isListening = true): void {
    for (const transition of this.detector.tick(now, isListening)) out.push(traceOf(transition));
  }

  get aliveCount(): number {
    return this.detector.aliveCount();
  }

  /** Members that are up and belong to this log. */
  get followers(): readonly string[] {
    return this.tracker.members.filter((node) => this.isAlive(node) && this.following.has(node));
  }

  /** Members that cannot follow a log that was trimmed, or have not said that they can. */
  get withoutTrims(): readonly string[] {
    return this.tracker.members.filter((node) => this.trimmable.get(node) !== true);
  }

  /** Those that were heard, and cannot. */
  get unableToTrim(): readonly string[] {
    return this.tracker.members.filter((node) => this.trimmable.get(node) === false);
  }

  /** Can the member follow a log of format 3? Null: it has not said yet. */
  knowsStreams(node: string): boolean | null {
    return this.upgradable.get(node) ?? null;
  }

  /**
   * Could the member become the master, as its last heartbeat said? Null means that none has arrived during
   * this leadership.
   */
  canLead(node: string): boolean | null {
    return this.promotable.get(node) ?? null;
  }

  isAlive(node: string): boolean {
    return this.detector.isAlive(node);
  }

  /** Milliseconds since the member's last message; null: it was never heard. */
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

  /** The members that are not Healthy. */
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
