/**
 * Creates the parts of a secondary's machine. A part is a leaf: it holds its own state, and knows
 * the log at most, never another part. The machine (secondary.ts, replication.ts) connects them.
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
  /** Where a batch belongs in the log. */
  readonly placement: Placement;
  /** How each delivery is settled. */
  readonly deliveries: Deliveries;
  /** When to fetch missing records. */
  readonly gap: GapRepair;
  /** The epoch followed, and the vote in it. */
  readonly ballot: Ballot;
  /** What the master announced last. */
  readonly master: MasterWatch;
  /** For how long no master was heard. */
  readonly timer: ElectionTimer;
  /** Whether the master's disk is much slower than this one. */
  readonly disks: DiskComparison;
  /** This node's own pre-vote, and those that it was asked for. */
  readonly preVote: PreVote;
  /** Whether this log is the master's. */
  readonly integrity: Integrity;
  /** Whether the master is one of another log. */
  readonly foreign: ForeignWatch;
  /** The messages to the master. */
  readonly reporter: Reporter;
  /** The connection to the broker. */
  readonly session: Session;
}

/** The parts of a machine that begins with what the store held when the process started. */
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
  // A node that led this epoch itself has records in it that no other node may hold.
  const hasLed = hardState.votedFor === `${node}/${store}`;
  const isFollowed = ballot.follows({ epoch: outline.lastEpoch, reign: outline.lastReign });
  const isSynced = hardState.epoch > 0 && isFollowed && !hasLed;
  const buffer = new ReorderBuffer(settings.reorderBytesMax);
  const master = new MasterWatch(intervalMs);
  return {
    self,
    counters,
    log,
    placement: new Placement({ log, counters, buffer, isSynced }),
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
