/**
 * Decides what each event means for the parts of a master: `step(now, event) → effects`. It has no
 * time, randomness or I/O of its own.
 *
 *     standby ──the lock is held──▶ claiming (candidacy.ts: Raft's candidate)
 *     claiming ──elected──▶ reigning (reign.ts: Raft's leader)
 *     claiming ──outbid, caught up──▶ claiming again, in a higher epoch
 *     claiming ──another process has the lock──▶ standby
 *     reigning ──a higher epoch is seen──▶ standby
 *
 * A nominated node claims without the lock, and a promotable master leads without it (`needsLock` in
 * state.ts). Any other reign also outlives the lock: only a higher epoch ends it. While another
 * process has the lock, that reign accepts no appends but keeps its waiting clients. The other
 * process may be this node's own half-open connection, and safety comes from epochs, not from the
 * lock.
 *
 * The parts do not know each other. They are in state.ts; view.ts reads them. This file takes the
 * events; elections.ts, leading.ts, trimming.ts and rivals.ts act on the parts.
 */
import { extendsLog, isForeign } from '#protocol/identity';
import { EPOCH_JUMP_MAX } from '#protocol/limits';
import type { OutlineView } from '#protocol/log/outline';
import { trace } from '#protocol/trace';
import { isSameEpoch, type MemberMessage, type MessageOf } from '#protocol/wire/messages';
import { Admission, type Moment } from './admission/admission';
import { Elections, OUTNUMBERED } from './elections';
import type { MasterEffect, MasterEvent, Received, Step } from './events';
import { Leading } from './leading';
import { upgradeLog } from './log-format';
import { refused } from './refusals';
import { Rivals } from './rivals';
import type { MasterCoreSettings, MasterStart } from './settings';
import { MasterState } from './state';
import { Trimming } from './trimming';
import { MasterView } from './view';

/**
 * Interval at which a moving commit index is saved. After a crash the node learns the newer value
 * again.
 */
const SAVE_COMMIT_MS = 1_000;

/** The core of a master: a pure state machine. Its driver performs the effects. */
export class MasterMachine {
  /** The readable state of this master. */
  readonly view: MasterView;
  protected readonly state: MasterState;
  private readonly admission: Admission;
  private readonly leading: Leading;
  private readonly elections: Elections;
  private readonly rivals: Rivals;
  private readonly trimming: Trimming;
  /** The value that was traced last; null: none yet. */
  private readOnly: boolean | null = null;
  private nextCommitSaveAt = 0;
  /** The log is being replaced by a snapshot: what is said or stored now would be lost. */
  private isReplaced = false;

  constructor(settings: MasterCoreSettings, start: MasterStart) {
    this.state = new MasterState(settings, start);
    this.view = new MasterView(this.state);
    this.admission = new Admission(this.view, start);
    this.leading = new Leading(this.state, this.view);
    this.elections = new Elections(this.state, this.view, this.leading);
    this.rivals = new Rivals(this.state, this.view, this.elections);
    this.trimming = new Trimming(this.state, this.view, this.elections);
  }

  /** The HTTP edge listens at this URL; '' until it does. */
  get httpUrl(): string {
    return this.state.httpUrl;
  }

  set httpUrl(url: string) {
    this.state.httpUrl = url;
  }

  /** Whether the store takes entries. */
  set hasRoom(hasRoom: boolean) {
    this.state.hasRoom = hasRoom;
  }

  /**
   * Takes an event and returns the effects for the driver, in order. Throws when an invariant is
   * broken.
   * @param now milliseconds of a monotonic clock
   */
  step(now: number, event: MasterEvent): MasterEffect[] {
    const step: Step = { now, out: [] };
    if (this.isReplaced) return step.out;
    if (event.type !== 'wire' && this.state.reigning !== null) this.state.stalls?.checkMajority(now, step.out);
    this.handle(event, step);
    const { reigning, declaration, publisher, stalls } = this.state;
    if (event.type === 'wire' && reigning !== null) stalls?.checkMajority(now, step.out);
    if (reigning !== null && declaration.isDone) publisher.publish(now, reigning, step.out);
    if (reigning !== null) this.leading.answerReads(reigning, step);
    if (reigning !== null) this.trimming.proceed(reigning, step);
    if (reigning === null || this.state.isStopping) this.leading.endHandover(step);
    else this.leading.checkHandover(reigning, step);
    this.traceReadOnly(step);
    return step.out;
  }

