/**
 * What the HTTP edge asks of the secondary behind it. `compose.ts` answers; the tests of the edge
 * hand in their own.
 */
import type { LogReader } from '#http/reading/log-reader';
import type { SecondaryReport } from '#node/state/report';
import type { LogFormat } from '#protocol/record';
import type { BackupSource } from '#storage/backup/source';
import type { Shortage } from '#storage/log-store';
import type { CatchUp } from '../catch-up-meter';
import type { Counters } from '../core/counters';
import type { SecondaryStatus } from '../core/view';
import type { FaultChange, FaultSettings } from '../faults/settings';

export interface SecondaryHealth {
  readonly node: string;
  readonly role: 'secondary';
  /** Release of this program. */
  readonly version: string;
  /** `full`: as `ok`, but the disk takes no entries. `degraded`: as `ok`, but with `losses`. */
  readonly status: SecondaryStatus | 'full' | 'degraded';
  /** The log's id; null: this node holds none, and has followed none. */
  readonly log: string | null;
  /** Format of this node's log; null: it holds none yet. */
  readonly format: LogFormat | null;
  /** While it is `foreign`: the master that it met, and the log of that one. */
  readonly foreign?: { readonly master: string; readonly log: string | null };
  /**
   * While it `differs`: seq of its first entry that is not the master's, 0 while it is searched.
   */
  readonly differsAt?: number;
  /** It fails `/readyz` for its lag. */
  readonly lagging?: true;
  /** The epoch that it follows; 0: none yet. */
  readonly epoch: number;
  /** First entry that is kept. */
  readonly first: number;
  /** Highest seq in its log. */
  readonly applied: number;
  /** The master's head as last announced, never below `applied`. */
  readonly head: number;
  /** Entries behind the master; null: no master was heard lately. */
  readonly lag: number | null;
  /** Records held in the reorder buffer. */
  readonly buffered: number;
  /** While the disk has less free than DISK_FREE_MIN: entries wait in the queue, and are not acked. */
  readonly storage?: Shortage;
  readonly broker: {
    /** The control queue is bound and consumed. */
    readonly connected: boolean;
    /** The broker takes no publishes. */
    readonly blocked: boolean;
    /** The entries queue is consumed. */
    readonly consuming: boolean;
    /** Why there is no session with it, in its own words, and what ends that. */
    readonly trouble?: string;
  };
  /** Counts since the process started. */
  readonly counters: Readonly<Counters> & {
    /** Deliveries that the broker marked as delivered before. */
    readonly redelivered: number;
    /** Messages to other nodes that were dropped, and that the protocol repeats. */
    readonly dropped: number;
    /** Messages that could not be read. */
    readonly malformed: number;
  };
  /** While it is behind; null for a pace that is not known yet. */
  readonly catchUp?: CatchUp;
  /** The broker's settings keep something from working: what, and what ends that. */
  readonly warning?: string;
  /** What corruption has taken from this node, as sentences; left out: nothing. */
  readonly losses?: readonly string[];
  /** When the last complete scrub ended, in ISO 8601; left out: none has since the store was opened. */
  readonly scrubbedAt?: string;
  /** `page-cache`: that scrub could not read past it. */
  readonly scrubSource?: 'disk' | 'page-cache';
}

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
