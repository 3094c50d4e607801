/** Defines the settings and the saved state that a master's machine starts with. */
import type { Timers } from '#protocol/election-timeout';
import type { HardState } from '#protocol/hard-state';
import type { LogOutline } from '#protocol/log/outline';
import type { LogFormat, LogRecord, Voter } from '#protocol/record';
import type { HeadOf } from './admission/conditions';
import type { HadText, SeqOfId } from './admission/idempotency';
import type { BootstrapMode } from './election/bootstrap';

/** Settings of a master's core, with its node name and store id. Durations are milliseconds. */
export interface MasterCoreSettings extends Timers, Voter {
  /** Members from the start, up or not. */
  readonly secondaries: readonly string[];
  /** May a node that the settings do not name become a member by joining? */
  readonly openMembership: boolean;
  /** In which case this master bootstraps a log if there is none. */
  readonly bootstrap: BootstrapMode;
  /** Format of a log that this master bootstraps, if it has heard no older node. Left out: 2. */
  readonly logFormat?: LogFormat;
  /** The only log that this node may follow; null: any log, while it holds none. */
  readonly logId: string | null;
  /** The store ends with the process. */
  readonly inMemory: boolean;
  /**
   * Other nodes of this log may lead it too, so its configurations name all nodes. Left out: they
   * may not.
   */
  readonly promotable?: boolean;
  /**
   * This node has won a pre-vote, or the last master has named it as successor: it may campaign without the
   * lock. Left out: it may not.
   */
  readonly isNominated?: boolean;
  /** Entries at the end of the log whose ids stay known at least, as of each trim. Left out or null: all. */
  readonly idRetention?: number | null;
  /** False: this master leads without votes and accepts appends without a quorum. */
  readonly quorumAppend: boolean;
  readonly suspectAfterMs: number;
  readonly unhealthyAfterMs: number;
  /** Largest number of bytes of entries that are not yet durable or not yet confirmed. */
  readonly inFlightBytesMax: number;
}

/** The state that was on disk when the process started. */
export interface MasterStart {
  readonly outline: LogOutline;
  readonly hardState: HardState;
  /** Running CRC-32 at the end of the log. */
  readonly checksum: number;
  /** As `LogStore.openedPart`. */
  readonly lastPart?: LogRecord['part'];
  /** As `LogStore.baseIndex`; left out: 0. */
  readonly baseIndex?: number;
  /** As `LogStore.hadText`, or `unreadable`. */
  readonly hadText: HadText;
  /** Looks an id up in the store, synchronously. */
  readonly seqOfId: SeqOfId;
  /** Looks a stream up in the store, synchronously. */
  readonly headOf: HeadOf;
}
