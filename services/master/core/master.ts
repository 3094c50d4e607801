/**
 * Runs a master as a pure state machine: `step(now, event) → effects`. The machine has no clock, randomness
 * or I/O of its own. The driver (services/master/driver.ts) feeds it events and performs its effects, which
 * events.ts defines.
 *
 * A master is in one of three phases: standby, candidate or leader. This file handles the part of each event
 * that is the same in all phases, and passes the rest to the current phase (phases/). raft.ts makes the
 * transitions between the phases, peers.ts handles wire messages, and view.ts reports the state.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import { isForeign } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import { trace } from '#protocol/trace';
import type { ErasureReport } from '#protocol/wire/messages';
import { Admission, type AdmissionStep } from './admission/admission';
import type { EventOf, MasterEffect, MasterEvent, Step } from './events';
import { takeForce } from './forced-recovery';
import { receive } from './peers';
import type { LeaderRequest } from './phases/phase';
import { Raft } from './raft';
import type { MasterCoreSettings, MasterStart } from './settings';
import { MasterState } from './state';
import { MasterView } from './view';

/**
 * The interval at which an advancing commit index is saved. The saved value may lag, because the node learns
 * the newer value again after a crash.
 */
const SAVE_COMMIT_MS = 1_000;

export class MasterMachine {
  /** A read-only view of this master's state. */
  readonly view: MasterView;
  protected readonly state: MasterState;
  private readonly admission: Admission;
  private readonly raft: Raft;
  /** Whether the master was read-only when `traceReadOnly` last logged it, or null before the first time. */
  private readOnly: boolean | null = null;
  private nextCommitSaveAt = 0;
  /**
   * The log is being replaced by a snapshot. The machine ignores all further events, because anything that it
   * stored or reported from now on would be lost.
   */
  private isInstallingSnapshot = false;

  constructor(settings: MasterCoreSettings, start: MasterStart) {
    this.state = new MasterState(settings, start);
    this.raft = new Raft(this.state);
    this.view = new MasterView(this.raft);
    this.admission = new Admission(this.view, start);
  }

  /** The URL at which the HTTP adapter listens, or '' until it does. */
  get httpUrl(): string {
    return this.state.httpUrl;
  }

  set httpUrl(url: string) {
    this.state.httpUrl = url;
  }

  /** Whether the store has enough free space to accept entries. */
  set hasSpace(hasSpace: boolean) {
    this.state.hasSpace = hasSpace;
  }

  /** How far the store has applied the erase records. */
  set erasure(erasure: ErasureReport) {
    this.state.erasure = erasure;
  }