  toString(): string {
    return `${this.view}`;
  }

  private handle(event: MasterEvent, step: Step): void {
    switch (event.type) {
      case 'append':
      case 'await':
        return this.admission.ask(event, this.momentOf(step));
      case 'readIndex':
        return this.leading.beginRead(event.request, step);
      case 'loaded':
        return this.admission.loaded(event, this.momentOf(step));
      case 'flush':
        // In any phase: clients wait for the collected records even after their reign.
        return this.state.log.flush(step.out);
      case 'giveUp':
        if (this.admission.giveUp(event)) return undefined;
        if (event.why === 'gone') return this.state.reigning?.clients.forget(event.request);
        return this.state.reigning?.clients.timeOut(event.request, step.out);
      case 'stored':
        return this.stored(event, step);
      case 'storeFailed':
        return this.storeFailed(event, step);
      case 'promiseSaved':
        this.trimming.recordSaved(event.promised, step);
        return this.elections.promiseSaved(event.promised, step);
      case 'dropped':
        return this.state.log.recordDropped(event);
      case 'snapshotTaken':
        return this.installSnapshot(event.outline, step);
      case 'up':
        return this.up(event, step);
      case 'controlUp':
        this.state.broker.setControl(true);
        return this.state.canSend ? this.resume(event.reign, step) : undefined;
      case 'controlDown':
        return this.state.broker.setControl(false);
      case 'declared':
        return this.becomeDeclared(step);
      case 'down':
        this.state.broker.becomeDown();
        this.state.publisher.becomeDown();
        this.state.listening.end();
        this.elections.dropForce(step);
        return this.elections.restartWait();
      case 'locked':
        return this.locked(step);
      case 'lockConfirmed':
        if (event.round !== undefined) return this.leading.readmit(event.round, step);
        if (this.state.claiming === null || !this.state.broker.hasLock) return undefined;
        return this.elections.applyVerdict(this.state.claiming, step, true);
      case 'blocked':
        this.state.listening.setSilenced(step.now, event.blocked);
        return this.state.broker.setBlocked(event.blocked);
      case 'messageLimit':
        this.state.sizeLimit.bytesMax = event.bytesMax;
        return undefined;
      case 'brokerTrouble':
        return this.state.broker.setTrouble(event.reason);
      case 'confirmed':
      // The member whose queue has refused it fetches the records. To repeat the batch would delay the others.
      case 'nacked':
        return this.state.publisher.recordConfirm(event.publish);
      case 'unconfirmed':
        return this.state.publisher.recordFailure(step.now, event, step.out);
      case 'wire':
        return this.receive(event, step);
      case 'busy':
        return this.leading.setBusy(event.isBusy, step);
      case 'tick':
        return this.tick(event, step);
      case 'remove':
      case 'admit':
        return this.leading.changeMember(event, step);
      case 'force':
        return this.elections.force(event, step);
      case 'trim':
        return this.trimming.trim(event, step);
      case 'upgrade':
        return upgradeLog(event, this.state, this.view, step);
      case 'transfer':
        return this.leading.transfer(event, step);
      case 'shutdown':
        this.state.isStopping = true;
        this.state.publisher.hurry();
        this.elections.saveCommit(step);
        this.admission.end(this.momentOf(step));
        return this.state.reigning?.end(event.why ?? 'shutting-down', step.out);
    }
  }

