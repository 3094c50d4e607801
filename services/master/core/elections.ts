/**
 * What a master does to become the leader or to stop being one, in terms of several parts at once:
 * claims, votes, adopting a log, an operator's force, releasing the lock. The rules of one claim are
 * in election/candidacy.ts.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import { extendsLog, type Identity } from '#protocol/identity';
import type { Promised } from '#protocol/promised';
import { trace } from '#protocol/trace';
import { isSameEpoch, type MemberMessage, type MessageOf, type Sender } from '#protocol/wire/messages';
import { Candidacy } from './election/candidacy';
import { ifApproved } from './election/force';
import { LockYieldTimer } from './election/lock-yield';
import type { MasterEvent, Step } from './events';
import type { Leading } from './leading';
import type { MasterState } from './state';
import type { MasterView } from './view';

/**
 * The progress of a master whose members hold another log. It never changes, so the lock is soon
 * released to a master that may hold that log.
 */
export const OUTNUMBERED = -1;

/** Acts for the candidate. Every method adds its effects to `step.out`. */
export class Elections {
  private readonly lockYield = new LockYieldTimer();
  /** Highest epoch that any member has been heard to follow. */
  private highestSeen = 0;
  private isRenewing = false;
  /** Catch-ups in a row that have brought nothing in time. */
  private stalls = 0;
  /** No claim is made before this time. */
  private listensUntil = 0;

  constructor(
    private readonly state: MasterState,
    private readonly view: MasterView,
    private readonly leading: Leading,
  ) {}

  /** The lock is lost or released: the wait for it begins anew. */
  restartWait(): void {
    this.lockYield.restart();
  }

  /**
   * The lock is taken. Where a master may lead without it, that proves nothing: this node listens for
   * one before it claims. On a fresh broker, or beside no other voter, there is none.
   */
  recordLock(now: number): void {
    const { hasPreVotes, needsLock, declaration, settings } = this.state;
    const mayHaveRival = hasPreVotes && needsLock && !declaration.isBrokerFresh && this.view.voters.length !== 1;
    this.listensUntil = mayHaveRival ? now + electionTimeoutMs(settings) : 0;
  }

  /** Does this node still listen for a master that leads without the lock? */
  listensForRival(now: number): boolean {
    return now < this.listensUntil;
  }

  /**
   * Votes for itself in an epoch above every known one. The claim is sent once the vote is durable.
   * It names the end of a durable log: a master that is elected for records which a failed write
   * then removes could lack committed ones.
   */
  claim(reign: string, step: Step): void {
    if (this.state.isSuperseded || this.listensForRival(step.now)) return;
    // The records of a reign that has ended may still be collected.
    if (!this.state.log.isIdle) return this.state.log.flush(step.out);
    if (this.view.contradictedBy(step.now) !== null) return;
    this.state.contradictedBy = null;
    if (this.state.membership.isOutsider) return this.releaseLock(step);
    // A forced epoch is above the epochs in every log that was heard: those branches end here.
    const { self, log, settings, listening, promised } = this.state;
    const { isBranchForced: forced } = this.state.force;
    const written = forced ? listening.heard.all(step.now).map(({ end }) => end.epoch) : [];
    const epoch = Math.max(promised.epoch, this.highestSeen, log.outline.lastEpoch, ...written) + 1;
    const { identity } = this.view;
    const claim: Sender = { epoch, reign, log: identity };
    const { secondaries, quorumAppend: needsVotes, heartbeatIntervalMs, electionTimeoutMs } = settings;
    const options = { claim, self, secondaries, needsVotes, forced, heartbeatIntervalMs, electionTimeoutMs };
    const candidacy = new Candidacy(log, { ...options, isNominated: !this.state.needsLock, stalls: this.stalls });
    this.state.becomeCandidate(candidacy);
    this.promise({ epoch, reign, votedFor: `${self.node}/${self.store}`, identity }, step);
    step.out.push(trace('info', 'election.started', { epoch, log: `${log.outline}`, identity }));
    candidacy.start(step.now, step.out);
  }

  /** Saves the vote, and with it the other facts that are on disk beside the log. */
  private promise({ epoch, reign, votedFor, identity }: Omit<Promised, 'log' | 'commit'>, step: Step): void {
    const { durableCommitIndex: commit, trimPoint, outline } = this.state.log;
    const first = outline.firstSeqAt(commit);
    // Its own trims too: the repair of a damaged store may lose their records.
    if (outline.identity === identity) trimPoint.learn(identity, first, outline.lastInputBelow(first));
    this.state.promised = { epoch, reign, votedFor, log: identity, identity, commit, ...trimPoint.toSave };
    step.out.push({ do: 'savePromise', promised: this.state.promised });
  }

