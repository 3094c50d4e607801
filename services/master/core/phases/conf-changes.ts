/**
 * Appends a leader's configuration changes, and takes the requests that cause them.
 *
 * A request only edits the list of *wanted* members. members/configuration-change.ts decides which change
 * towards that list is next. No change is made before the leadership is *open*, which normally means that its
 * epoch record is committed. Each change also waits until the previous one is committed.
 *
 * Only a *readmission* (members/readmission.ts) does not wait for the previous change. An in-memory member
 * that restarts has a new store, and so has lost its vote. If a majority restarts, no ordinary change can be
 * committed. A readmission therefore gives the votes directly to the new stores. That is safe only if no
 * standby was elected meanwhile, so the broker must first confirm that this master still holds the lock.
 */
import type { MembersControl } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { MemberMessage } from '#protocol/wire/messages';
import type { ChangeMember, Step } from '../events';
import type { Leadership } from '../leadership/leadership';
import type { MasterState } from '../state';

export class ConfChanges {
  constructor(
    private readonly state: MasterState,
    private readonly leadership: Leadership,
  ) {}

  /** Handles an operator's request to admit or remove a node. */
  request(change: ChangeMember, step: Step): void {
    const { request, type, node } = change;
    const reply = this.state.membership.want(change);
    // A reply means that the request changes nothing. No commit will prove that this node still leads, so the
    // reply normally waits for a read round.
    if (reply !== null) {
      const result = { do: 'reply', to: 'memberChange', request, reply } as const;
      return this.leadership.answerConfirmed({ result, since: step.now }, step.out);
    }
    this.leadership.awaitChange(change, step.out);
    step.out.push(trace('warn', type === 'admit' ? 'member.admit-ordered' : 'member.remove-ordered', { peer: node }));
    this.proceed(step);
    // `advance` answers the operator at once if the committed configuration already fulfils the request.
    this.leadership.advance(step.out);
  }

  /**
   * Admits an unknown node that has sent a message, if OPEN_MEMBERSHIP allows that. Otherwise the node is
   * reported to the operator.
   */
  admitJoining(message: MemberMessage, step: Step): void {
    const { membership, unlisted } = this.state;
    if (membership.isUnlisted(message.node) && unlisted.record(step.now, message))
      step.out.push(trace('warn', 'node.unlisted', { peer: message.node }));
    // Heartbeats count too, because a node sends no join if it already follows this epoch and its queue
    // exists.
    if (message.type !== 'join' && message.type !== 'heartbeat') return;
    if (!membership.admit(message.node)) return;
    step.out.push(trace('info', 'member.requested', { peer: message.node }));
    this.proceed(step);
  }

  /** Takes the next step towards the wanted configuration, if one is due. */
  proceed(step: Step): void {
    const { open, commitIndex, canChangeConfiguration } = this.leadership;
    const round = open ? this.state.readmission.propose(commitIndex) : null;
    if (round !== null) return void step.out.push({ do: 'confirmLock', round });
    const next = canChangeConfiguration ? this.state.membership.nextConfiguration(commitIndex) : null;
    if (next !== null) this.append(next, step);
  }

  /** Appends a readmission, after the broker has confirmed the lock for `round` (members/readmission.ts). */
  readmit(round: number, step: Step): void {
    const { readmission, membership } = this.state;
    const next = this.leadership.open ? readmission.take(round, this.leadership.commitIndex) : null;
    if (next === null) return;
    const { lostVoters } = membership;
    this.append(next, step);
    for (const peer of lostVoters)
      if (!membership.lostVoters.includes(peer)) step.out.push(trace('info', 'member.readmitted', { peer }));
  }

  /**
   * Updates the index that a member must hold to count as caught up (members/promotions.ts), and then
   * the learners. It must be called on every tick.
   * @returns true if a member's readiness has changed, which the leader has to announce
   */
  updateLearners(now: number): boolean {
    const { open, commitIndex, canChangeConfiguration } = this.leadership;
    const { membership } = this.state;
    if (open) membership.promotions.target.sample(now, commitIndex);
    // If the previous change is uncommitted and a majority of the voters is up, that change is about to be
    // committed. It may give the waiting members their votes, so the learners stay as they are until then.
    if (!canChangeConfiguration && membership.hasMajority) return false;
    return membership.promotions.updateLearners(commitIndex);
  }

  private append(configuration: MembersControl, { out }: Step): void {
    const { membership, broker } = this.state;
    const former = membership.members;
    this.leadership.appendConfiguration(configuration, out);
    membership.followConfiguration();
    // A write concern such as `majority` depends on the number of nodes, so a waiting append may now have
    // enough acks.
    this.leadership.clients.recount();
    this.leadership.clients.release(out);
    // Without the lock, there is no broker session on which to declare a queue. The next session declares all
    // queues.
    if (!broker.hasLock) return;
    for (const node of membership.members) if (!former.includes(node)) out.push({ do: 'ensureMember', node });
  }
}
