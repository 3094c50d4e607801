/** Appends a leader's configuration changes, one at a time. members/ decides which one is next. */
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

  /** An operator admits or removes a node. */
  request(change: ChangeMember, step: Step): void {
    const { request, type, node } = change;
    const reply = this.state.membership.want(change);
    if (reply !== null) {
      const result = { do: 'reply', to: 'memberChange', request, reply } as const;
      return this.leadership.answerConfirmed({ result, since: step.now }, step.out);
    }
    this.leadership.awaitChange(change, step.out);
    step.out.push(trace('warn', type === 'admit' ? 'member.admit-ordered' : 'member.remove-ordered', { peer: node }));
    this.proceed(step);
    this.leadership.advance(step.out);
  }

  /** Admits a node by open membership. */
  admitJoining(message: MemberMessage, step: Step): void {
    // A node that already follows this epoch and finds a queue does not join: it sends heartbeats.
    if (message.type !== 'join' && message.type !== 'heartbeat') return;
    // An outdated member would raise the quorum without ever counting towards it.
    if (message.knowsStreams !== true && this.state.log.outline.formatIndex !== null) return;
    if (!this.state.membership.admit(message.node)) return;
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

  /** The broker has confirmed the lock for a readmission (members/readmission.ts). */
  readmit(round: number, step: Step): void {
    const { readmission, membership } = this.state;
    const next = this.leadership.open ? readmission.take(round, this.leadership.commitIndex) : null;
    if (next === null) return;
    const { lostVoters } = membership;
    this.append(next, step);
    for (const peer of lostVoters)
      if (!membership.lostVoters.includes(peer)) step.out.push(trace('info', 'member.readmitted', { peer }));
  }

  /** Has to be called at each tick. @returns true when the learners have changed */
  updateLearners(now: number): boolean {
    const { open, commitIndex, canChangeConfiguration } = this.leadership;
    const { membership } = this.state;
    if (open) membership.promotions.target.sample(now, commitIndex);
    // A change that is about to be committed may give the waiting members their votes.
    if (!canChangeConfiguration && membership.hasMajority) return false;
    return membership.promotions.updateLearners(commitIndex);
  }

  private append(configuration: MembersControl, { out }: Step): void {
    const { membership, broker } = this.state;
    const former = membership.members;
    this.leadership.appendConfiguration(configuration, out);
    membership.followConfiguration();
    this.leadership.clients.recount();
    this.leadership.clients.release(out);
    // Without the lock there is no session to declare on; the next one declares all queues.
    if (!broker.hasLock) return;
    for (const node of membership.members) if (!former.includes(node)) out.push({ do: 'ensureMember', node });
  }
}
