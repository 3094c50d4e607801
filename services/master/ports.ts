/**
 * Defines the interface through which the HTTP and AMQP adapters use their master. compose.ts implements it,
 * and the adapters' tests have an implementation of their own.
 */

import type { LogReader } from '#http/reading/log-reader';
import type { WaitingClient } from '#http/wait-signal';
import type { MasterReport } from '#node/state/report';
import type { EraseControl } from '#protocol/record';
import type { BackupSource } from '#storage/backup/source';
import type { ConcernRequest, Outcome, UnitListener, UnitRun } from './core/append';
import type { ForcePlan } from './core/election/force';
import type {
  Erase,
  EraseObstacle,
  ErasureProgress,
  MemberChange,
  ReadIndex,
  Transfer,
  Trim,
  TrimOptions,
} from './core/events';
import type { Exposure } from './core/members/exposure';
import type { WhatIf } from './core/members/what-if';
import type { Refused } from './core/refusals';
import type { ErasureFacts } from './erasure/facts';
import type { Biography } from './history/entry-history';
import type { LeaseTable } from './leases/lease-table';
import type { Scheduler, Task } from './requests/scheduler';
import type { MasterHealth, MemberHealth } from './status/health-schema';

/** The result of a leadership transfer. With `done`, `node` is the new master. */
export type MasterChange =
  | { readonly outcome: 'done'; readonly node: string; readonly httpUrl: string }
  | Exclude<Transfer, { readonly outcome: 'ready' }>;

export interface MasterPort {
  /** The id of this node. */
  readonly node: string;
  readonly reader: LogReader;
  readonly backups: BackupSource;
  readonly erasureFacts: ErasureFacts;
  /**
   * Appends the units of one request in order. They are given as *runs*: consecutive units with the same
   * parameters. Each unit succeeds or fails on its own, and `listener` receives the outcomes. The method
   * never throws.
   *
   * If the client disconnects, its waits end, but the entries that were appended stay in the log. The
   * listener then gets a placeholder outcome, which is not sent.
   */
  append(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): void;
  /**
   * Returns the work of `append` as a task, without scheduling it. A caller that already runs in the
   * scheduler, to parse the request, delegates to this task with `yield*`.
   */
  submission(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): Task;
  readonly scheduler: Scheduler;
  /** Tells the master whether large requests are in progress. Such requests can block the event loop. */
  setBusy(isBusy: boolean): void;
  /**
   * Waits until an entry that is already in the log meets a write concern.
   * @returns null if the seq is above the head or was trimmed
   */
  awaitConcern(request: ConcernRequest, client: WaitingClient): Promise<Outcome | null>;
  /**
   * Returns the nodes that are known to hold the entry, and whether it is committed. Returns null if the seq
   * is above the head or was trimmed.
   */
  replication(seq: number): { readonly acks: readonly string[]; readonly committed: boolean } | null;
  /**
   * Confirms that this master leads the log, for a linearizable read that begins now.
   * Resolves within UNHEALTHY_AFTER_MS.
   */
  confirmRead(): Promise<ReadIndex>;
  /** Returns the outage that keeps this master from committing its entries, or null if it knows of none. */
  commitObstacle(): Refused | null;
  /** Returns the timeline of the entry, or null if none is kept for it. */
  history(seq: number): Biography | null;
  health(): MasterHealth;
  /** Returns the base URL for redirects to the master of `leadingElsewhere` (`redirectBaseOf`), or null. */
  leaderUrl(): string | null;
  /**
   * Returns the id and URL of the master that leads while this one is a standby. Returns null if this master
   * is not a standby, or has heard no leader. `isFormerRelease` marks a leader of 0.10.0.
   */
  leadingElsewhere(): { readonly node: string; readonly httpUrl: string; readonly isFormerRelease?: boolean } | null;
  /** Returns this node's part of `GET /state`. */
  report(): MasterReport;
  /**
   * Counts the entries that would be at risk if disks were lost now. Resolves with null if the oldest
   * uncommitted entry cannot be read.
   */
  exposure(): Promise<Exposure | null>;
  members(): readonly MemberHealth[];
  /** Returns the names of the master, its members and any other voters. */
  nodes(): readonly string[];
  /**
   * Returns what would be left if these nodes and their disks were lost now, or a refusal if this node does
   * not lead.
   */
  whatIf(lost: readonly string[]): WhatIf | Refused;
  /**
   * Removes a member. Resolves when the configuration without it is committed, or with the reason for a
   * failure.
   */
  removeMember(id: string): Promise<MemberChange>;
  /**
   * Admits a node, even one that was removed. Resolves when the configuration with it is committed, or with
   * the reason for a failure.
   */
  admitMember(id: string): Promise<MemberChange>;
  /**
   * Trims the entries below the seq `before`. Resolves when readers no longer see them, or with the reason
   * for a failure. A purge also waits for the nodes to delete the bytes.
   */
  trim(before: number, options?: Pick<TrimOptions, 'purge'>): Promise<Trim>;
  /**
   * Appends one erase record. Resolves when it is committed, or with the reason for a failure. Rejects if the
   * record would be malformed.
   */
  erase(control: EraseControl): Promise<Erase>;
  /** Returns what would refuse any erasure now, or null if nothing would. */
  eraseObstacle(): EraseObstacle | Refused | null;
  /**
   * Returns the nodes that have not finished the committed erasures. A master that does not lead names all
   * nodes. The result follows ticks and heartbeats, and no event tells of a change, so a caller polls.
   */
  erasure(): ErasureProgress;
  /** Returns the leases of the current leadership, or a refusal if this node does not lead. */
  leases(): LeaseTable | Refused;
  /** Resolves with what a force would do at this moment, including the entries that it would lose. */
  forcePlan(begin: 'best' | 'new'): Promise<ForcePlan>;
  /**
   * Forces the log to continue without a majority. Resolves with the plan, which is carried out only if it is
   * `ready`.
   * @param begin `best` continues the most up-to-date log that is left, and `new` bootstraps a log where
   * there is none
   * @param approved the id of the plan that the operator has approved. If it is absent, any plan may be
   * carried out.
   */
  force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan>;
  /**
   * Transfers the leadership to the node `to`, or to the most up-to-date node if `to` is null. Resolves when
   * the successor leads, or with the reason for a failure. Only a promotable node can do this.
   */
  transfer(to: string | null): Promise<MasterChange>;
  /**
   * Returns the answer for `/readyz`. A master that would refuse an append is not ready, and `reason` says
   * why in a sentence.
   */
  readiness(): { readonly ready: true } | { readonly ready: false; readonly reason: string };
}
