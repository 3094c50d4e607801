/**
 * Runs a secondary (Raft's follower) as a state machine without I/O: `step(now, event) → effects`. This file
 * handles the connection, elections and announcements, replication.ts handles records, and reads.ts
 * linearizable reads. They act on the parts in parts.ts, and view.ts exposes the state. These parts need an introduction:
 *
 * - `ballot` holds the epoch and the vote. It is not `isDurable` while a new epoch or identity is being
 *   saved.
 * - `gap` decides when to fetch missing records.
 * - `integrity` compares checksums with the master. It `agrees` until a mismatch shows that the logs
 *   *differ*.
 * - `reporter` builds the messages to the master. A *join* describes this node's store and the end of its
 *   log.
 *
 * In each new epoch, the node first compares its log with the new master's. The log is *unchecked* until
 * then, and the node neither appends nor acks any record. Afterwards the log is *synced* (`matchesMaster`),
 * which means that it is a prefix of the master's log. The word says nothing about fsync or about lag.
 *
 *     unchecked ──a delivered or fetched batch continues this log──▶ synced
 *     unchecked ──`diverged`──▶ unchecked (truncate the conflicting tail, and fetch again)
 *     synced ──a higher epoch is adopted──▶ unchecked
 *
 * The node adopts a higher epoch only from vote requests and announcements, which their senders repeat. A
 * batch of an unknown epoch is dropped and fetched later, so a stray message in the queue deposes no master.
 */

import type { HardState } from '#protocol/hard-state';
import { isForeign, isPrefixOf } from '#protocol/identity';
import { EPOCH_JUMP_MAX } from '#protocol/limits';
import { isAtLeastAsUpToDate, type OutlineView } from '#protocol/log/outline';
import { trace } from '#protocol/trace';
import { type ErasureReport, endFields, endOf, type MessageOf, type WireMessage } from '#protocol/wire/messages';
import type { SecondaryEffect, SecondaryEvent } from './events';
import type { SecondaryParts } from './parts';
import { LinearizableReads } from './reads';
import { Replication } from './replication';
import { SecondaryView } from './view';
import type { VoteRequest } from './voting/ballot';
import { eligibilityOf } from './voting/eligibility';

/**
 * The interval at which a changed commit index is saved. A crash may lose the newest value, which the master
 * then announces again.
 */
const SAVE_COMMIT_MS = 1_000;

type Received = Extract<SecondaryEvent, { readonly type: 'wire' }>;

/** The state machine of one secondary. It begins with what the store holds. */
export class SecondaryMachine {
  /** The machine's state, which may be read at any moment. */
  readonly view: SecondaryView;
  private readonly replication: Replication;
  private readonly reads: LinearizableReads;
  /** The time at which the commit index is next saved, if it has changed. */
  private nextCommitSaveAt = 0;
  /** Whether the last announcement named this node as removed. */
  private wasRemoved = false;
  /**
   * A snapshot is replacing the log. The machine ignores all further events, because their results would be
   * lost.
   */
  private isReplaced = false;
  /**
   * The reign of the last `leader.followed` log line. A blank node saves the same reign a second time when it
   * learns its log, and that is logged as `log.adopted` instead.
   */
  private tracedReign: string | null = null;

  constructor(private readonly parts: SecondaryParts) {
    this.view = new SecondaryView(parts);
    this.replication = new Replication(parts, this.view);
    this.reads = new LinearizableReads(parts, this.view);
  }

  /** This node's HTTP address, which it reports to the master. It is '' until the node listens. */
  get httpUrl(): string {
    return this.parts.reporter.httpUrl;
  }

  set httpUrl(httpUrl: string) {
    this.parts.reporter.httpUrl = httpUrl;
  }

  /** Sets whether the store has space for entries. The master learns of a change at the next tick. */
  set hasSpace(hasSpace: boolean) {
    const { reporter, gap } = this.parts;
    if (hasSpace === reporter.hasSpace) return;
    reporter.hasSpace = hasSpace;
    reporter.hurry();
    if (hasSpace) gap.resume();
  }

  /**
   * Sets how far the store has applied the erase records. The master learns of a finished one at the next
   * tick.
   */
  set erasure(erasure: ErasureReport) {
    const { reporter } = this.parts;
    if (erasure.finishedIndex !== reporter.erasure.finishedIndex) reporter.hurry();
    reporter.erasure = erasure;
  }

