/**
 * Runs a master as Raft's leader, for one epoch. It announces itself, publishes records and handles its
 * followers' acks.
 *
 * This file mostly routes events. leadership/leadership.ts appends and commits, and the other files in this
 * folder serve linearizable reads and operators' requests. The leader is *open* once the records that begin
 * its epoch are committed (with QUORUM_APPEND=false, once they are durable), and accepts no appends before.
 */
import { branchesBetween } from '#protocol/identity';
import { InvariantError } from '#protocol/invariant';
import type { LogRecord } from '#protocol/record';
import type { MemberMessage, MessageOf, Sender } from '#protocol/wire/messages';
import type { EventOf, Step } from '../events';
import { Announcer } from '../leadership/announcer';
import { Leadership } from '../leadership/leadership';
import { Publisher } from '../leadership/publisher';
import { StallWatch } from '../leadership/stall-watch';
import { refused } from '../refusals';
import type { MasterState } from '../state';
import { ConfChanges } from './conf-changes';
import { Erasing } from './erasing';
import { LeaderTransfer } from './leader-transfer';
import { MemberReads } from './member-reads';
import type { Addressed, LeaderRequest, Phase, PhaseEvent, RaftNode } from './phase';
import { answerReads, beginRead, promptVoters } from './read-index';
import { Trimming } from './trimming';

export class Leader implements Phase {
  readonly name = 'leader';
  readonly leadership: Leadership;
  readonly publisher: Publisher;
  /**
   * The watch that detects when this leader cannot commit. It is null if the log's nodes use no pre-votes,
   * because no other node can then be elected while this leader holds the lock.
   */
  readonly stalls: StallWatch | null;
  readonly transfer: LeaderTransfer;
  readonly trimming: Trimming;
  readonly erasing: Erasing;
  private readonly confChanges: ConfChanges;
  private readonly memberReads: MemberReads;
  private readonly announcer: Announcer;
  private readonly state: MasterState;
  /** The value of `BrokerLink.locksTaken` at the election, or when a follower was last heard. */
  private locksTakenWhenLastLed: number;

  constructor(
    private readonly raft: RaftNode,
    epochId: Sender,
  ) {
    const { state } = raft;
    const { self, log, membership: members, inboxes, settings } = state;
    this.state = state;
    this.locksTakenWhenLastLed = state.broker.locksTaken;
    this.publisher = new Publisher(state.broker, state.sizeLimit, state.counters, settings);
    this.leadership = this.createLeadership(epochId);
    this.stalls = state.hasPreVotes ? new StallWatch({ log, members }, settings) : null;
    this.stalls?.setBusy(state.isBusy);
    this.announcer = new Announcer({ self, log, members, stalls: this.stalls, adapter: state }, settings, inboxes);
    this.transfer = new LeaderTransfer(raft, this.leadership, this.announcer);
    this.trimming = new Trimming(state, this.leadership);
    this.erasing = new Erasing(state, this.leadership);
    this.confChanges = new ConfChanges(state, this.leadership);
    this.memberReads = new MemberReads(state, this.leadership);
  }

  /** Writes the first records of the epoch, and announces it. */
  start(step: Step): void {
    const { log, force, membership, declaration } = this.state;
    log.truncateIncompleteUnit(step.out);
    // A log without a configuration is about to be bootstrapped. The leader must then declare the entries
    // exchange before it publishes or announces anything.
    declaration.recordLeadership(log.outline.newestConfiguration().members === null);
    force.finish();
    membership.forgetProgress();
    // The *wanted* members are those that the configuration should have. They start as the members of the log
    // and of the settings, without the removed nodes.
    membership.wantAll();
    this.writeOpening(step);
    this.broadcast(step);
  }

