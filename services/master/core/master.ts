/**
 * Runs a master as a pure state machine: `step(now, event) → effects`. It has no time, randomness or I/O of
 * its own.
 *
 * This file does what an event means in every phase, and passes the rest to the standby, candidate or leader
 * in phases/. raft.ts makes the transitions between them, and view.ts reports the state.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import { isForeign } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import { trace } from '#protocol/trace';
import { Admission, type Moment } from './admission/admission';
import type { EventOf, MasterEffect, MasterEvent, Step } from './events';
import { takeForce } from './forced-recovery';
import { receive } from './peers';
import type { LeaderRequest } from './phases/phase';
import { Raft } from './raft';
import { refused } from './refusals';
import type { MasterCoreSettings, MasterStart } from './settings';
import { MasterState } from './state';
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
  private readonly raft: Raft;
  /** The value that was traced last; null: none yet. */
  private readOnly: boolean | null = null;
  private nextCommitSaveAt = 0;
  /** The log is being replaced by a snapshot: what is said or stored now would be lost. */
  private isReplaced = false;

  constructor(settings: MasterCoreSettings, start: MasterStart) {
    this.state = new MasterState(settings, start);
    this.raft = new Raft(this.state);
    this.view = new MasterView(this.raft);
    this.admission = new Admission(this.view, start);
  }

  /** The HTTP adapter listens at this URL; '' until it does. */
  get httpUrl(): string {
    return this.state.httpUrl;
  }

  set httpUrl(url: string) {
    this.state.httpUrl = url;
  }

  /** Whether the store takes entries. */
  set hasSpace(hasSpace: boolean) {
    this.state.hasSpace = hasSpace;
  }

  /**
   * Takes an event and returns the effects for the driver, in order. Throws when an invariant is
   * broken.
   * @param now milliseconds of a monotonic clock
   */
  step(now: number, event: MasterEvent): MasterEffect[] {
    const step: Step = { now, out: [] };
    if (this.isReplaced) return step.out;
    // The process may have been paused since the last step, and only a message can restore the quorum.
    if (event.type === 'wire') receive(this.raft, event, step);
    this.raft.leader?.stalls?.checkMajority(now, step.out);
    if (event.type !== 'wire') this.handle(event, step);
    this.raft.leader?.advance(step);
    this.traceReadOnly(step);
    return step.out;
  }

  toString(): string {
    return `${this.view}`;
  }

  private handle(event: Exclude<MasterEvent, { readonly type: 'wire' }>, step: Step): void {
    const { state, raft, admission } = this;
    switch (event.type) {
      case 'append':
      case 'await':
        return admission.ask(event, this.momentOf(step));
      case 'loaded':
        return admission.loaded(event, this.momentOf(step));
      case 'giveUp':
        return admission.giveUp(event) ? undefined : raft.step(event, step);
      case 'busy':
        state.isBusy = event.isBusy;
        return raft.step(event, step);
      case 'readIndex':
      case 'remove':
      case 'admit':
      case 'trim':
      case 'upgrade':
      case 'transfer':
        return this.request(event, step);
      case 'force':
        return takeForce(raft, event, step);

      case 'flush':
        // In any phase: clients wait for the collected records even after their leader has stepped down.
        return state.log.flush(step.out);
      case 'stored':
        return this.stored(event, step);
      case 'storeFailed':
        return this.storeFailed(event, step);
      case 'hardStateSaved':
        return this.hardStateSaved(event, step);
      case 'dropped':
        return state.log.recordDropped(event);
      case 'snapshotTaken':
        return this.installSnapshot(event.outline, step);

      case 'up':
        return this.lockTaken(event, step);
      case 'locked':
        return this.lockRefused(event, step);
      case 'down':
        state.broker.becomeDown();
        state.listening.end();
        state.lockYield.restart();
        raft.revokeForce(step);
        return raft.step(event, step);
      case 'controlUp':
        state.broker.setControl(true);
        return raft.canSend ? this.resume(event.reign, step) : undefined;
      case 'controlDown':
        return state.broker.setControl(false);
      case 'declared':
        state.declaration.recordConfirmed();
        for (const node of state.membership.members) step.out.push({ do: 'ensureMember', node });
        return raft.step(event, step);
      case 'blocked':
        state.listening.setSilenced(step.now, event.blocked);
        return state.broker.setBlocked(event.blocked);
      case 'messageLimit':
        state.sizeLimit.bytesMax = event.bytesMax;
        return undefined;
      case 'brokerTrouble':
        return state.broker.setTrouble(event.reason);
      case 'lockConfirmed':
      case 'confirmed':
      case 'nacked':
      case 'unconfirmed':
        return raft.step(event, step);

      case 'tick':
        return this.tick(event, step);
      case 'shutdown':
        state.isStopping = true;
        state.hardState.saveCommit(step);
        admission.end(this.momentOf(step));
        return raft.step(event, step);
    }
  }

  private momentOf({ now, out }: Step): Moment {
    return { now, leadership: this.view.leadership, out };
  }

  /** A request that no leader accepts is refused as an append would be. */
  private request(event: LeaderRequest, step: Step): void {
    const { raft, view } = this;
    const { type, request } = event;
    if (raft.leader?.accepts(type))
      return raft.step(type === 'upgrade' ? { ...event, refusal: view.refusal(step.now) } : event, step);
    const reply = view.refusal(step.now) ?? refused('recovering', 'Not ready yet.', view.situation(step.now));
    step.out.push({ do: 'reply', to: type === 'admit' || type === 'remove' ? 'memberChange' : type, request, reply });
  }

  private stored({ generation, checksum }: EventOf<'stored'>, step: Step): void {
    const { log, pendingIds, declaration } = this.state;
    const records = log.recordStored(generation, checksum);
    if (records.length === 0) return;
    pendingIds.recordStored(records);
    if (this.raft.leader?.leadership.isConfigurationDurable && declaration.take()) step.out.push({ do: 'declare' });
    log.flush(step.out);
    step.out.push({ do: 'visible' });
    this.raft.step({ type: 'stored', records }, step);
  }

  private storeFailed(event: EventOf<'storeFailed'>, step: Step): void {
    const { log, pendingIds, membership } = this.state;
    const { generation, fatal, what } = event;
    if (!log.isCurrent(generation)) return;
    step.out.push(trace('error', 'store.failed', { fatal, durableIndex: log.durableIndex, error: what }));
    if (!fatal) {
      this.state.storeFailedAt = step.now;
      log.dropUnstored();
      pendingIds.clear();
      membership.followConfiguration();
    }
    this.raft.step(event, step);
    if (fatal) step.out.push({ do: 'halt', why: what });
  }

  /** Trims take effect once the hard state covers them. */
  private hardStateSaved(event: EventOf<'hardStateSaved'>, step: Step): void {
    const { log } = this.state;
    const { firstSeq } = log;
    log.recordCommitSaved(event.hardState.commit, step.out);
    if (log.trimPoint.recordSaved(event.hardState)) step.out.push({ do: 'visible' });
    if (log.trimPoint.isOf(log.outline.identity)) log.followTrimPoint(step.out);
    if (log.firstSeq > firstSeq) this.raft.step({ type: 'trimmed' }, step);
    this.raft.step(event, step);
  }

  /** A candidate's log ends before the one that it has to catch up with. */
  private installSnapshot(snapshot: OutlineView, step: Step): void {
    const { log, hardState } = this.state;
    const isOfThisLog = snapshot.identity !== null && !isForeign(snapshot.identity, hardState.identity);
    if (this.raft.phase.name === 'leader' || !isOfThisLog || !log.isWithin(snapshot)) return;
    this.isReplaced = true;
    const facts = { log: `${log.outline}`, baseIndex: snapshot.lastIndex };
    step.out.push(trace('info', 'snapshot.installing', facts), { do: 'installSnapshot' });
  }

  private lockTaken(event: EventOf<'up'>, step: Step): void {
    const { state, raft } = this;
    const { declaration, membership, hasPreVotes } = state;
    state.broker.becomeUp();
    state.listening.begin(step.now);
    // If the leader's configuration is durable, the new session has declared the exchange.
    declaration.recordSession(event.freshBroker, raft.leader?.leadership.isConfigurationDurable === true);
    // Another master may lead without the lock, except on a fresh broker or beside no other voter.
    const mayHaveRival = hasPreVotes && raft.needsLock && !declaration.isBrokerFresh && membership.voters.length !== 1;
    state.campaignAfter = mayHaveRival ? step.now + electionTimeoutMs(state.settings) : 0;
    raft.step(event, step);
    this.resume(event.reign, step);
  }

  private lockRefused(event: EventOf<'locked'>, step: Step): void {
    this.state.broker.becomeLockedOut();
    this.state.listening.end();
    if (!this.raft.needsLock) return;
    this.raft.revokeForce(step);
    this.raft.step(event, step);
    step.out.push(trace('info', 'lock.refused', {}));
  }

  /** This node can send again. */
  private resume(reign: string, step: Step): void {
    this.raft.step({ type: 'connected' }, step);
    this.raft.step({ type: 'campaign', reign }, step);
  }

  private tick({ reign, random, syncs = 0 }: EventOf<'tick'>, step: Step): void {
    const { state, raft } = this;
    state.membership.table.tick(step.now, step.out, raft.canSend && !state.broker.blocked);
    if (step.now >= this.nextCommitSaveAt) {
      this.nextCommitSaveAt = step.now + SAVE_COMMIT_MS;
      state.hardState.saveCommit(step);
      this.dropTrimmed(step);
    }
    if (!raft.canSend) return raft.step({ type: 'tickPreVote', random }, step);
    raft.step({ type: 'tickElection' }, step);
    // A leader that has just stepped down may have released the lock.
    if (!raft.canSend) return;
    raft.step({ type: 'campaign', reign }, step);
    raft.step({ type: 'tickHeartbeat', syncs }, step);
    raft.tickLock(random, step);
  }

  /** Drops trimmed records that no member needs. Nobody fetches from a master that is locked out. */
  private dropTrimmed({ now, out }: Step): void {
    const { isLockedOut, leader } = this.raft;
    const isHeld = (index: number): boolean => isLockedOut || leader?.trimming.isHeldByFollowers(now, index) === true;
    this.state.log.drop({ now, hasSpace: this.state.hasSpace, isHeld }, out);
  }

  private traceReadOnly(step: Step): void {
    if (this.view.phaseName !== 'leader') return;
    const { required, alive, ok } = this.view.commitQuorum;
    if (this.readOnly === !ok) return;
    this.readOnly = !ok;
    const facts = { required, alive, voters: this.view.voters };
    step.out.push(trace(ok ? 'info' : 'warn', ok ? 'appends.accepted' : 'appends.refused', facts));
  }
}
