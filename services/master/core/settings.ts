/** Defines the settings and the saved state that a master's machine starts with. */
import type { Timers } from '#protocol/election-timeout';
import type { HardState } from '#protocol/hard-state';
import type { LogOutline } from '#protocol/log/outline';
import type { LogRecord, Voter } from '#protocol/record';
import type { HeadOf } from './admission/conditions';
import type { HadText, SeqOfId } from './admission/idempotency';
import type { BootstrapMode } from './election/bootstrap';

/** The settings of a master's core, including its node name and store id. Durations are in milliseconds. */
export interface MasterCoreSettings extends Timers, Voter {
  /** The nodes that are members from the start, whether or not they are up. */
  readonly secondaries: readonly string[];
  /** If true, SECONDARIES names this node and no other, so a restored log takes no former members. */
  readonly listsOnlyItself?: boolean;
  /** Whether a node that the settings do not name may become a member by joining. */
  readonly openMembership: boolean;
  /** The conditions under which this master bootstraps a log if there is none. */
  readonly bootstrap: BootstrapMode;
  /** The id of the only log that this node may follow. With null, a blank node may follow any log. */
  readonly logId: string | null;
  /** The store is in memory, and is lost when the process exits. */
  readonly inMemory: boolean;
  /**
   * If true, this node is promotable. The configurations that it writes then list the master as well as the
   * members, because any of them may lead next.
   */
  readonly promotable?: boolean;
  /**
   * If true, this node may campaign without the lock, because it has won a pre-vote or the last master has
   * named it as the successor.
   */
  readonly isNominated?: boolean;
  /**
   * The minimum number of entries at the end of the log whose ids are remembered. Older ids expire when a
   * trim is recorded. If it is null or absent, ids never expire.
   */
  readonly idRetention?: number | null;
  /** If false, this master leads without votes and accepts appends without a quorum. */
  readonly quorumAppend: boolean;
  readonly suspectAfterMs: number;
  readonly unhealthyAfterMs: number;
  /** The limit on the bytes of entries that are not yet durable, or not yet confirmed by the broker. */
  readonly inFlightBytesMax: number;
}

/**
 * The state that the store held when the machine was created, and the functions that look things up in it.
 */
export interface MasterStart {
  readonly outline: LogOutline;
  readonly hardState: HardState;
  /** The running CRC-32 at the end of the log. */
  readonly checksum: number;
  /** The last record's position in its atomic append. It is absent if the record is not part of one. */
  readonly lastPart?: LogRecord['part'];
  /** The index of the last record that was deleted from the start of the log. The default, 0, means none. */
  readonly baseIndex?: number;
  /** Compares a text with the stored hash of the entry with a given id, which may have been trimmed. */
  readonly hadText: HadText;
  /** Looks up the seq of an id in the store, synchronously. */
  readonly seqOfId: SeqOfId;
  /** Looks up the newest entry of a stream in the store, synchronously. */
  readonly headOf: HeadOf;
}