  step(event: PhaseEvent, step: Step): void {
    const { state, leadership, publisher } = this;
    switch (event.type) {
      case 'written':
        return leadership.recordWritten(event.records);
      case 'stored':
        return this.recordStored(event.records, step);
      case 'storeFailed':
        return event.fatal ? leadership.end('shutting-down', step.out) : this.refuseUnstored(event, step);
      case 'confirmed':
      // A nack counts as a confirm. The member whose queue refused the batch fetches it, and a resend would
      // delay the others.
      case 'nacked':
        return publisher.recordConfirm(event.publish);
      case 'unconfirmed':
        return publisher.recordFailure(step.now, event, step.out);
      case 'fromFollower':
        return this.handleFollower(event, step);
      case 'fromStaleMember':
        return this.announceTo(event.replyTo, step);
      case 'fromNonMember':
        return this.confChanges.admitJoining(event.message, step);
      case 'giveUp':
        leadership.reads.giveUp(event.request);
        if (event.why === 'gone') return leadership.clients.forget(event.request);
        return leadership.clients.timeOut(event.request, step.out);
      case 'trimmed':
        // Clients may still wait for the write concern of entries that are now trimmed. They are told so.
        return leadership.clients.giveUpBelow(state.log.firstSeq, step.out);

      case 'readIndex':
        return beginRead(state, leadership, event.request, step);
      case 'memberRead':
        if (event.replyTo === null || state.isStopping || this.raft.isLockedOut || this.isSilent(step.now)) return;
        return this.memberReads.begin(event.message, event.replyTo, step);
      case 'remove':
      case 'admit':
        return this.confChanges.request(event, step);
      case 'trim':
        return this.trimming.trim(event, step);
      case 'erase':
        return this.erasing.erase(event, step);
      case 'transfer':
        return this.transfer.begin(event, step) ? this.broadcast(step) : undefined;

      case 'tickHeartbeat':
        return this.tickHeartbeat(event.syncs, step);
      case 'busy':
        this.stalls?.setBusy(event.isBusy);
        // A large request may block the event loop before the next tick. So the members are told at once that
        // this leader is busy, and may be silent for longer than usual.
        return event.isBusy && this.stalls !== null ? this.announceToMembers(step) : undefined;
      case 'connected':
      case 'declared':
        return this.broadcast(step);
      case 'up':
        // Another master may have been elected while this one was without the lock. A read round must rule
        // that out before restarted in-memory members get their votes back (members/readmission.ts).
        return state.settings.inMemory && state.settings.promotable !== true ? leadership.reads.beginLock() : undefined;
      case 'lockConfirmed':
        return event.round === undefined ? undefined : this.confChanges.readmit(event.round, step);
      case 'down':
        return publisher.becomeDown();

      case 'tickElection':
      case 'force':
        return this.stepDownIfReplaced(event.type, step);
      case 'forced':
        // An operator has forced the existing log to continue (`best`), as opposed to forcing a new log. The
        // force needs a new election, which this node begins as a standby.
        return event.begin === 'best' ? this.raft.becomeStandby(step) : undefined;
      case 'shutdown':
        // The records that were held back for a larger batch go out now, so that the next master has them.
        publisher.hurry();
        return leadership.end(event.why ?? 'shutting-down', step.out);
      default:
        return;
    }
  }

  /** Continues the work that an event may have unblocked. master.ts calls it at the end of every step. */
  advance(step: Step): void {
    const { state, leadership } = this;
    if (state.declaration.isDone) this.publisher.publish(step.now, leadership, step.out);
    this.memberReads.advance(step);
    // `answerReads` returns true if the remaining reads need a new read round, which an announcement starts.
    if (answerReads(state, leadership, step) && this.mayAnnounce(step.now))
      this.announcer.announceRound(step.now, leadership, promptVoters(state, leadership), step.out);
    this.trimming.proceed(step);
    this.erasing.proceed(step);
    if (state.isStopping) this.transfer.abort(step);
    else this.transfer.proceed(step);
  }

  /** Ends the leadership, and answers every request that waits for it. */
  end(step: Step): void {
    this.state.log.flush(step.out);
    this.leadership.end('deposed', step.out);
    this.transfer.abort(step);
  }

  /**
   * Returns whether this leader can serve the request now. A trim is accepted even before the leader is open,
   * if full disks prevent the epoch's first commit.
   */
  accepts(request: LeaderRequest['type']): boolean {
    const { raft, state, leadership } = this;
    if (request === 'transfer') return leadership.open && raft.canSend;
    if (state.isStopping || raft.isLockedOut) return false;
    return leadership.open || (request === 'trim' && leadership.isOpeningDurable && state.isOutOfSpace);
  }

  /**
   * Whether this node has led under the lock that it holds now. A deposed leader normally releases such a
   * lock, so that its rival can take it (raft.ts). It keeps a lock that it has only just taken back, because
   * the rival has already had its chance.
   */
  get hasLedUnderLock(): boolean {
    return this.state.broker.hasLock && this.state.broker.locksTaken === this.locksTakenWhenLastLed;
  }

