/**
 * Defines the port through which the HTTP routes use their secondary. `compose.ts` implements it, and the
 * tests of the routes have their own implementation.
 */
import type { LogReader } from '#http/reading/log-reader';
import type { Leader } from '#node/peers/master-forwarder';
import type { SecondaryReport } from '#node/state/report';
import type { BackupSource } from '#storage/backup/source';
import type { ReadOutcome } from '../core/events';
import type { FaultChange, FaultSettings } from '../faults/settings';
import type { SecondaryHealth } from '../health-schema';

export interface SecondaryPort {
  /** The id of this node. */
  readonly node: string;
  readonly reader: LogReader;
  readonly backups: BackupSource;
  health(): SecondaryHealth;
  /** Returns this node's part of `GET /state`. */
  report(): SecondaryReport;
  /**
   * Returns whether the node passes `/readyz`, or else a sentence that says why not. A node becomes ready
   * when it has reached the first head that the master announced after it connected, and is a voter or a
   * learner. It is not ready while it is lagging (lag-watch.ts).
   */
  readiness(): { readonly ready: true } | { readonly ready: false; readonly reason: string };
  /** Returns the base URL for redirects (`redirectBaseOf`), or null if no master was heard recently. */
  masterUrl(): string | null;
  /**
   * Returns the master's id and address from its last announcement, or null if no master was heard recently.
   */
  leader(): Leader | null;
  /** Resolves once readers see everything that was acknowledged before this call, or after `timeoutMs`. */
  confirmRead(timeoutMs: number): Promise<ReadOutcome>;
  faults(): FaultSettings;
  /** Changes the settings that `change` defines, and keeps the others. The change takes effect at once. */
  setFaults(change: FaultChange): void;
}