  /**
   * Handles an event, and returns the effects that the driver must perform, in order. Throws if an invariant
   * is broken.
   * @param now the time of a monotonic clock, in milliseconds
   */
  step(now: number, event: MasterEvent): MasterEffect[] {
    const step: Step = { now, out: [] };
    if (this.isInstallingSnapshot) return step.out;
    // The process may have been paused since the last step, so a leader checks that it still hears a majority
    // before it handles the event. A wire message is handled before that check, because it can restore the
    // majority.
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
      // `admission` decides appends, and each `await` for the write concern of an existing entry. If it needs
      // stored records for that, it pauses the request until the driver reports `loaded`.
      case 'append':
      case 'await':
        return admission.ask(event, this.admissionStepOf(step));
      case 'loaded':
        return admission.loaded(event, this.admissionStepOf(step));
      case 'giveUp':
        return admission.giveUp(event) ? undefined : raft.step(event, step);
      case 'lastTimestamp':
        return state.timestamps.inherit(event.ts);
      case 'busy':
        // The master is *busy* while it handles large HTTP requests, which can block the event loop.
        state.isBusy = event.isBusy;
        return raft.step(event, step);
      case 'readIndex':
      case 'remove':
      case 'admit':
      case 'trim':
      case 'erase':
      case 'transfer':
        return this.request(event, step);
      case 'force':
        return takeForce(raft, event, step);

      case 'flush':
        // The log is flushed in any phase, because clients may wait for the collected records even after the
        // leader has stepped down.
        return state.log.flush(step.out);
      case 'written':
        return raft.step({ type: 'written', records: state.log.groupUnderWay(event.generation) }, step);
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

      // `up` means that this node has taken the lock, and `locked` that another process has it. `down` means
      // that the broker session, and with it the lock, has ended. The `reign` of an event is a fresh random
      // id, for the campaign that the event may start.
      case 'up':
        return this.lockTaken(event, step);
      case 'locked':
        return this.lockRefused(event, step);
      case 'down':
        state.broker.becomeDown();
        // `listening` measures how long this node has heard the others while it held the lock. `lockYield`
        // measures how long it has held the lock without progress. Neither time counts any longer.
        state.listening.end();
        state.lockYield.restart();
        // Another master may take the lock and accept appends, so a pending force may become outdated.
        raft.revokeForce(step);
        return raft.step(event, step);
      case 'controlUp':
        state.broker.setControl(true);
        return raft.canSend ? this.resume(event.reign, step) : undefined;
      case 'controlDown':
        return state.broker.setControl(false);
      case 'declared':
        // The broker has confirmed `declare`, so the entries exchange exists and the members' queues can be
        // bound to it.
        state.declaration.recordConfirmed();
        for (const node of state.membership.members) step.out.push({ do: 'ensureMember', node });
        return raft.step(event, step);
      case 'blocked':
        // A broker that blocks publishers silences the other nodes too. Their silence then does not show that
        // they are down, so the listening time starts again.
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
        admission.end(this.admissionStepOf(step));
        return raft.step(event, step);
    }
  }

  private admissionStepOf({ now, out }: Step): AdmissionStep {
    return { now, leadership: this.view.leadership, out };
  }

  /** Passes a request to the leader. If there is no leader that accepts it, it is refused like an append. */
  private request(event: LeaderRequest, step: Step): void {
    const { raft, view } = this;
    const { type, request } = event;
    if (raft.leader?.accepts(type)) return raft.step(event, step);
    const reply = view.requestRefusal(step.now);
    step.out.push({ do: 'reply', to: type === 'admit' || type === 'remove' ? 'memberChange' : type, request, reply });
  }

  /** Handles a group of records that has become durable, and hands the next group to the store. */
  private stored({ generation, checksum }: EventOf<'stored'>, step: Step): void {
    const { log, pendingIds, declaration } = this.state;
    const records = log.recordStored(generation, checksum);
    // The log ignores the result of an outdated write, which it recognizes by the `generation`.
    if (records.length === 0) return;
    pendingIds.recordStored(records);
    // A broker without the entries exchange counts as evidence that no log exists. A leader that has
    // bootstrapped the log, or has found such a broker, declares the exchange once its configuration is
    // durable. `take` returns true only once for that declaration.
    if (this.raft.leader?.leadership.isConfigurationDurable && declaration.take()) step.out.push({ do: 'declare' });
    log.flush(step.out);
    // `visible` tells the driver that the part of the log that readers see has changed.
    step.out.push({ do: 'visible' });
    this.raft.step({ type: 'stored', records }, step);
  }

  private storeFailed(event: EventOf<'storeFailed'>, step: Step): void {
    const { log, pendingIds, membership } = this.state;
    const { generation, fatal, what } = event;
    if (!log.isCurrent(generation)) return;
    step.out.push(trace('error', 'store.failed', { fatal, durableIndex: log.durableIndex, error: what }));
    // After a failure that is not fatal, such as a full disk, the records that are not durable are discarded
    // with their ids. A configuration may be among them, so the member table is updated too.
    if (!fatal) {
      this.state.storeFailedAt = step.now;
      log.dropUnstored();
      pendingIds.clear();
      membership.followConfiguration();
    }
    this.raft.step(event, step);
    if (fatal) step.out.push({ do: 'halt', why: what });
  }

  /**
   * Handles a hard state that has become durable. A trim takes effect only here, once the hard state holds
   * either the new trim point or a commit index that covers the trim record.
   */
  private hardStateSaved(event: EventOf<'hardStateSaved'>, step: Step): void {
    const { log } = this.state;
    const { firstSeq } = log;
    log.recordCommitSaved(event.hardState.commit, step.out);
    if (log.trimPoint.recordSaved(event.hardState)) step.out.push({ do: 'visible' });
    // This node gives up entries only if a master of this log's own branch has set the trim point. Otherwise
    // this log may hold different entries at those seqs, and would delete their only copy.
    if (log.trimPoint.isOf(log.outline.identity)) log.followTrimPoint(step.out);
    if (log.firstSeq > firstSeq) this.raft.step({ type: 'trimmed' }, step);
    this.raft.step(event, step);
  }

  /**
   * Replaces the log with a fetched snapshot, if the snapshot belongs to this log and extends it. A candidate
   * needs a snapshot if the node from which it catches up has trimmed the missing records.
   */
  private installSnapshot(snapshot: OutlineView, step: Step): void {
    const { log, hardState } = this.state;
    const isOfThisLog = snapshot.identity !== null && !isForeign(snapshot.identity, hardState.identity);
    if (this.raft.phase.name === 'leader' || !isOfThisLog || !log.isWithin(snapshot)) return;
    this.isInstallingSnapshot = true;
    const facts = { log: `${log.outline}`, baseIndex: snapshot.lastIndex };
    step.out.push(trace('info', 'snapshot.installing', facts), { do: 'installSnapshot' });
  }

  private lockTaken(event: EventOf<'up'>, step: Step): void {
    const { state, raft } = this;
    const { declaration, membership, hasPreVotes } = state;
    state.broker.becomeUp();
    state.listening.begin(step.now);
    // `freshBroker` means that the broker has no entries exchange for this log. A leader with a durable
    // configuration need not declare the exchange, because opening the new session has already done so.
    declaration.recordSession(event.freshBroker, raft.leader?.leadership.isConfigurationDurable === true);
    // Among promotable nodes, a master that has won a pre-vote may lead without the lock. So this node
    // listens for an election timeout before it campaigns. No such master can exist on a fresh broker, or if
    // the log has a sole voter.
    const mayHaveRival = hasPreVotes && raft.needsLock && !declaration.isBrokerFresh && membership.voters.length !== 1;
    state.campaignAfter = mayHaveRival ? step.now + electionTimeoutMs(state.settings) : 0;
    raft.step(event, step);
    this.resume(event.reign, step);
  }

  private lockRefused(event: EventOf<'locked'>, step: Step): void {
    this.state.broker.becomeLockedOut();
    this.state.listening.end();
    // A promotable leader or nominated candidate is backed by a majority, and continues without the lock. A
    // sole voter still needs the lock, because no other voter backs it.
    if (!this.raft.needsLock) return;
    this.raft.revokeForce(step);
    this.raft.step(event, step);
    step.out.push(trace('info', 'lock.refused', {}));
  }

  /** Tells the phase that this node can send again, and lets a standby begin its campaign. */
  private resume(reign: string, step: Step): void {
    this.raft.step({ type: 'connected' }, step);
    this.raft.step({ type: 'campaign', reign }, step);
  }

  private tick({ reign, random, syncs = 0 }: EventOf<'tick'>, step: Step): void {
    const { state, raft } = this;
    state.membership.table.tick(step.now, step.out, raft.canSend && !state.broker.blocked);
    state.timestamps.tick(step.now);
    if (step.now >= this.nextCommitSaveAt) {
      this.nextCommitSaveAt = step.now + SAVE_COMMIT_MS;
      state.hardState.saveCommit(step);
      this.dropTrimmed(step);
    }
    // `canSend` is true if this node holds the lock, or needs no lock and has its control connection.
    if (!raft.canSend) return raft.step({ type: 'tickPreVote', random }, step);
    raft.step({ type: 'tickElection' }, step);
    // A leader that has just stepped down may have released the lock.
    if (!raft.canSend) return;
    raft.step({ type: 'campaign', reign }, step);
    raft.step({ type: 'tickHeartbeat', syncs }, step);
    raft.tickLock(random, step);
  }

  /**
   * Deletes the trimmed records that no member still has to fetch. A master that is locked out need not wait
   * for the members, because no node fetches from it.
   */
  private dropTrimmed({ now, out }: Step): void {
    const { isLockedOut, leader } = this.raft;
    const mayDrop = (index: number): boolean => isLockedOut || leader?.trimming.isHeldByFollowers(now, index) === true;
    this.state.log.drop({ now, hasSpace: this.state.hasSpace, isHeld: mayDrop }, out);
  }

  /** Logs whenever a leader gains or loses the quorum that it needs to accept appends. */
  private traceReadOnly(step: Step): void {
    if (this.view.phaseName !== 'leader') return;
    const { required, alive, ok } = this.view.commitQuorum;
    const isReadOnly = !ok;
    if (this.readOnly === isReadOnly) return;
    this.readOnly = isReadOnly;
    const facts = { required, alive, voters: this.view.voters };
    step.out.push(trace(ok ? 'info' : 'warn', ok ? 'appends.accepted' : 'appends.refused', facts));
  }
}