  /**
   * This node belongs to the log from now on: an elected master or a majority of voters has it. An
   * operator who ordered a force did not know of it.
   */
  adoptLog(log: Identity, step: Step): void {
    this.dropForce(step);
    step.out.push(trace('info', 'log.adopted', { log, formerly: this.view.identity }));
    this.promise({ ...this.state.promised, identity: log }, step);
  }

  saveCommit(step: Step): void {
    if (this.state.log.durableCommitIndex <= this.state.promised.commit) return;
    // The committed records are durable, and with them those that say which log this is.
    this.promise({ ...this.state.promised, identity: this.view.identity }, step);
  }

  /** This node's log has given up the entries below `first`: saves the trim point, if that moves it. */
  learnTrim({ first, lastInput }: Pick<MessageOf<'vote'>, 'first' | 'lastInput'>, step: Step): void {
    const { identity } = this.view;
    if (this.state.log.trimPoint.learn(identity, first, lastInput))
      this.promise({ ...this.state.promised, identity }, step);
  }

  promiseSaved(promised: Promised, step: Step): void {
    const { claiming } = this.state;
    if (claiming === null || !isSameEpoch(claiming.claim, promised)) return;
    claiming.recordPromised(step.now, step.out);
    this.applyVerdict(claiming, step);
  }

  /** @param isLockConfirmed the broker has just said that this process has the lock */
  applyVerdict(candidacy: Candidacy, step: Step, isLockConfirmed = false): void {
    const verdict = candidacy.verdict(step.now, this.view.birth(step.now));
    if (verdict === 'won' && candidacy.needsNobody && this.view.isRolledBack(step.now)) return this.renewStore(step);
    if (verdict === 'won' && !this.view.listensAlone(step.now)) {
      if (this.view.restsOnSilence && !isLockConfirmed) step.out.push({ do: 'confirmLock' });
      else this.leading.becomeReigning(candidacy.claim, step);
    }
    if (verdict !== 'pending') this.stalls = verdict === 'retry' && candidacy.progress === 0 ? this.stalls + 1 : 0;
    if (verdict === 'retry') this.state.becomeStandby();
    if (verdict !== 'contradicted') return;
    this.state.contradictedBy = candidacy.source;
    this.state.becomeStandby();
    this.dropForce(step);
  }

  private renewStore(step: Step): void {
    if (this.isRenewing) return;
    this.isRenewing = true;
    const ahead = this.state.listening.heard.best(step.now, this.view.identity)?.node;
    step.out.push(trace('error', 'store.rolled-back', { lastSeq: this.view.outline.lastSeq, ahead }));
    step.out.push({ do: 'renewStore' });
  }

  /** Adopts a log that this master lacks, once enough nodes report it (heard-logs.ts). */
  lookForLogs(step: Step): void {
    const { claiming, force, self } = this.state;
    const { heard } = this.state.listening;
    const { identity } = this.view;
    const { now } = step;
    if (claiming === null || claiming.isCatchingUp) return;
    const prepared = force.isPrepared(now) ? heard.toForce(now, identity) : null;
    const log = heard.adoptable(now, identity, self) ?? prepared;
    if (log === null || !extendsLog(log, identity)) return;
    this.adoptLog(log, step);
    this.state.becomeStandby();
  }

  /**
   * Takes a vote, also of a node that is no voter here: this node's configuration may be old or
   * missing, and a node whose log is ahead has the newest.
   */
  countVote(vote: MessageOf<'vote'>, replyTo: string | null, step: Step): void {
    if (this.isOutbidBy(vote)) this.becomeOutbid(vote.epoch, step);
    else this.recordVote(vote, replyTo, step);
  }

  /**
   * Does the message end this node's claim or reign? An epoch is valid only within its log: the
   * promise of a blank node, or of a node in a former branch, does not outbid a master with a log.
   */
  isOutbidBy(message: MemberMessage): boolean {
    const { epoch, identity } = this.view;
    const isBinding = identity === null || message.log === identity;
    return isBinding && !isSameEpoch(message, epoch) && message.epoch >= epoch.epoch;
  }

  private recordVote(vote: MessageOf<'vote'>, replyTo: string | null, step: Step): void {
    const { claiming } = this.state;
    if (claiming === null) return;
    if (vote.lastLog === this.view.identity) this.learnTrim(vote, step);
    claiming.recordVote(step.now, vote, replyTo, step.out);
    step.out.push(trace('debug', 'vote.received', { peer: vote.node, granted: vote.granted, epoch: vote.claimed }));
    this.applyVerdict(claiming, step);
  }