  /**
   * Handles one event. Throws if an invariant is broken, after which the machine must not be used.
   * @param now the time in milliseconds of the monotonic clock
   * @returns the effects, to be performed in order
   */
  step(now: number, event: SecondaryEvent): SecondaryEffect[] {
    const out: SecondaryEffect[] = [];
    if (this.isReplaced) return out;
    this.parts.timer.advance(now);
    this.handle(now, event, out);
    // After every event, the node checks whether records are missing, and fetches them if that is due.
    this.replication.repair(now, event.type === 'tick' ? event.random : null, out);
    this.reads.advance(now, out);
    return out;
  }

  private handle(now: number, event: SecondaryEvent, out: SecondaryEffect[]): void {
    const { session, integrity, reporter, self } = this.parts;
    switch (event.type) {
      case 'up':
        session.becomeUp();
        reporter.beginSession(now);
        this.restartTimer(now, { isBlocked: false });
        return reporter.join(now, out);
      case 'down':
        return this.down();
      case 'blocked':
        // A broker that blocks publishers silences every node, so that silence must not count against the
        // master.
        return this.restartTimer(now, { isBlocked: event.blocked });
      case 'preVote':
        return this.askForPreVotes(now, event.random, out);
      case 'queueProbed':
        return this.parts.timer.recordProbe(now, event.probe, event.isGone);
      case 'locked':
        // Another process runs under this node's id.
        session.becomeLockedOut();
        out.push(trace('error', 'node.duplicate-id', { node: self.node }));
        return undefined;
      case 'entriesMissing':
        // This node's entries queue does not exist. A join reports that to the master, which declares the
        // queue.
        session.recordMissing();
        return reporter.claimMissingQueueReport(now) ? this.join(now, out) : undefined;
      case 'wire':
        return this.control(now, event, out);
      case 'read':
        return this.reads.begin(event.id, now + event.timeoutMs);
      case 'delivery':
        return this.replication.delivery(now, event, out);
      case 'stored':
        return this.replication.stored(event, out);
      case 'checksum':
        return integrity.recordOurs(now, event, out);
      case 'storeFailed':
        return this.replication.storeFailed(now, event, out);
      case 'hardStateSaved':
        return this.hardStateSaved(now, event.hardState, out);
      case 'diskProbed':
        return this.parts.disks.recordProbed(now);
      case 'dropped':
        // A purge drops the records up to an `exactIndex`. The heartbeat reports a completed purge, so it is
        // sent early.
        if (event.exactIndex !== undefined) reporter.hurry();
        return this.parts.log.recordDropped(event);
      case 'snapshotTaken':
        return this.installSnapshot(event.outline, out);
      case 'tick':
        return this.tick(now, event.heldBackBatches, out);
      case 'pause':
        return this.pause(event.paused, out);
      case 'shutdown':
        this.parts.ballot.saveCommit(out);
        if (session.connected) reporter.leave(out);
        return undefined;
    }
  }

  private down(): void {
    this.parts.session.becomeDown();
    this.parts.deliveries.forgetTags();
    this.parts.master.disconnect();
  }

  private tick(now: number, heldBackBatches: number, out: SecondaryEffect[]): void {
    const { session, integrity, ballot, reporter, master, timer, log } = this.parts;
    this.replication.heldBackBatches = heldBackBatches;
    master.expireAddress(now);
    this.reads.expire(now, out);
    if (session.connected) integrity.tick(now, out);
    // A failover may be near, so the commit index is saved early. Otherwise the vote could have to wait for
    // that write.
    if (reporter.voteAbilities.canLead && timer.isMasterLate(now)) ballot.saveCommit(out);
    if (log.isErasureUnsaved) ballot.saveCommit(out);
    if (now >= this.nextCommitSaveAt) {
      this.nextCommitSaveAt = now + SAVE_COMMIT_MS;
      ballot.saveCommit(out);
      if (this.view.matchesMaster && integrity.agrees) log.followTrimPoint(out);
      // `isHeld` asks whether all followers hold a record, so that it may be dropped. A secondary has no
      // followers to wait for.
      log.drop({ now, hasSpace: reporter.hasSpace, isHeld: () => true }, out);
    }
    if (!session.connected || session.lockedOut || !reporter.isHeartbeatDue(now)) return;
    if (!master.isKnown && ballot.isDurable) reporter.join(now, out);
    else this.replication.heartbeat(out);
  }

