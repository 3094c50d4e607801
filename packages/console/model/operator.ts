/** Defines the administrative operations of a live cluster. Its methods fail with a `Refusal`. */

export interface MemberChange {
  /** `transfer` makes the node the master. */
  readonly kind: 'transfer' | 'add' | 'remove';
  readonly node: string;
}

export interface BackupRequest {
  /**
   * If true, the master supplies everything committed so far. Otherwise the serving node supplies its own
   * copy.
   */
  readonly linearizable: boolean;
  /** The destination. It is closed after a complete backup, and aborted otherwise. */
  readonly file: WritableStream<Uint8Array<ArrayBuffer>>;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: BackupProgress) => void;
}

export interface BackupProgress {
  readonly bytes: number;
  readonly estimatedBytes: number;
}

export interface Operator {
  /**
   * Waits until the change is done. A change can wait for absent nodes indefinitely, so only `signal` limits
   * the wait. Aborting it does not cancel the change.
   * @param token a token for this request only, or null to use the tab's token
   */
  change(change: MemberChange, token: string | null, signal: AbortSignal): Promise<void>;
  /** Resolves with the last seq in the backup. */
  backUp(request: BackupRequest): Promise<number>;
}