  /**
   * A member follows a higher epoch, or another reign of this epoch. A master that may have been
   * replaced without losing the lock does not claim again, unless an operator prepares a force.
   */
  becomeOutbid(epoch: number, step: Step): void {
    const { reigning, hasPreVotes, force } = this.state;
    if (reigning !== null && hasPreVotes && !force.keepsLock(step.now)) this.giveWay(epoch, step);
    else this.stepDown(epoch, step);
  }

  /** Steps down for good: this promotable node becomes a secondary. */
  giveWay(epoch: number, step: Step): void {
    this.dropForce(step);
    this.stepDown(epoch, step);
    this.state.isSuperseded = true;
  }

  /** Ends this node's claim or reign. The next tick claims an epoch above this one. */
  stepDown(epoch: number, step: Step): void {
    this.highestSeen = Math.max(this.highestSeen, epoch);
    if (this.state.reigning !== null) {
      step.out.push(trace('warn', 'leader.deposed', { epoch: this.state.reigning.id.epoch, seen: epoch }));
      this.state.log.flush(step.out);
      this.state.reigning.end('deposed', step.out);
      this.state.publisher.clear();
    }
    this.state.becomeStandby();
  }

  /**
   * Ends a reign that others have replaced. Only a candidate is told by them which log they hold, and
   * who has a vote in it, so it listens anew.
   */
  endOutdatedReign(step: Step): void {
    const epoch = this.view.epochAfterOwn(step.now);
    if (epoch === null) return;
    this.state.listening.begin(step.now);
    this.stepDown(epoch, step);
  }

  yieldLock(progress: number | null, random: number, step: Step): void {
    const isAlone = progress !== OUTNUMBERED && this.state.membership.isShortOfNodes;
    if (this.lockYield.hasEnded(step.now, { progress, isShortOfNodes: isAlone, random }))
      this.releaseLock(step, progress === OUTNUMBERED);
  }

  /**
   * The candidate cannot store the records that it lacks. If its disk is full, another claim would only
   * keep the node that has them from being elected.
   */
  abandonCandidacy(step: Step): void {
    this.state.becomeStandby();
    if (!this.state.hasRoom && !this.state.force.keepsLock(step.now)) this.releaseLock(step);
  }

  private releaseLock(step: Step, isOutnumbered = false): void {
    this.state.broker.giveUpLock();
    const facts = { epoch: this.view.epoch.epoch, waitingFor: this.view.waitingFor(step.now) };
    step.out.push({ do: 'yield', isOutnumbered }, trace('info', 'lock.released', facts));
  }

  /**
   * Takes an operator's force: a majority of the voters is lost for good, or there is no log to
   * wait for.
   */
  force({ request, begin, approved, at }: Extract<MasterEvent, { type: 'force' }>, step: Step): void {
    this.endOutdatedReign(step);
    const plan = ifApproved(this.view.forcePlan(step.now, begin), approved);
    step.out.push({ do: 'reply', to: 'force', request, reply: plan });
    if (plan.state === 'refused') return plan.problem === 'plan-changed' ? this.state.force.hold(step.now) : undefined;
    if (plan.state === 'listening' && approved !== undefined) return this.state.force.hold(step.now);
    this.state.force.prepare(step.now);
    this.lookForLogs(step);
    if (plan.state !== 'ready') return;
    const event = begin === 'new' ? 'force.new-log' : 'force.branch';
    step.out.push(trace('error', event, { epoch: this.state.promised.epoch, from: plan.from, lastSeq: plan.lastSeq }));
    if (begin === 'new') this.state.force.isNewLogForced = true;
    else this.beginForced(at, step);
    if (this.state.claiming !== null) this.applyVerdict(this.state.claiming, step);
  }

  /**
   * Revokes an operator's force when the lock is lost: another master may be elected meanwhile and
   * accept appends.
   */
  dropForce(step: Step): void {
    if (!this.state.force.revoke()) return;
    step.out.push(trace('warn', 'force.revoked', { epoch: this.state.promised.epoch }));
    if (this.state.claiming !== null) this.state.becomeStandby();
  }

  private beginForced(at: string, step: Step): void {
    this.state.force.isBranchForced = true;
    this.state.force.restoredAt = this.view.isRestored(step.now) ? at : null;
    this.state.claiming?.force();
    if (this.state.reigning === null) return;
    this.state.log.flush(step.out);
    this.state.reigning.end('deposed', step.out);
    this.state.publisher.clear();
    this.state.becomeStandby();
  }
}