  private pause(paused: boolean, out: SecondaryEffect[]): void {
    if (!this.parts.session.pause(paused, out)) return;
    if (paused) this.parts.deliveries.forgetTags();
    else this.replication.consume(out);
  }

  private join(now: number, out: SecondaryEffect[], to?: string | null): void {
    if (this.parts.session.connected) this.parts.reporter.join(now, out, to);
  }

  private restartTimer(now: number, { isBlocked }: { readonly isBlocked: boolean }): void {
    this.parts.timer.restart(now, isBlocked);
    this.parts.preVote.cancel();
  }

  /**
   * Restarts the election timer for a vote request or an announcement, and notes the sender's reply queue. A
   * stale master or candidate is ignored, because it must neither suppress an election nor divert acks.
   */
  private hear(
    now: number,
    message: MessageOf<'claim' | 'announce'>,
    replyTo: string | null,
    out: SecondaryEffect[],
  ): void {
    const { ballot, master, timer, disks, preVote } = this.parts;
    // `isNew` means that the sender's epoch supersedes this node's. For a blank node, even the lower epoch of
    // an elected master does (`isToFollow`). `follows` asks whether the epoch is the current one.
    const isNew = message.type === 'claim' ? ballot.isSupersededBy(message) : ballot.isToFollow(message);
    if (!isNew && !ballot.follows(message)) return;
    master.recordAddress(now, replyTo);
    timer.recordReplyQueue(now, replyTo);
    const storing = message.type === 'announce' ? message.storing : undefined;
    // A master's slow write is excused if a timed write shows that this node's disk is not much faster.
    const isStallExcused = storing !== undefined && disks.excuses(now, storing, out);
    timer.hear(now, message, isStallExcused);
    // The pre-vote ends only if the timer was restarted, which a stalled master's announcement may not do.
    if (timer.quietSince >= now) preVote.cancel();
  }

  private askForPreVotes(now: number, random: number, out: SecondaryEffect[]): void {
    const { preVote, timer, ballot, log, self } = this.parts;
    if (!preVote.isOpen) out.push(trace('info', 'election.pre-vote', { silentMs: Math.round(now - timer.quietSince) }));
    const round = preVote.ask(now, random);
    // The pre-vote names the durable end of the log, because only those records are sure to survive this
    // node's change to the master role.
    const end = endFields(log.durableEnd, log.outline.seqAt(log.durableIndex));
    out.push({ do: 'broadcast', message: { type: 'prevote', ...ballot.sender, node: self.node, round, end } });
  }

  /**
   * Grants or refuses another node's pre-vote. A node whose log differs would not vote, and does not answer.
   */
  private answerPreVote(
    now: number,
    { node, round, end }: MessageOf<'prevote'>,
    to: string | null,
    out: SecondaryEffect[],
  ): void {
    const { preVote, timer, ballot, integrity, reporter, log, self } = this.parts;
    if (to === null || node === self.node || !integrity.agrees) return;
    const isOwnLogAhead = !isAtLeastAsUpToDate(endOf(end), log.outline.last);
    const mayLead = reporter.voteAbilities.canLead === true && eligibilityOf(this.parts)?.isVoter === true;
    // A node that would be a better master than the asker refuses for a limited time.
    const granted = timer.isMasterLost(now) && preVote.grants(now, node, isOwnLogAhead && mayLead);
    out.push({ do: 'send', to, message: { type: 'prevoted', ...ballot.sender, ...self, round, granted } });
  }