  /** A candidate ends before the log that it has to catch up with. */
  private installSnapshot(snapshot: OutlineView, step: Step): void {
    const { log, reigning } = this.state;
    const isOfThisLog = snapshot.identity !== null && !isForeign(snapshot.identity, this.view.identity);
    if (reigning !== null || !isOfThisLog || !log.isWithin(snapshot)) return;
    this.isReplaced = true;
    const facts = { log: `${log.outline}`, baseIndex: snapshot.lastIndex };
    step.out.push(trace('info', 'snapshot.installing', facts), { do: 'installSnapshot' });
  }

  private momentOf({ now, out }: Step): Moment {
    return { now, reign: this.state.reigning, out };
  }

  private stored({ generation, checksum }: Extract<MasterEvent, { type: 'stored' }>, step: Step): void {
    const records = this.state.log.recordStored(generation, checksum);
    if (records.length === 0) return;
    this.state.pendingIds.recordStored(records);
    if (this.state.reigning?.isFounded === true && this.state.declaration.take()) step.out.push({ do: 'declare' });
    this.state.log.flush(step.out);
    step.out.push({ do: 'visible' });
    this.state.claiming?.recordStored(step.now, step.out);
    if (this.state.reigning !== null) this.leading.recordStored(records, this.state.reigning, step);
  }

  private storeFailed(event: Extract<MasterEvent, { type: 'storeFailed' }>, step: Step): void {
    if (!this.state.log.isCurrent(event.generation)) return;
    const { durableIndex } = this.state.log;
    step.out.push(trace('error', 'store.failed', { fatal: event.fatal, durableIndex, error: event.what }));
    if (event.fatal) {
      this.state.reigning?.end('shutting-down', step.out);
      step.out.push({ do: 'halt', why: event.what });
      return;
    }
    this.state.storeFailedAt = step.now;
    this.state.log.dropUnstored();
    this.state.pendingIds.clear();
    this.state.membership.followConfiguration();
    if (this.state.claiming !== null) this.elections.abandonCandidacy(step);
    this.state.reigning?.clients.recount();
    const why = `could not be stored: ${event.what}.`;
    this.state.reigning?.trims.refuse('storage', `The trim ${why}`, step.out, ({ index }) => index > durableIndex);
    if (this.view.outline.formatIndex === null)
      this.state.reigning?.upgrades.refuse('storage', `The upgrade ${why}`, step.out);
    for (const { request } of this.state.reigning?.clients.dropAfter(durableIndex) ?? []) {
      const answer = refused('storage', `The entry could not be stored: ${event.what}.`, this.view.situation(step.now));
      step.out.push({ do: 'answer', request, answer });
    }
  }

  private up(event: Extract<MasterEvent, { type: 'up' }>, step: Step): void {
    this.state.broker.becomeUp();
    this.state.listening.begin(step.now);
    // If the reign's configuration is durable, the new session has declared the exchange.
    this.state.declaration.recordSession(event.freshBroker, this.state.reigning?.isFounded === true);
    this.elections.recordLock(step.now);
    // A readmission needs an election or a read round under this lock (members/readmission.ts).
    const { claiming, reigning, settings } = this.state;
    if (settings.promotable !== true) {
      if (claiming !== null && (settings.inMemory || claiming.hasVoteFromMemory)) this.state.becomeStandby();
      if (settings.inMemory) reigning?.reads.beginLock();
    }
    this.resume(event.reign, step);
  }

  /** This node can send again. */
  private resume(reign: string, step: Step): void {
    const { claiming, reigning } = this.state;
    if (reigning !== null) this.leading.announceToAll(reigning, step);
    else if (claiming !== null) claiming.sendClaim(step.now, step.out);
    else this.elections.claim(reign, step);
  }

  /** The broker knows of the log, so the nodes may learn of it now (log-declaration.ts). */
  private becomeDeclared(step: Step): void {
    this.state.declaration.recordConfirmed();
    for (const node of this.view.members) step.out.push({ do: 'ensureMember', node });
    if (this.state.reigning !== null) this.leading.announceToAll(this.state.reigning, step);
  }