  /**
   * Whether an operator may force a configuration, because no majority of the voters is up. This tests
   * `hasMajority`, because `hasEnoughVoters` is always true with QUORUM_APPEND=false.
   */
  get canForce(): boolean {
    return !this.state.membership.hasMajority;
  }

  /** Whether in-memory voters that restart would get their votes back without an operator. */
  get canReadmit(): boolean {
    return this.state.settings.inMemory && this.leadership.open && this.state.readmission.obstacle === null;
  }

  /**
   * Returns the commit index as the measure of progress: if it stays the same for long, the master releases
   * the lock. Returns null if the leader is to keep the lock anyway.
   */
  progress(): number | null {
    const { open, commitIndex, durableIndex } = this.leadership;
    // The leader keeps the lock if it waits for no acks, or if enough voters are up and their acks are only
    // late. It also keeps the lock for a readmission, which needs the lock without a break.
    const keepsLock = (open && commitIndex >= durableIndex) || this.state.membership.hasEnoughVoters || this.canReadmit;
    return keepsLock ? null : commitIndex;
  }

  waitsForTime(): boolean {
    return false;
  }

  waitingFor(): string {
    if (!this.leadership.open) return `a majority to hold the first record of epoch ${this.leadership.id.epoch}`;
    return `a majority of the voters (${this.state.membership.voters.join(', ')}) to hold the newest record`;
  }

  /**
   * Returns whether the leader must send no announcements and answer no fetches. That is the case while the
   * broker does not know of the log (election/log-declaration.ts), or while too many members hold a foreign
   * log.
   */
  isSilent(now: number): boolean {
    return !this.state.declaration.isDone || this.state.isOutnumbered(now);
  }

  toString(): string {
    return `${this.name} (${this.publisher.window})`;
  }

  private createLeadership({ epoch, reign, log: requestedLog }: Sender): Leadership {
    const { self, log, force, membership, pendingIds: pending, timestamps, settings } = this.state;
    const positions = membership.table.tracker;
    const parts = { log, window: this.publisher.window, positions, pending, timestamps, membership };
    const held = log.outline.identity;
    return new Leadership({ epoch, reign }, self, parts, {
      forced: force.isBranchForced,
      restoredAt: force.restoredAt,
      // `lost` lists the branches that the vote request named, but of which this log has no records. Only a
      // forced leader can have such branches.
      lost: held === null || requestedLog === null ? [] : branchesBetween(held, requestedLog),
      withoutQuorum: !settings.quorumAppend,
      // Another promotable node may lead later, so configurations name this node as well as its members.
      namesNodes: settings.promotable === true,
    });
  }

  /**
   * Appends the first records of the epoch, unless the log has them. Ticks repeat the call, in case the write
   * has failed.
   */
  private writeOpening({ out }: Step): void {
    this.leadership.begin(this.state.membership.wanted, out);
    // These records may include a configuration, whose members may differ from those of a failed attempt.
    this.state.membership.followConfiguration();
  }

  private tickHeartbeat(syncs: number, step: Step): void {
    const { state, leadership, publisher, stalls, confChanges } = this;
    const { now, out } = step;
    if (!leadership.open) this.writeOpening(step);
    stalls?.checkDisk(now, syncs, out);
    state.isDiskStalled = stalls?.isDiskStalled === true;
    if (this.mayAnnounce(now)) this.announcer.tick(now, leadership, out);
    // When the backoff after a failed publish ends, the members' queues are declared and bound again.
    if (publisher.isRetryDue(now)) for (const node of state.membership.members) out.push({ do: 'ensureMember', node });
    publisher.tick();
    confChanges.proceed(step);
    if (confChanges.updateLearners(now)) this.broadcast(step);
  }

  /**
   * Steps down if other nodes have continued the log without this leader.
   *
   * That is the case if the leader has no majority, and a live node follows a later epoch or branch. A sole
   * voter always has its majority, so it also steps down if its members have left for a later branch.
   */
  private stepDownIfReplaced(cause: 'tickElection' | 'force', step: Step): void {
    const { state } = this;
    const { now } = step;
    // The decision waits until this node has listened long enough to have heard every node that is up.
    if (!state.listening.isComplete(now)) return;
    const mayBeReplaced = !state.membership.hasEnoughVoters || (state.isOutnumbered(now) && state.isBehind(now));
    if (!mayBeReplaced) return;
    const epoch = state.listening.heard.epochAfter(now, this.leadership.sender);
    if (epoch === null) return;
    // Only votes say which log the nodes hold and who its voters are, so the node listens again as a
    // candidate.
    state.listening.begin(now);
    // A deposed leader normally gives up the lock. `hold` keeps it for a short time, so that this node can go
    // on listening until the operator asks for the force again.
    if (cause === 'force') state.force.hold(now);
    this.raft.stepDown(epoch, step);
  }