  /** Handles a message from the control queue. */
  private control(now: number, { message, replyTo, fail }: Received, out: SecondaryEffect[]): void {
    const { ballot, integrity, session } = this.parts;
    // Such an epoch is corrupt. Adopting it could leave no higher epoch to campaign in.
    if (message.epoch > ballot.epoch + EPOCH_JUMP_MAX) return undefined;
    if (!ballot.accepts(message)) return this.refuseForeign(now, message, replyTo, out);
    if (message.type === 'claim' || message.type === 'announce') this.hear(now, message, replyTo, out);
    switch (message.type) {
      case 'claim':
        return this.voteRequested({ message, replyTo }, out);
      case 'announce':
        return this.announced(now, message, replyTo, out);
      case 'prevote':
        return this.answerPreVote(now, message, replyTo, out);
      case 'prevoted':
        return this.parts.preVote.recordAnswer(now, message);
      case 'entries':
        // While the logs differ, only the batch's checksum is used, to search for the first differing record.
        if (!integrity.agrees) return integrity.recordTheirs(now, message, out);
        return session.paused ? undefined : this.replication.entries(now, message, { tag: null, fail }, out);
      case 'diverged':
        return this.replication.diverged(now, message, out);
      case 'trimmed':
        return this.replication.trimmed(message, out);
      case 'fetch':
        return this.replication.fetched(message, replyTo, out);
      case 'renew':
        return this.renew(now, message, out);
      case 'readable':
        return this.reads.recordReply(message, out);
      case 'read':
      case 'ack':
      case 'heartbeat':
      case 'join':
      case 'leave':
      case 'vote':
      case 'copy':
      case 'copied':
      case 'abandon':
        return undefined;
    }
  }

  /**
   * Installs a snapshot if this log ends within the records that the snapshot replaces. Any other log must be
   * truncated first, or differs from the master's.
   */
  private installSnapshot(snapshot: OutlineView, out: SecondaryEffect[]): void {
    const { log, integrity, ballot } = this.parts;
    const isOfThisLog = snapshot.identity !== null && !isForeign(snapshot.identity, this.view.identity);
    if (!isOfThisLog || !integrity.agrees || !ballot.isDurable || !log.isWithin(snapshot)) return;
    this.isReplaced = true;
    out.push(trace('info', 'snapshot.installing', { log: `${log.outline}`, baseIndex: snapshot.lastIndex }));
    out.push({ do: 'installSnapshot' });
  }

  /**
   * Handles a message from another log, or from a branch that this log has left. The message changes neither
   * the log nor the hard state. A vote request or an announcement is answered with the log that this node
   * holds. The node then disconnects for a while (identity/foreign-watch.ts).
   */
  private refuseForeign(now: number, message: WireMessage, replyTo: string | null, out: SecondaryEffect[]): void {
    const { session, foreign, log: own } = this.parts;
    if (message.type !== 'claim' && message.type !== 'announce') return;
    if (message.type === 'claim') this.vote({ message, replyTo }, out);
    else this.join(now, out, replyTo);
    const { identity } = this.view;
    const { node, log } = message;
    // A candidate on an earlier branch of this log may fetch the rest, so this node stays connected.
    if (message.type === 'claim' && isPrefixOf(log, identity)) return;
    if (foreign.record(now, { node, log })) {
      const facts = { log: identity, lastSeq: own.outline.lastSeq, master: node, masterLog: log };
      out.push(trace('error', 'node.foreign-master', facts));
    }
    session.stop(out);
    out.push({ do: 'withdraw' });
  }

  /**
   * Handles a vote request (the wire message `claim`). The vote in a new epoch is sent once it is durable. A
   * node whose log differs from the master's does not vote, because it may lack records that it acknowledged.
   * It sends no refusal either, because a refusal would invite the candidate to fetch the differing log.
   */
  private voteRequested(request: VoteRequest, out: SecondaryEffect[]): void {
    const { ballot, foreign, integrity } = this.parts;
    foreign.clear();
    if (!integrity.agrees) return;
    if (ballot.isSupersededBy(request.message)) {
      this.leaveEpoch();
      ballot.adoptEpochAndVote(request, out);
    } else if (ballot.isDurable) this.vote(request, out);
  }

  private vote({ message, replyTo }: VoteRequest, out: SecondaryEffect[]): void {
    const { session, integrity, ballot, reporter } = this.parts;
    if (replyTo === null || !session.connected || !integrity.agrees) return;
    ballot.sendVote(message, replyTo, out, reporter.voteAbilities);
  }

  /**
   * Forgets the former epoch's master and buffered batches, because the node is adopting a higher epoch. The
   * log is unchecked from here on, so nothing more is appended or acked in the former epoch.
   */
  private leaveEpoch(): void {
    this.parts.placement.becomeUnchecked();
    this.parts.master.forget();
    this.reads.leaveEpoch();
  }