  private locked(step: Step): void {
    this.state.broker.becomeLockedOut();
    this.state.listening.end();
    if (!this.state.needsLock) return;
    // The log that was ahead may follow the master that has the lock now.
    this.state.contradictedBy = null;
    this.elections.dropForce(step);
    if (this.state.claiming !== null) this.state.becomeStandby();
    step.out.push(trace('info', 'lock.refused', {}));
  }

  private receive(received: Received, step: Step): void {
    const { message, replyTo } = received;
    switch (message.type) {
      case 'announce':
      case 'claim':
      case 'prevote':
        return this.rivals.receive(message, replyTo, step);
      case 'entries':
      case 'diverged':
      case 'trimmed':
        return this.state.canSend ? this.receiveLog(message, step) : undefined;
      case 'prevoted':
      case 'renew':
      case 'copy':
      case 'copied':
      case 'abandon':
        return undefined;
      case 'ack':
      case 'fetch':
      case 'heartbeat':
      case 'join':
      case 'leave':
      case 'vote':
        return this.state.canSend ? this.receiveFrom(message, received, step) : undefined;
    }
  }

  private receiveLog(message: MessageOf<'entries' | 'diverged' | 'trimmed'>, step: Step): void {
    const { claiming } = this.state;
    if (claiming === null) return;
    claiming.receive(step.now, message, step.out);
    // The fetched configuration may name other members than the settings do.
    this.state.membership.followConfiguration();
    this.elections.applyVerdict(claiming, step);
  }

  private receiveFrom(message: MemberMessage, received: Received, step: Step): void {
    if (message.epoch > this.view.epoch.epoch + EPOCH_JUMP_MAX) return;
    const { reigning, listening, membership } = this.state;
    const { identity } = this.view;
    const { log, node } = message;
    this.state.readmission.recordHeard(message, reigning !== null);
    if (isForeign(log, identity)) return this.recordForeign(message, step);
    listening.heard.record(step.now, message);
    if (reigning !== null && extendsLog(log, identity)) return this.recordForeign(message, step);
    listening.foreigners.forget(node);
    if (identity === null && log !== null) listening.hasHeardOfALog = true;
    this.elections.lookForLogs(step);
    if (membership.removed.includes(node)) return;
    if (membership.members.includes(node)) this.receiveFromMember(message, received, step);
    else this.receiveFromOther(message, received.replyTo, step);
  }

  private receiveFromMember(message: MemberMessage, { replyTo, mayBeOvertaken = false }: Received, step: Step): void {
    const { reigning } = this.state;
    this.state.membership.table.recordHeard(step.now, message, step.out);
    const isAnswer = message.type !== 'heartbeat' && message.type !== 'join';
    if (replyTo !== null) this.state.announcer.inboxes.record(message.node, replyTo, isAnswer);
    if (message.type === 'join') this.recordJoin(message, mayBeOvertaken, step);
    if ((message.type === 'join' || message.type === 'heartbeat') && replyTo !== null)
      this.leading.renew(message, replyTo, step);
    if (message.type === 'vote') this.elections.countVote(message, replyTo, step);
    else if (this.elections.isOutbidBy(message)) this.elections.becomeOutbid(message.epoch, step);
    else if (!isSameEpoch(message, this.view.epoch)) this.tellEpoch(replyTo, step);
    else if (reigning !== null) this.leading.receiveFromFollower(message, replyTo, reigning, step);
  }

  private receiveFromOther(message: MemberMessage, replyTo: string | null, step: Step): void {
    const { type, node } = message;
    // A node that already follows this reign and finds a queue does not join: it sends heartbeats.
    const isWilling = type === 'join' || type === 'heartbeat';
    const { claiming, reigning, membership } = this.state;
    // An outdated member would raise the quorum without ever counting towards it.
    const isAble = isWilling && (message.knowsStreams === true || this.view.outline.formatIndex === null);
    if (isAble && reigning !== null && membership.admit(node)) {
      step.out.push(trace('info', 'member.requested', { peer: node }));
      this.leading.changeConfiguration(reigning, step);
    }
    if (type === 'vote' && claiming !== null) this.elections.countVote(message, replyTo, step);
  }

