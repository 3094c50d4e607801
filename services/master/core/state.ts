/**
 * Holds the state that a master keeps across its phases (standby, candidate and leader), and computes the
 * facts that depend on several parts of that state.
 */
import { isAtLeastAsUpToDate } from '#protocol/log/outline';
import { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import type { ErasureReport } from '#protocol/wire/messages';
import { majority, nodeCount } from '#protocol/write-concern';
import { BrokerLink } from './broker-link';
import { noCounts } from './counters';
import { ForceOrder } from './election/force-order';
import type { ForeignNode } from './election/foreign-nodes';
import { Listening } from './election/listening';
import { LockYieldTimer } from './election/lock-yield';
import { LogDeclaration } from './election/log-declaration';
import { HardStateTracker } from './hard-state-tracker';
import { Inboxes } from './leadership/inboxes';
import { PendingIds } from './leadership/pending-ids';
import { Membership } from './members/membership';
import { Readmission } from './members/readmission';
import { UnlistedNodes } from './members/unlisted-nodes';
import type { MasterCoreSettings, MasterStart } from './settings';
import { SizeLimit } from './size-limit';
import { Timestamps } from './timestamps';

export class MasterState {
  readonly self: Voter;
  readonly log: ReplicaLog;
  readonly hardState: HardStateTracker;
  readonly broker = new BrokerLink();
  readonly lockYield = new LockYieldTimer();
  /** Whether the broker has the log's exchange, which shows later masters that a log exists. */
  readonly declaration = new LogDeclaration();
  /** The other nodes' reports about their logs, and the time for which this master has listened to them. */
  readonly listening: Listening;
  /** An operator's order to force the log, which is kept until it has taken effect. */
  readonly force = new ForceOrder();
  readonly membership: Membership;
  readonly unlisted: UnlistedNodes;
  /**
   * The members' queues. They are kept here because a candidate learns them from the votes, before it leads.
   */
  readonly inboxes: Inboxes;
  /** Gives restarted in-memory members their votes back. */
  readonly readmission: Readmission;
  /** Finds the entries that are too large for the broker's messages. */
  readonly sizeLimit = new SizeLimit();
  readonly timestamps = new Timestamps();
  readonly counters = noCounts();
  /** The client-chosen ids of the entries that are not durable yet, by which a retry is recognised. */
  readonly pendingIds = new PendingIds();
  /**
   * Whether this node may campaign without the lock. The settings give the first value. Winning a pre-vote
   * sets the flag, and winning an election clears it.
   */
  isNominated: boolean;
  /** The highest epoch that has made this node step down. The next campaign uses a higher epoch. */
  highestEpochSeen = 0;
  /** No campaign starts before this time, because another master may be leading without the lock. */
  campaignAfter = 0;
  /**
   * The number of consecutive campaigns whose *catch-up*, the fetch of a more up-to-date log from another
   * node, ended without any progress. Each doubles the timeout of the next catch-up, up to a limit.
   */
  stalledCatchUps = 0;
  /** The store has refused the records of a catch-up, and this node has neither stored any nor led since. */
  hasFailedCatchUp = false;
  /**
   * Whether this node has asked for a new store id because its store has lost records. A sole voter concludes
   * that when another node reports a more up-to-date log (phases/candidate.ts).
   */
  isRenewing = false;
  isStopping = false;
  /**
   * Whether large HTTP requests are under way, which can block the event loop. A leader with pre-votes then
   * warns the members that it may be silent for longer than usual.
   */
  isBusy = false;
  /** Whether the store has enough free space to accept entries. */
  hasSpace = true;
  /** How far this node's store has applied the erase records. */
  erasure: ErasureReport = { finishedIndex: 0 };
  /** A write had been pending for too long when this node last checked as the leader. */
  isDiskStalled = false;
  /** The time at which a write last failed without breaking the store, as on a full disk. */
  storeFailedAt = Number.NEGATIVE_INFINITY;
  /**
   * The URL of this node's HTTP adapter, which is announced to other nodes, or '' until the adapter listens.
   */
  httpUrl = '';

  constructor(
    readonly settings: MasterCoreSettings,
    { outline, hardState, checksum, lastPart, baseIndex = 0 }: MasterStart,
  ) {
    const { node, store, unhealthyAfterMs } = settings;
    this.self = { node, store };
    this.isNominated = settings.isNominated === true;
    this.log = new ReplicaLog({
      outline,
      checksum,
      lastPart,
      commit: hardState.commit,
      trimmed: hardState.trimmed,
      baseIndex,
      isInMemory: settings.inMemory,
    });
    this.hardState = new HardStateTracker(this.log, settings.logId, hardState);
    this.listening = new Listening(unhealthyAfterMs);
    this.inboxes = new Inboxes(settings);
    this.membership = new Membership(settings, this.log.outline);
    this.unlisted = new UnlistedNodes(unhealthyAfterMs);
    this.readmission = new Readmission(settings, this.broker, this.membership);
  }

  /** Whether the nodes of this log elect a master by pre-vote, without waiting for the lock. */
  get hasPreVotes(): boolean {
    return this.settings.promotable === true && this.settings.quorumAppend;
  }

  /** The nodes that are known to have a full disk, this one included. */
  get fullNodes(): readonly string[] {
    return this.hasSpace ? this.membership.full : [this.self.node, ...this.membership.full];
  }

  /** Whether full disks keep new entries from being stored or committed. */
  get isOutOfSpace(): boolean {
    return !this.hasSpace || this.membership.lacksSpace;
  }

  /** Returns whether some node has reported a more up-to-date copy of this log. */
  isBehind(now: number): boolean {
    const best = this.listening.heard.best(now, this.hardState.identity);
    return best !== null && !isAtLeastAsUpToDate(this.log.outline.last, best.end);
  }

  /** Returns whether some members hold another log, while this node and its followers are not a majority. */
  isOutnumbered(now: number): boolean {
    const { table, members } = this.membership;
    if (this.listening.foreigners.isEmpty || this.foreignMembers(now).length === 0) return false;
    const followersAndSelf = table.followers.length + 1;
    return followersAndSelf < majority(nodeCount(members.length));
  }

  foreignMembers(now: number): readonly ForeignNode[] {
    const names = new Set([...this.membership.members, ...this.settings.secondaries]);
    return this.listening.foreigners.all(now).filter(({ id }) => names.has(id));
  }
}
