/**
 * Defines the port through which the adapters use their master. `compose.ts` implements it; the tests of the
 * adapter have their own implementation.
 */

import type { LogReader } from '#http/reading/log-reader';
import type { WaitingClient } from '#http/wait-signal';
import type { MasterReport } from '#node/state/report';
import type { BackupSource } from '#storage/backup/source';
import type { ConcernRequest, Outcome, UnitListener, UnitRun } from './core/append';
import type { ForcePlan } from './core/election/force';
import type { MemberChange, ReadIndex, Transfer, Trim, TrimWay, Upgrade } from './core/events';
import type { Exposure } from './core/members/exposure';
import type { WhatIf } from './core/members/what-if';
import type { Refused } from './core/refusals';
import type { Biography } from './history/entry-history';
import type { LeaseTable } from './leases/lease-table';
import type { Scheduler, Task } from './requests/scheduler';
import type { MasterHealth, MemberHealth } from './status/health-schema';

/** How a planned change of master ends. */
export type MasterChange =
  | { readonly outcome: 'done'; readonly node: string; readonly httpUrl: string }
  | Exclude<Transfer, { readonly outcome: 'ready' }>;

/** The master, as the HTTP adapter uses it. */
export interface MasterPort {
  /** Id of this node. */
  readonly node: string;
  readonly reader: LogReader;
  readonly backups: BackupSource;
  /**
   * Appends the units of one request, in order and each on its own. Never throws. If the client
   * disconnects, the waits end and the entries stay; the listener then gets some outcome, which is not sent.
   */
  append(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): void;
  /** As `append`, for a caller that runs it within a task of its own, which has parsed the request. */
  submission(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): Task;
  readonly scheduler: Scheduler;
  /** Whether large requests are in progress, which can pause the process. */
  setBusy(isBusy: boolean): void;
  /**
   * As `append`, for an entry that is in the log: waits until the write concern is met.
   * @returns null for a seq that readers do not see
   */
  awaitConcern(request: ConcernRequest, client: WaitingClient): Promise<Outcome | null>;
  /** Nodes known to hold the entry, and whether it is committed; null: readers do not see it. */
  replication(seq: number): { readonly acks: readonly string[]; readonly committed: boolean } | null;
  /**
   * Confirms that this master leads the log, for a linearizable read that begins now.
   * Resolves within UNHEALTHY_AFTER_MS.
   */
  confirmRead(): Promise<ReadIndex>;
  /** What happened to the entry, and when; null: it is not kept. */
  history(seq: number): Biography | null;
  health(): MasterHealth;
  /** Address of the master that leads while this one stands by; null: this one answers, or none was heard. */
  leaderUrl(): string | null;
  /** That master, with its id. */
  leadingElsewhere(): { readonly node: string; readonly httpUrl: string } | null;
  /** What `GET /state` shows. */
  report(): MasterReport;
  /** Entries that a loss of disks could take now; null: the oldest of them cannot be read. */
  exposure(): Promise<Exposure | null>;
  members(): readonly MemberHealth[];
  /** Names of the master, its members and other voters. */
  nodes(): readonly string[];
  /** What would be left if these nodes were lost now, disks included; a refusal: not known here. */
  whatIf(lost: readonly string[]): WhatIf | Refused;
  /** Removes a member. Resolves when the configuration without it is committed. */
  removeMember(id: string): Promise<MemberChange>;
  /** Admits a node, also a removed one. Resolves when the configuration with it is committed. */
  admitMember(id: string): Promise<MemberChange>;
  /** Gives up the entries below the seq `before`. Resolves when readers see the log from there on. */
  trim(before: number, way?: Pick<TrimWay, 'purge'>): Promise<Trim>;
  /** The leases of this leadership; a refusal: this node does not lead. */
  leases(): LeaseTable | Refused;
  /** Moves the log to format 3. Resolves when that is committed. */
  upgrade(): Promise<Upgrade>;
  /** The plan of a force at this moment, and the entries that would be lost. */
  forcePlan(begin: 'best' | 'new'): Promise<ForcePlan>;
  /**
   * Forces a configuration (`best`), or a new log where there is none (`new`). A plan that is not
   * `ready` is only prepared.
   */
  force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan>;
  /**
   * Hands the leadership over to a node, or to the most up-to-date one (null). Resolves when the
   * successor leads.
   */
  transfer(to: string | null): Promise<MasterChange>;
  /** Would the master accept an append now? `reason` is a sentence. */
  readiness(): { readonly ready: true } | { readonly ready: false; readonly reason: string };
}
