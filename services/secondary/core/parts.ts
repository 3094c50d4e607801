/**
 * Creates the parts of a secondary's machine. Each part holds its own state and changes no other part, except
 * that `Placement` appends to the log and counts duplicates. The machine (secondary.ts, replication.ts)
 * connects the parts.
 */
import { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import { type Counters, noCounts } from './counters';
import { Deliveries } from './entries/deliveries';
import { GapRepair } from './entries/gap-repair';
import { Placement } from './entries/placement';
import { ReorderBuffer } from './entries/reorder-buffer';
import { ForeignWatch } from './identity/foreign-watch';
import { Integrity } from './identity/integrity';
import { Reporter } from './reporter';
import { Session } from './session';
import type { SecondarySettings, SecondaryStart } from './settings';
import { Ballot } from './voting/ballot';
import { DiskComparison } from './voting/disk-comparison';
import { ElectionTimer } from './voting/election-timer';
import { MasterWatch } from './voting/master-watch';
import { PreVote } from './voting/pre-vote';

/** Each part is created once, and lives as long as the machine. */
export interface SecondaryParts {
  /** This node and its store. */
  readonly self: Voter;
  readonly counters: Counters;
  /** This node's copy of the log. */
  readonly log: ReplicaLog;
  /** Decides whether a batch is appended, buffered or dropped as a duplicate. */
  readonly placement: Placement;
  /** Decides when each delivery is acknowledged to the broker, or requeued. */
  readonly deliveries: Deliveries;
  /** Decides when to fetch missing records. */
  readonly gap: GapRepair;
  /** Holds the current epoch and this node's vote in it. */
  readonly ballot: Ballot;
  /** Holds what the master announced last. */
  readonly master: MasterWatch;
  /** Measures for how long no master has been heard. */
  readonly timer: ElectionTimer;
  /** Finds out whether the master's disk is much slower than this node's. */
  readonly disks: DiskComparison;
  /** Counts the answers to this node's pre-vote, and grants or refuses the pre-votes of other nodes. */
  readonly preVote: PreVote;
  /** Tracks whether this log has turned out to differ from the master's, and where. */
  readonly integrity: Integrity;
  /** Remembers a master of another log that this node has met. */
  readonly foreign: ForeignWatch;
  /** Builds the messages to the master. */
  readonly reporter: Reporter;
  /** Tracks the connection to the broker. */
  readonly session: Session;
}

/** Creates the parts of a machine from the settings and from what the store holds. */
export function secondaryParts(settings: SecondarySettings, start: SecondaryStart): SecondaryParts {
  const { node, store, inMemory, logId, promotable = false, heartbeatIntervalMs: intervalMs } = settings;
  const { outline, hardState, checksum, lastPart, baseIndex = 0 } = start;
  const self = { node, store };
  const counters = noCounts();
  const log = new ReplicaLog({
    outline,
    checksum,
    lastPart,
    commit: hardState.commit,
    trimmed: hardState.trimmed,
    baseIndex,
    isInMemory: inMemory,
  });
  const ballot = new Ballot({ self, inMemory, logId, log }, hardState);
  // A log that ends with a record of the current epoch is a prefix of that master's log, and needs no
  // comparison. The exception is a node that led the epoch itself: it may have records that no other node
  // holds.
  const hasLed = hardState.votedFor === `${node}/${store}`;
  const isFollowed = ballot.follows({ epoch: outline.lastEpoch, reign: outline.lastReign });
  const matchesMaster = hardState.epoch > 0 && isFollowed && !hasLed;
  const buffer = new ReorderBuffer(settings.reorderBytesMax);
  const master = new MasterWatch(intervalMs);
  return {
    self,
    counters,
    log,
    placement: new Placement({ log, counters, buffer, matchesMaster }),
    deliveries: new Deliveries(),
    gap: new GapRepair(settings.gapTimeoutMs),
    ballot,
    master,
    timer: new ElectionTimer(settings),
    disks: new DiskComparison(),
    preVote: new PreVote(self, settings),
    integrity: new Integrity({ node, outline, log, following: ballot }, intervalMs),
    foreign: new ForeignWatch(),
    reporter: new Reporter({ self, inMemory, log, following: ballot, master, promotable }, intervalMs),
    session: new Session(),
  };
}