  /** Continues after a save of the hard state. If it made a new epoch durable, the node votes or joins. */
  private hardStateSaved(now: number, hardState: HardState, out: SecondaryEffect[]): void {
    const { ballot, log } = this.parts;
    log.recordCommitSaved(hardState.commit, out);
    if (log.trimPoint.recordSaved(hardState)) this.proceed(out);
    if (!ballot.recordSaved(hardState)) return;
    const { epoch, identity } = hardState;
    if (hardState.reign === this.tracedReign) out.push(trace('info', 'log.adopted', { log: identity }));
    else out.push(trace('info', 'leader.followed', { epoch, log: `${log.outline}`, identity }));
    this.tracedReign = hardState.reign;
    const request = ballot.takeWaiting();
    if (request !== null) this.vote(request, out);
    else this.join(now, out);
  }

  /** Handles an announcement, which is the master's heartbeat. */
  private announced(now: number, message: MessageOf<'announce'>, replyTo: string | null, out: SecondaryEffect[]): void {
    const { ballot, foreign, master, gap, placement, log } = this.parts;
    if (message.log === null) return undefined;
    if (ballot.isToFollow(message)) {
      this.leaveEpoch();
      return ballot.adoptEpochOfLeader(message, out);
    }
    // A stale master is told the current epoch.
    if (!ballot.follows(message)) return this.replication.fence(now, out, replyTo);
    if (!ballot.isDurable || ballot.learnIdentity(message, out)) return;
    // If the master's queue has changed, the node joins again, because the master detects a rolled-back store
    // only from a join.
    this.parts.reporter.joinIfMoved(now, out);
    // The announcement carries a read round, for which this node confirms that it still follows the master.
    if (message.round !== undefined) this.parts.reporter.confirm(message.round, this.view.ackedIndex, out);
    foreign.clear();
    // `isSilent` still describes the time before this announcement. If the master is back after a silence,
    // the next fetch need not wait for its backoff.
    if (master.isSilent(now)) gap.endBackoff(now);
    // The master now lets members with a full disk use their reserve, so the missing records may fit.
    if (message.useReserve && !master.needsReserve) gap.resume();
    master.record(now, message);
    log.drops.learnPurge(message.purge);
    this.checkRemoval(out);
    if (placement.matchesMaster) log.recordCommit(message.commit);
    if (log.trimPoint.learn(message.log, message.first, message.lastInput)) ballot.saveCommit(out);
    this.replication.compare(now, message, out);
    this.proceed(out);
  }

  /**
   * Continues the work that waits for an announcement, or for the announced trim point to be saved. The
   * effect `visible` tells the driver that readers may see a new head or commit index.
   */
  private proceed(out: SecondaryEffect[]): void {
    this.replication.becomeReady(out);
    this.replication.consume(out);
    out.push({ do: 'visible' });
  }

  /**
   * Reacts if the last announcement shows that an operator has removed this node, or has admitted it again.
   */
  private checkRemoval(out: SecondaryEffect[]): void {
    const { isRemoved, identity } = this.view;
    if (isRemoved === this.wasRemoved) return;
    this.wasRemoved = isRemoved;
    if (isRemoved) this.parts.session.stop(out);
    else this.parts.master.reachAgain();
    out.push(trace('warn', isRemoved ? 'node.removed' : 'node.admitted', { log: identity }));
  }

  /**
   * Gives the store a new id on the master's order. The store has acked more than it holds now, so it was
   * rolled back and must not count as the same voter. An order that rests on the join of an ended session is
   * not obeyed, because that join may be older than the acks. The master judges a new join instead.
   */
  private renew(now: number, { node, store, session, ...sender }: MessageOf<'renew'>, out: SecondaryEffect[]): void {
    const { self, ballot, log, reporter, master } = this.parts;
    if (node !== self.node || store !== self.store || !ballot.follows(sender)) return;
    if (session !== undefined && !reporter.isInSession(session)) {
      reporter.join(now, out, master.queue, session);
      // The master has dropped this node's position, which the next heartbeat restores.
      return reporter.hurry();
    }
    const { lastSeq } = log.outline;
    out.push(trace('error', 'store.rolled-back', { lastSeq }));
    out.push({ do: 'renewStore' });
  }
}
