/**
 * Holds a master's parts and the few facts that several parts need. master.ts, elections.ts
 * and leading.ts change it; view.ts reads it.
 *
 * The log, the link to the broker, the members and the heard logs outlive a reign. A candidacy or a
 * reign belongs to a phase.
 */
import { ReplicaLog } from '#protocol/log/replica-log';
import type { Promised } from '#protocol/promised';
import type { Voter } from '#protocol/record';
import { BrokerLink } from './broker-link';
import { noCounts } from './counters';
import type { Candidacy } from './election/candidacy';
import { ForceOrder } from './election/force-order';
import { Listening } from './election/listening';
import { LogDeclaration } from './election/log-declaration';
import { Announcer } from './leadership/announcer';
import { Handover } from './leadership/handover';
import { PendingIds } from './leadership/pending-ids';
import { Publisher } from './leadership/publisher';
import type { Reign } from './leadership/reign';
import { StallWatch } from './leadership/stall-watch';
import { Membership } from './members/membership';
import { Readmission } from './members/readmission';
import type { MasterCoreSettings, MasterStart } from './settings';
import { SizeLimit } from './size-limit';

/** Raft's role of this node: follower without a candidacy, candidate, or leader. */
type Phase =
  | { readonly name: 'standby' }
  | { readonly name: 'claiming'; readonly candidacy: Candidacy }
  | { readonly name: 'reigning'; readonly reign: Reign };

/** The state of one master. */
export class MasterState {
  readonly self: Voter;
  readonly log: ReplicaLog;
  readonly broker = new BrokerLink();
  readonly declaration = new LogDeclaration();
  readonly listening: Listening;
  readonly force = new ForceOrder();
  readonly handover = new Handover();
  readonly membership: Membership;
  readonly readmission: Readmission;
  readonly announcer: Announcer;
  /** Null: this node's log has no failover without the lock. */
  readonly stalls: StallWatch | null;
  readonly sizeLimit = new SizeLimit();
  readonly counters = noCounts();
  readonly publisher: Publisher;
  readonly pendingIds = new PendingIds();
  /** This node's vote and the other facts that are on disk beside its log. */
  promised: Promised;
  /** The last claim found that the log of this node is ahead and lacks entries that are committed here; null: none. */
  contradictedBy: Voter | null = null;
  isStopping = false;
  /** Whether the store takes entries. */
  hasRoom = true;
  /** When the store last refused a write. */
  storeFailedAt = Number.NEGATIVE_INFINITY;
  /** Syncs that the store had completed at the last tick. */
  syncs = 0;
  /** Another node leads, or has a better claim: this one is to become a secondary (rivals.ts). */
  isSuperseded = false;
  /** URL of this node's HTTP edge, as other nodes are told; '' until it listens. */
  httpUrl = '';
  private current: Phase = { name: 'standby' };

  constructor(
    readonly settings: MasterCoreSettings,
    { outline, promised, checksum, lastPart, baseIndex = 0 }: MasterStart,
  ) {
    const { node, store, unhealthyAfterMs } = settings;
    this.self = { node, store };
    this.log = new ReplicaLog({
      outline,
      checksum,
      lastPart,
      commit: promised.commit,
      trimmed: promised.trimmed,
      baseIndex,
      isInMemory: settings.inMemory,
    });
    this.promised = promised;
    this.publisher = new Publisher(this.broker, this.sizeLimit, this.counters, settings);
    this.listening = new Listening(unhealthyAfterMs);
    this.membership = new Membership(settings, this.log.outline);
    this.readmission = new Readmission(settings, this.broker, this.membership);
    const { self, log, membership: members } = this;
    this.stalls = this.hasPreVotes ? new StallWatch({ log, members }, settings) : null;
    this.announcer = new Announcer({ self, log, members, stalls: this.stalls, edge: this }, settings);
  }

  /** Do the nodes of this log elect a master by pre-vote, without waiting for the lock? */
  get hasPreVotes(): boolean {
    return this.settings.promotable === true && this.settings.quorumAppend;
  }

  /**
   * Must this node hold the lock to claim or to lead? Not where a majority stands behind it. A sole
   * voter has none but itself.
   */
  get needsLock(): boolean {
    if (!this.hasPreVotes || (this.reigning === null && this.settings.isNominated !== true)) return true;
    return (this.log.outline.newestConfiguration().members?.voters.length ?? 0) < 2;
  }

  /** May this node claim, announce and take its members' messages now? */
  get canSend(): boolean {
    return this.broker.hasLock || (this.broker.hasControl && !this.needsLock);
  }

  /** Another process has the lock, and this node needs it. */
  get isLockedOut(): boolean {
    return this.broker.lockedOut && this.needsLock;
  }

  get phase(): Phase {
    return this.current;
  }

  get claiming(): Candidacy | null {
    return this.phase.name === 'claiming' ? this.phase.candidacy : null;
  }

  get reigning(): Reign | null {
    return this.phase.name === 'reigning' ? this.phase.reign : null;
  }

  /** Drops the candidacy or the reign. The caller has answered the reign's clients. */
  becomeStandby(): void {
    this.current = { name: 'standby' };
  }

  becomeCandidate(candidacy: Candidacy): void {
    this.current = { name: 'claiming', candidacy };
    this.counters.electionsStarted += 1;
    this.readmission.recordClaim(candidacy.claim.epoch);
  }

  becomeLeader(reign: Reign): void {
    this.current = { name: 'reigning', reign };
    this.counters.electionsWon += 1;
  }
}
