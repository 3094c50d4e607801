/** Defines what a secondary's machine is given when it is created. */
import type { Timers } from '#protocol/election-timeout';
import type { HardState } from '#protocol/hard-state';
import type { LogOutline } from '#protocol/log/outline';
import type { LogRecord, Voter } from '#protocol/record';

/** `node` and `store` name this node and its store. */
export interface SecondarySettings extends Timers, Voter {
  /** The store is in memory, and ends with the process. */
  readonly inMemory: boolean;
  /** The only log that this node may follow (`LOG_ID`). With null, a blank node may follow any log. */
  readonly logId: string | null;
  /** This node may become the master. The default is false. */
  readonly promotable?: boolean;
  /** How long a gap may stay open before the missing records are fetched. */
  readonly gapTimeoutMs: number;
  /** The capacity of the reorder buffer, in bytes of records. The default is `REORDER_BYTES_MAX`. */
  readonly reorderBytesMax?: number;
}

/** The state of the store when the machine is created. */
export interface SecondaryStart {
  /** The outline of the records in the store. From here on, only the machine changes it. */
  readonly outline: LogOutline;
  readonly hardState: HardState;
  /** The running CRC-32 of all records' bytes. */
  readonly checksum: number;
  /**
   * The last record's place in its atomic append. Undefined if it is part of none, or was deleted by a trim.
   */
  readonly lastPart?: LogRecord['part'];
  /** The index of the last record that was deleted from the start of the log. The default of 0 means none. */
  readonly baseIndex?: number;
}
