/**
 * What the HTTP adapter asks of the secondary behind it. `compose.ts` answers; the tests of the adapter hand
 * in their own.
 */
import type { LogReader } from '#http/reading/log-reader';
import type { SecondaryReport } from '#node/state/report';
import type { BackupSource } from '#storage/backup/source';
import type { FaultChange, FaultSettings } from '../faults/settings';
import type { SecondaryHealth } from '../health-schema';

export interface SecondaryPort {
  /** Id of this node. */
  readonly node: string;
  readonly reader: LogReader;
  readonly backups: BackupSource;
  health(): SecondaryHealth;
  /** What `GET /state` shows. */
  report(): SecondaryReport;
  /**
   * Ready since it reached the head first announced after connecting. The sentence says why not.
   */
  readiness(): { readonly ready: true } | { readonly ready: false; readonly reason: string };
  /** The HTTP address of the master that was heard lately; null: none was. */
  masterUrl(): string | null;
  /** That master, by its last announcement. */
  leader(): { readonly node: string; readonly httpUrl: string } | null;
  faults(): FaultSettings;
  /** Changes what is named, keeps the rest; at once. */
  setFaults(change: FaultChange): void;
}