  private recordStored(records: readonly LogRecord[], step: Step): void {
    const wasOpen = this.leadership.open;
    this.leadership.recordStored(records, step.out);
    // A sole voter commits its epoch record by storing it, and can add its members in the same step.
    if (!wasOpen) this.confChanges.proceed(step);
    // Without the lock the leader publishes no batches, so only an announcement makes the members fetch the
    // records.
    if (!this.state.broker.hasLock) this.announceToMembers(step);
  }

  /** Refuses the appends, trims and erasures whose records were dropped after a failed write. */
  private refuseUnstored({ what }: EventOf<'storeFailed'>, { now, out }: Step): void {
    const { membership } = this.state;
    const { clients, trims, erasures, durableIndex, publishableIndex } = this.leadership;
    // The next record would take the index of a dropped one, which the members may hold in the same epoch.
    if (publishableIndex > durableIndex)
      throw new InvariantError('a leader drops no published record', { publishableIndex, durableIndex });
    const why = `could not be stored: ${what}.`;
    // The dropped records may include a configuration. The number of nodes that each client's write concern
    // needs is therefore computed again.
    clients.recount();
    trims.refuse('storage', `The trim ${why}`, out, ({ index }) => index > durableIndex);
    erasures.refuse('storage', `The erasure ${why}`, out, ({ index }) => index > durableIndex);
    for (const { request } of clients.dropAfter(durableIndex))
      out.push({ do: 'answer', request, answer: refused('storage', `The entry ${why}`, membership.situation(now)) });
  }

  private handleFollower({ message, replyTo }: Addressed<MemberMessage>, step: Step): void {
    this.locksTakenWhenLastLed = this.state.broker.locksTaken;
    if (message.type === 'ack' || message.type === 'heartbeat') this.recordProgress(message, step);
    else if (message.type === 'fetch') this.answerFetch(message, replyTo, step);
    else if (message.type === 'join') this.announceTo(replyTo, step);
  }

  private recordProgress(report: MessageOf<'ack' | 'heartbeat'>, step: Step): void {
    const { membership, log } = this.state;
    if (report.type === 'ack' && report.round !== undefined) this.leadership.reads.recordAnswer(report, report.round);
    const checksum = report.type === 'heartbeat' ? log.checksumAt(report.index) : null;
    // The member's log may end inside an atomic append. Only whole units count for commits and write
    // concerns, and `wholeIndex` is where they end.
    const wholeIndex = log.wholeIndexOf(report);
    const hasMoved = membership.table.recordPosition(report, checksum, step.out, wholeIndex);
    // A member may know a higher commit index from an earlier leader. This leader adopts that index, but only
    // up to the last durable record that the member shares with it.
    const commit = report.type === 'heartbeat' && membership.table.agrees(report.node) ? (report.commit ?? 0) : 0;
    if (log.recordCommit(Math.min(commit, wholeIndex, log.durableIndex))) step.out.push({ do: 'visible' });
    if (!hasMoved) return;
    this.leadership.advance(step.out);
    this.confChanges.proceed(step);
  }

  private answerFetch(fetch: MessageOf<'fetch'>, to: string | null, { now, out }: Step): void {
    if (to === null || this.isSilent(now)) return;
    const answer = this.state.log.answerFetch(fetch, {
      to,
      sender: this.leadership.sender,
      store: this.state.self.store,
    });
    if (answer !== null) out.push(answer);
  }

  private mayAnnounce(now: number): boolean {
    return this.raft.canSend && !this.isSilent(now);
  }

  /** Announces to every connected node, whereas `announceToMembers` sends only to the members' inboxes. */
  private broadcast({ now, out }: Step): void {
    if (this.mayAnnounce(now)) this.announcer.announceToAll(now, this.leadership, out);
  }

  private announceToMembers({ now, out }: Step): void {
    if (this.mayAnnounce(now)) this.announcer.announceToMembers(now, this.leadership, out);
  }

  private announceTo(queue: string | null, { now, out }: Step): void {
    if (queue !== null && !this.isSilent(now)) this.announcer.announceTo(queue, this.leadership, out);
  }
}
