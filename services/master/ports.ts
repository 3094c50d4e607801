/**
 * Defines the port through which the edges use their master. `compose.ts` implements it; the
 * tests of the edge have their own implementation.
 */

import type { LogReader } from '#http/reading/log-reader';
import type { WaitingClient } from '#http/wait-signal';
import type { MasterReport } from '#node/state/report';
import type { LogFormat } from '#protocol/record';
import type { BackupSource } from '#storage/backup/source';
import type { Shortage } from '#storage/log-store';
import type { ConcernRequest, MissingNode, Outcome, Run, UnitListener } from './core/append';
import type { Counters } from './core/counters';
import type { ForcePlan } from './core/election/force';
import type { MemberChange, ReadIndex, Transfer, Trim, TrimWay, Upgrade } from './core/events';
import type { Exposure } from './core/members/exposure';
import type { WhatIf } from './core/members/what-if';
import type { Refused } from './core/refusals';
import type { Biography } from './history/entry-history';
import type { LeaseTable } from './leases/lease-table';
import type { Scheduler, Task } from './requests/scheduler';
import type { RetentionBounds } from './retention/retention';

/** How a planned change of master ends. */
export type MasterChange =
  | { readonly outcome: 'done'; readonly node: string; readonly httpUrl: string }
  | Exclude<Transfer, { readonly outcome: 'ready' }>;

/** A secondary, as `/health` shows it. */
interface SecondaryHealth extends MissingNode {
  /** Seq up to which it is known to hold the log; 0: nothing yet; null: this master has not heard it. */
  readonly acked: number | null;
  /** Number of entries that it is behind the master; null: as `acked`. */
  readonly lag: number | null;
  /** URL of its HTTP edge; null: not reported yet. */
  readonly httpUrl: string | null;
  /** The depth of its queue; left out if the management API does not report it. */
  readonly queue?: { readonly messages: number; readonly bytes: number; readonly overflowed: boolean };
  /**
   * Seq of the first entry that differs from the master's log; 0: it differs, but the entry is not
   * found yet. Left out when the logs agree.
   */
  readonly differsAt?: number;
  /** Its disk takes no further entries. */
  readonly full?: true;
}

/** A member, as `/members` shows it. */
export interface MemberHealth extends SecondaryHealth {
  /** It is a voter of the newest configuration with its present store. */
  readonly voter: boolean;
}

/** Disks whose loss the log would not survive, although they are a minority of the nodes. */
export interface Unsurvivable {
  /** Number of lost disks. */
  readonly disks: number;
  /** The nodes that these disks belong to. */
  readonly of: readonly string[];
  /** A sentence: the reason, and what ends the state. */
  readonly detail: string;
}

/** The body of `GET /health`, but for `exposure`. Positions are seqs; 0 is "nothing yet". */
export interface MasterHealth {
  readonly node: string;
  readonly role: 'master';
  /** Release of this program. */
  readonly version: string;
  readonly status: 'ok' | 'degraded' | 'read-only' | 'recovering' | 'standby';
  /** The log's id; null: this node holds no log and has followed none. */
  readonly log: string | null;
  /** Format of this node's log; null: it holds none yet. */
  readonly format: LogFormat | null;
  /** Identity of a log that an operator has forced; left out for any other. */
  readonly branch?: string;
  readonly epoch: number;
  /** First entry that is kept. */
  readonly first: number;
  /** First entry whose id is known, of those that clients chose; left out: all are. */
  readonly idsFrom?: number;
  readonly head: number;
  readonly commit: number;
  readonly quorum: { readonly required: number; readonly alive: number; readonly ok: boolean };
  readonly readOnly: boolean;
  /** While `read-only`: why, and what would end it. */
  readonly reason?: string;
  /** `trouble`: why there is no session with it, in its own words, and what ends that. */
  readonly broker: {
    readonly connected: boolean;
    readonly blocked: boolean;
    readonly trouble?: string;
    /** Why it is not known whether policies limit the log's queues. */
    readonly policies?: string;
  };
  /**
   * Names of the voters, and the number of them that are up with the store that has the vote; null:
   * this node does not reign.
   */
  readonly voters: { readonly names: readonly string[]; readonly up: number | null };
  /** Counts since the process started. */
  readonly counters: Readonly<Counters> & {
    /** Fetches sent for records that this node lacked as a candidate. */
    readonly fetches: number;
    /** Messages to other nodes that were dropped, and that the protocol repeats. */
    readonly dropped: number;
    /** Messages that could not be read. */
    readonly malformed: number;
  };
  readonly secondaries: readonly SecondaryHealth[];
  /** Members that were never a voter, and nodes that only SECONDARIES or only the log names. */
  readonly young: readonly string[];
  /** What is kept of the log at least; left out: all that was not trimmed on demand. */
  readonly retention?: RetentionBounds;
  /** While the disk has less free than DISK_FREE_MIN: no entry is taken. */
  readonly storage?: Shortage;
  /** The nodes whose disks take no further entries, this one included; left out: none. */
  readonly full?: readonly string[];
  /** The members that have not confirmed the last purge to this master; left out: none. */
  readonly unpurged?: readonly string[];
  readonly unsurvivable?: Unsurvivable;
  /** Nodes that hold another log, members or not. */
  readonly foreign: readonly { readonly id: string; readonly log: string | null; readonly lastSeq: number }[];
  /** Nodes whose release is too old to follow this log. They do not count as alive. */
  readonly outdated?: readonly string[];
  /** While `recovering`: the condition that would end it. */
  readonly waitingFor?: string;
  /** While `standby`: the reigning master and its URL; null: none was heard. */
  readonly holder?: string | null;
  readonly holderUrl?: string | null;
  /** Epoch in which an operator last forced a configuration; left out: never in this log. */
  readonly forcedEpoch?: number;
  /** A sentence about a setting that weakens the guarantees of the log. */
  readonly warning?: string;
  /** What corruption has taken from this node, as sentences; left out: nothing. */
  readonly losses?: readonly string[];
  /** When the last complete scrub ended, in ISO 8601; left out: none has since the store was opened. */
  readonly scrubbedAt?: string;
  /** `page-cache`: that scrub could not read past it. */
  readonly scrubSource?: 'disk' | 'page-cache';
}

/** The master, as the HTTP edge uses it. */
export interface MasterPort {
  /** Id of this node. */
  readonly node: string;
  readonly reader: LogReader;
  readonly backups: BackupSource;
  /**
   * Appends the units of one request, in order and each on its own. Never throws. If the client
   * disconnects, the waits end and the entries stay; the listener then gets some outcome, which is not sent.
   */
  append(runs: readonly Run[], client: WaitingClient, listener: UnitListener): void;
  /** As `append`, for a caller that runs it within a task of its own, which has parsed the request. */
  submission(runs: readonly Run[], client: WaitingClient, listener: UnitListener): Task;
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
  /** The leases of this reign; a refusal: this node does not lead. */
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
