/**
 * What a master does while it leads, in terms of several parts at once: it begins a reign, announces
 * it, takes the reports of the nodes that follow it, and changes the configuration. What a reign
 * does by itself is in leadership/reign.ts.
 */
import { branchesBetween } from '#protocol/identity';
import type { LogRecord, MembersControl, Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { isMajority, sameVoter } from '#protocol/voters';
import type { MemberMessage, MessageOf, Sender } from '#protocol/wire/messages';
import type { ChangeMember, MasterEvent, Step, Transfer } from './events';
import { Reign } from './leadership/reign';
import { bootstrapFormat } from './log-format';
import { refused } from './refusals';
import type { MasterState } from './state';
import type { MasterView } from './view';

const UNCONFIRMED =
  'A linearizable read needs a majority of the voters to confirm that this master still leads, and too few have answered.';

/** Acts for the leader. Every method adds its effects to `step.out`. */
export class Leading {
  constructor(
    private readonly state: MasterState,
    private readonly view: MasterView,
  ) {}

  becomeReigning({ epoch, reign: name, log: claimed }: Sender, step: Step): void {
    const { self, log, force, membership, pendingIds: pending, publisher, declaration } = this.state;
    const { tracker } = membership.table;
    log.cutIncompleteUnit(step.out);
    membership.forgetProgress();
    publisher.clear();
    const parts = { log, window: publisher.window, positions: tracker, pending, membership };
    const { quorumAppend, promotable: namesNodes = false } = this.state.settings;
    const { isBranchForced: forced, restoredAt } = force;
    const held = log.outline.identity;
    // Only a forced reign begins without records of the log that it claimed.
    const lost = held === null || claimed === null ? [] : branchesBetween(held, claimed);
    const format = bootstrapFormat(this.state, this.view, step.now);
    const start = { forced, format, lost, restoredAt, withoutQuorum: !quorumAppend, namesNodes };
    const reign = new Reign({ epoch, reign: name }, self, parts, start);
    const isBirth = log.outline.newestConfiguration().members === null;
    this.state.becomeLeader(reign);
    force.finish();
    membership.wantAll();
    reign.begin(membership.wanted, step.out);
    membership.followConfiguration();
    declaration.recordReign(isBirth);
    this.announceToAll(reign, step);
  }

  announceToAll(reign: Reign, step: Step): void {
    if (this.mayAnnounce(step)) this.state.announcer.announceToAll(step.now, reign, step.out);
  }

  private mayAnnounce({ now }: Step): boolean {
    return this.state.canSend && !this.view.isSilent(now);
  }

  /** The members are told at once, because the pause may come before the next tick. */
  setBusy(isBusy: boolean, step: Step): void {
    const { stalls, reigning, announcer } = this.state;
    if (stalls === null) return;
    stalls.setBusy(isBusy);
    if (isBusy && reigning !== null && this.mayAnnounce(step))
      announcer.announceToMembers(step.now, reigning, step.out);
  }

  announceTo(replyTo: string | null, reign: Reign, step: Step): void {
    if (replyTo === null || this.view.isSilent(step.now)) return;
    this.state.announcer.announceTo(replyTo, reign, step.out);
  }

  /** Takes a message of a node that follows this reign, in the same log. */
  receiveFromFollower(message: MemberMessage, replyTo: string | null, reign: Reign, step: Step): void {
    switch (message.type) {
      case 'ack':
      case 'heartbeat':
        return this.recordPosition(message, reign, step);
      case 'fetch':
        return this.answerFetch(message, replyTo, reign, step);
      case 'join':
        return this.announceTo(replyTo, reign, step);
      case 'leave':
      case 'vote':
        return undefined;
    }
  }

  private recordPosition(report: MessageOf<'ack' | 'heartbeat'>, reign: Reign, step: Step): void {
    const { membership, log } = this.state;
    if (report.type === 'ack' && report.round !== undefined) reign.reads.recordAnswer(report, report.round);
    const checksum = report.type === 'heartbeat' ? log.checksumAt(report.index) : null;
    const held = log.wholeIndexOf(report);
    const hasMoved = membership.table.recordPosition(report, checksum, step.out, held);
    const commit = report.type === 'heartbeat' && membership.table.agrees(report.node) ? (report.commit ?? 0) : 0;
    if (log.recordCommit(Math.min(commit, held))) step.out.push({ do: 'visible' });
    if (!hasMoved) return;
    reign.advance(step.out);
    this.changeConfiguration(reign, step);
  }

  private answerFetch(fetch: MessageOf<'fetch'>, replyTo: string | null, reign: Reign, step: Step): void {
    if (replyTo === null || this.view.isSilent(step.now)) return;
    const { log, self } = this.state;
    const answer = log.answerFetch(fetch, { to: replyTo, sender: reign.sender, store: self.store });
    if (answer !== null) step.out.push(answer);
  }

  /** A client wants a linearizable read. */
  beginRead(request: number, step: Step): void {
    const { reigning, membership } = this.state;
    const refusal = this.view.phaseName === 'reigning' && !this.state.isStopping ? null : this.view.refusal(step.now);
    if (reigning === null || refusal !== null || !membership.hasVoters) {
      const answer = refusal ?? refused('recovering', UNCONFIRMED, this.view.situation(step.now));
      step.out.push({ do: 'reply', to: 'readIndex', request, reply: answer });
    } else {
      reigning.reads.begin({ request, head: this.view.head, since: step.now });
      // The read shows only what is committed.
      reigning.awaitOthers(this.state.log.durableIndex);
    }
  }

  /** Answers the reads that are confirmed or have waited for too long, and asks for the others. */
  answerReads(reign: Reign, step: Step): void {
    const { reads } = reign;
    if (reads.isEmpty) return;
    const { self, membership, settings } = this.state;
    const { table, configuration } = membership;
    const hasAnswered = (voter: Voter, round: number) =>
      sameVoter(voter, self) || (table.agrees(voter.node) && reads.hasAnswered(voter, round));
    const isConfirmed = (round: number) => isMajority(configuration.voters, (voter) => hasAnswered(voter, round));
    if (reads.takeLock(isConfirmed)) this.state.readmission.trustLock();
    for (const { request, head } of reads.take(isConfirmed))
      step.out.push({ do: 'reply', to: 'readIndex', request, reply: { outcome: 'confirmed', head } });
    for (const { request } of reads.takeBefore(step.now - settings.unhealthyAfterMs)) {
      const answer = refused('recovering', UNCONFIRMED, this.view.situation(step.now));
      step.out.push({ do: 'reply', to: 'readIndex', request, reply: answer });
    }
    if (reads.isDue && this.mayAnnounce(step)) this.state.announcer.announceToMembers(step.now, reign, step.out);
  }

  tickReign(reign: Reign, step: Step): void {
    if (!reign.open) {
      reign.begin(this.state.membership.wanted, step.out);
      // After a failed write the first configuration may name other members than before.
      this.state.membership.followConfiguration();
    }
    const { stalls, announcer, broker, syncs } = this.state;
    stalls?.checkDisk(step.now, syncs, step.out);
    if (this.mayAnnounce(step)) announcer.tick(step.now, reign, broker.hasLock, step.out);
    if (this.state.publisher.isRetryDue(step.now))
      for (const node of this.view.members) step.out.push({ do: 'ensureMember', node });
    this.state.publisher.tick();
    this.changeConfiguration(reign, step);
    this.tickPromotions(reign, step);
  }

  private tickPromotions(reign: Reign, step: Step): void {
    const { membership } = this.state;
    const { promotions } = membership;
    if (reign.open) promotions.target.sample(step.now, reign.commitIndex);
    // A change that is about to be committed may give the waiting members their votes.
    if (!reign.canChangeConfiguration && membership.hasMajority) return;
    if (promotions.updateLearners(reign.commitIndex)) this.announceToAll(reign, step);
  }

  /** Records are durable. A sole voter's reign opens by that, and adds its members in the same step. */
  recordStored(records: readonly LogRecord[], reign: Reign, step: Step): void {
    const wasOpen = reign.open;
    reign.recordStored(records, step.out);
    if (!wasOpen) this.changeConfiguration(reign, step);
  }

  /** Takes the next step towards the wanted configuration, if one is due. */
  changeConfiguration(reign: Reign, step: Step): void {
    const { membership, readmission } = this.state;
    const round = reign.open ? readmission.propose(reign.commitIndex) : null;
    if (round !== null) return void step.out.push({ do: 'confirmLock', round });
    const list = reign.canChangeConfiguration ? membership.nextConfiguration(reign.commitIndex) : null;
    if (list !== null) this.appendConfiguration(list, reign, step);
  }

  /** The broker has confirmed the lock for a readmission (members/readmission.ts). */
  readmit(round: number, step: Step): void {
    const { reigning, readmission, membership } = this.state;
    const list = reigning?.open === true ? readmission.take(round, reigning.commitIndex) : null;
    if (reigning === null || list === null) return;
    const { lostVoters } = membership;
    this.appendConfiguration(list, reigning, step);
    for (const peer of lostVoters)
      if (!membership.lostVoters.includes(peer)) step.out.push(trace('info', 'member.readmitted', { peer }));
  }

  private appendConfiguration(list: MembersControl, reign: Reign, step: Step): void {
    const { membership } = this.state;
    const former = membership.members;
    reign.appendConfiguration(list, step.out);
    membership.followConfiguration();
    reign.clients.recount();
    reign.clients.release(step.out);
    // Without the lock there is no session to declare on; the next one declares all queues.
    if (!this.state.broker.hasLock) return;
    for (const node of membership.members) if (!former.includes(node)) step.out.push({ do: 'ensureMember', node });
  }

  /** An operator, or this node itself, wants another master. */
  transfer({ request, to }: Extract<MasterEvent, { type: 'transfer' }>, step: Step): void {
    const answer = (transfer: Transfer) => step.out.push({ do: 'reply', to: 'transfer', request, reply: transfer });
    const { reigning, handover, membership, canSend } = this.state;
    const refusal = this.view.refusal(step.now);
    if (reigning?.open !== true || !canSend) {
      answer(refusal ?? { outcome: 'impossible', detail: 'This node is not the master.' });
      return;
    }
    const successor = membership.successor(to);
    if ('detail' in successor) answer({ outcome: 'impossible', detail: successor.detail });
    else if (!handover.begin(step.now, { request, to: successor, round: reigning.reads.comingRound }))
      answer({
        outcome: 'impossible',
        detail: `Leadership is already being transferred to ${handover.successor?.node}.`,
      });
    else {
      step.out.push(trace('info', 'leader.handing-over', { to: successor.node }));
      reigning.reads.isHearing = true;
      this.announceToAll(reigning, step);
    }
  }

  /** Ends the reign in favour of the successor, once that holds everything. */
  checkHandover(reign: Reign, step: Step): void {
    const { handover, log, membership } = this.state;
    const { successor } = handover;
    if (successor === null) return;
    const { lastIndex } = log.outline;
    if (handover.takeAnswer(step.now, (to, round) => reign.reads.hasAnswered(to, round))) reign.awaitOthers(lastIndex);
    const { isHearing } = handover;
    const isCommitted = log.isIdle && log.commitIndex === lastIndex;
    const isReady = this.state.canSend && isCommitted && membership.table.tracker.indexOf(successor) === lastIndex;
    const decided = handover.check(step.now, isReady && !isHearing);
    reign.reads.isHearing = handover.isHearing;
    if (decided === null) return;
    const { request, to } = decided;
    if (decided.isReady) this.state.announcer.announceSuccessor(to, reign, step.out);
    const late = `${to} has not ${isHearing ? 'answered within 2' : 'caught up within 5'} s: this node remains the master.`;
    const transfer: Transfer = decided.isReady ? { outcome: 'ready', to } : { outcome: 'impossible', detail: late };
    step.out.push({ do: 'reply', to: 'transfer', request, reply: transfer });
  }

  /** The reign has ended by itself: an operator who waits for a handover is told so. */
  endHandover(step: Step): void {
    const request = this.state.handover.end();
    if (request === null) return;
    const transfer = { outcome: 'impossible', detail: 'This master was replaced or stopped meanwhile.' } as const;
    step.out.push({ do: 'reply', to: 'transfer', request, reply: transfer });
  }

  changeMember(change: ChangeMember, step: Step): void {
    const { reigning } = this.state;
    const refusal = this.view.phaseName === 'reigning' && !this.state.isStopping ? null : this.view.refusal(step.now);
    const { request, type, node } = change;
    const outcome =
      reigning === null || refusal !== null
        ? (refusal ?? refused('recovering', 'Not ready yet.', this.view.situation(step.now)))
        : this.state.membership.want(change);
    if (outcome !== null || reigning === null) {
      if (outcome !== null) step.out.push({ do: 'reply', to: 'memberChange', request, reply: outcome });
      return;
    }
    reigning.awaitChange(change, step.out);
    const event = type === 'admit' ? 'member.admit-ordered' : 'member.remove-ordered';
    step.out.push(trace('warn', event, { peer: node }));
    this.changeConfiguration(reigning, step);
    reigning.advance(step.out);
  }

  /** Tells a member to renew its store, at each sign of life until the member has another store. */
  renew({ node, store }: MessageOf<'join' | 'heartbeat'>, to: string, step: Step): void {
    if (this.state.reigning === null || !this.state.membership.table.mustRenew({ node, store })) return;
    step.out.push({ do: 'send', to, message: { type: 'renew', ...this.state.reigning.sender, node, store } });
  }
}