  /** Records a node with another log (foreign-nodes.ts). */
  private recordForeign(message: MemberMessage, step: Step): void {
    const { node, log } = message;
    if (this.state.listening.foreigners.record(step.now, message))
      step.out.push(trace('error', 'node.foreign', { peer: node, log: this.view.identity, theirs: log }));
    if (this.view.members.includes(node)) this.state.membership.table.recordForeign(step.now, message, step.out);
  }

  /** A join that an ack has overtaken names less than was acknowledged, although nothing is lost. */
  private recordJoin(message: MessageOf<'join'>, mayBeOvertaken: boolean, step: Step): void {
    const { table } = this.state.membership;
    const { node, store } = message;
    if (this.state.reigning !== null && !mayBeOvertaken && table.isRolledBack(message)) {
      table.recordRolledBack(message);
      const facts = { peer: node, store, lastIndex: message.lastIndex };
      step.out.push(trace('error', 'member.rolled-back', facts));
    }
    table.recordJoin(message, step.out);
    // A broker that knows of no log has no exchange to bind a queue to.
    if (this.state.broker.hasLock && !this.state.declaration.isBrokerFresh)
      step.out.push({ do: 'ensureMember', node: message.node });
  }

  /** Sends the announcement or the claim to a node that does not follow this epoch yet. */
  private tellEpoch(replyTo: string | null, step: Step): void {
    if (replyTo === null) return;
    this.state.claiming?.sendClaimTo(replyTo, step.out);
    if (this.state.reigning !== null) this.leading.announceTo(replyTo, this.state.reigning, step);
  }

  private tick({ reign, random, syncs = 0 }: Extract<MasterEvent, { type: 'tick' }>, step: Step): void {
    this.state.syncs = syncs;
    this.state.membership.table.tick(step.now, step.out);
    if (step.now >= this.nextCommitSaveAt) {
      this.nextCommitSaveAt = step.now + SAVE_COMMIT_MS;
      this.elections.saveCommit(step);
      this.trimming.drop(step);
    }
    if (!this.state.canSend) return;
    this.elections.endOutdatedReign(step);
    if (this.state.claiming !== null) {
      this.state.claiming.tick(step.now, step.out);
      this.elections.applyVerdict(this.state.claiming, step);
    }
    if (this.state.phase.name === 'standby') this.elections.claim(reign, step);
    const { claiming, reigning } = this.state;
    if (this.view.anotherLog(step.now) !== null) {
      if (reigning !== null) this.leading.tickReign(reigning, step);
      this.elections.yieldLock(OUTNUMBERED, random, step);
    } else if (reigning === null) {
      const isListening = this.view.listensBeforeBirth(step.now) || this.elections.listensForRival(step.now);
      if (isListening || claiming?.waitsForDisks === true) this.elections.restartWait();
      // A force that is prepared or given keeps the lock, because its operator waits for it.
      const { force } = this.state;
      this.elections.yieldLock(force.keepsLock(step.now) ? null : (claiming?.progress ?? 0), random, step);
    } else {
      this.leading.tickReign(reigning, step);
      const isCommitted = reigning.open && reigning.commitIndex >= this.state.log.durableIndex;
      // With enough voters up, missing acks are only late. A readmission needs the lock without a break.
      const keepsLock = isCommitted || this.view.hasVoters || this.view.canReadmit;
      this.elections.yieldLock(keepsLock ? null : reigning.commitIndex, random, step);
    }
  }

  private traceReadOnly(step: Step): void {
    if (this.view.phaseName !== 'reigning') return;
    const { required, alive, ok } = this.view.commitQuorum;
    if (this.readOnly === !ok) return;
    this.readOnly = !ok;
    const facts = { required, alive, voters: this.view.voters };
    step.out.push(trace(ok ? 'info' : 'warn', ok ? 'appends.accepted' : 'appends.refused', facts));
  }
}
