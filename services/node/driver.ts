/**
 * Drives a node's core, the state machine of its role. The driver feeds events and ticks to the core, and
 * performs the effects that both roles have, which act on the store and on the process. A driver decides
 * nothing about the log.
 *
 * Each role adds its own effects in an exhaustive switch (`perform`), so that a new kind of effect does not
 * compile until it is performed.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { MachineDriver } from '#process/driver';
import { HardStateKeeper } from '#process/hard-state-keeper';
import { logEvent } from '#process/logger';
import { TICK_MS } from '#process/node-settings';
import type { HardState } from '#protocol/hard-state';
import type { DropEffect, Dropped } from '#protocol/log/drops';
import type { Group } from '#protocol/log/group-commit';
import type { OutlineView } from '#protocol/log/outline';
import type { LogEffect } from '#protocol/log/replica-log';
import type { ErasureReport, Sender, WireMessage } from '#protocol/wire/messages';
import type { BackupSource } from '#storage/backup/source';
import { type LogStore, type PeerLog, StorageError } from '#storage/log-store';
import { isDamage, isRepairing, isTransient } from '#storage/storage-fault';
import { ErasureWorker } from './erasure-worker';
import { Repairer, type RepairingRole } from './repairer';
import type { ReplicationLog } from './replication-log';
import type { Node } from './role';
import { SnapshotExchange } from './snapshot-exchange';
import { WriteWatch } from './write-watch';

/** The first backoff before an operation that the store has refused is retried. */
const STORE_RETRY_MS = 500;
/**
 * The backoff doubles up to these limits. The limit for a full disk is low, because free space can return
 * unnoticed. Progress of a repair ends the backoff early.
 */
const STORE_RETRY_MS_MAX = { full: 2_000, repairing: 60_000 };

/** The interval at which the store is asked to delete the records that its repairs have set aside. */
const PRUNE_MS = 1_000;

/**
 * The longest time for which a drop or an erasure waits for running backups. The wait needs a limit:
 * backups may follow each other without a pause, and a busy log fills a file of 64 MiB in a minute.
 */
const BACKUP_WAIT_MS = 10 * 60_000;

/** The effects that the cores of both roles have. */
export type SharedEffect =
  | LogEffect
  | { readonly do: 'saveHardState'; readonly hardState: HardState }
  | { readonly do: 'renewStore' }
  | { readonly do: 'halt'; readonly why: string };

/**
 * The events that report the results of the shared effects. `random` is a number in [0, 1). `generation` is
 * copied from the `store` effect, so that the core can ignore a write that a truncation or a failed write has
 * made obsolete.
 */
export type SharedEvent =
  | { readonly type: 'stored'; readonly generation: number; readonly checksum: number; readonly random: number }
  | {
      readonly type: 'storeFailed';
      readonly generation: number;
      readonly fatal: boolean;
      readonly what: string;
      readonly random: number;
    }
  | { readonly type: 'hardStateSaved'; readonly hardState: HardState }
  | Dropped
  | { readonly type: 'snapshotTaken'; readonly outline: OutlineView };

/** A core, as its driver uses it. */
interface Machine<Event, Effect> {
  /** The URL of this node's HTTP adapter, as the other nodes learn it. */
  httpUrl: string;
  /** Whether the disk has enough free space for new entries. */
  hasSpace: boolean;
  /** How far the store has applied the erase records. */
  erasure: ErasureReport;
  /** `mayUseReserve` says whether the next write may use the space that a full disk keeps in reserve. */
  readonly view: { readonly mayUseReserve: boolean };
  /** Handles an event. `now` is in milliseconds of the monotonic clock. */
  step(now: number, event: Event): readonly Effect[];
}

/** Sees each step of a core before its effects are performed. */
export interface StepObserver<Event, Effect> {
  observe(event: Event, effects: readonly Effect[]): void;
}

export interface DriverParts<Event, Effect> {
  readonly machine: Machine<Event, Effect>;
  readonly settings: { readonly nodeId: string };
  readonly store: LogStore;
  readonly backups: Pick<BackupSource, 'isReading'>;
  /** `moved` is called when the head or the commit index that readers see has changed. */
  readonly reader: { moved(): void };
  readonly broker: { start(): void; close(): Promise<void> };
  readonly logger: Logger;
  /** Ends the process, because an invariant or the store is broken. */
  readonly fail: (error: unknown) => void;
  /** Restarts the role within the process. Reopening the store repairs it. */
  readonly restart: (error: unknown) => void;
  /** Traces the entries. It is absent or null if tracing is off. */
  readonly tracing?: StepObserver<Event, Effect> | null;
  /** Writes the log lines of LOG_REPLICATION. It is absent or null if that setting is off. */
  readonly lines?: (StepObserver<Event, Effect> & { readonly log: ReplicationLog }) | null;
}

/** The shared part of a role's driver. */
export abstract class NodeDriver<Event, Effect, Parts extends DriverParts<Event | SharedEvent, Effect>>
  implements Node
{
  private readonly loop: MachineDriver<Event | SharedEvent, Effect>;
  private readonly hardStates: HardStateKeeper;
  private readonly snapshots: SnapshotExchange;
  readonly repairer: Repairer;
  readonly erasures: ErasureWorker;
  readonly writes = new WriteWatch();
  private ticker: NodeJS.Timeout | null = null;
  private pruneTimer: NodeJS.Timeout | undefined;

  constructor(protected readonly parts: Parts) {
    const { store, logger, fail } = parts;
    this.loop = new MachineDriver({
      step: stepOf(parts),
      perform: (effect) => this.perform(effect),
      fail,
    });
    const saved = (hardState: HardState) => this.dispatch({ type: 'hardStateSaved', hardState });
    this.hardStates = new HardStateKeeper({
      store: { saveHardState: (hardState) => this.writes.during(store.saveHardState(hardState)) },
      logger,
      fail: (error) => this.handleFailure(error),
      saved,
    });
    this.snapshots = new SnapshotExchange({
      store,
      logger,
      sender: () => this.sender,
      send: (to, message) => this.sendSnapshot(to, message),
      taken: (outline) => {
        // If the store already reaches the snapshot's end, the snapshot can only replace damaged indexes,
        // which is the repairer's task. Otherwise the core decides whether the snapshot replaces the log.
        const isHandled = this.repairer.takeSnapshot(outline);
        if (!isHandled) this.dispatch({ type: 'snapshotTaken', outline });
      },
    });
    this.repairer = new Repairer({
      ...parts,
      role: this.repairingRole(),
      snapshots: this.snapshots,
      now: () => performance.now(),
      send: (to, message) => this.sendSnapshot(to, message),
      drop: (effect) => this.drop(effect),
      run: (work) => this.run(work),
    });
    this.erasures = new ErasureWorker({
      store,
      logger,
      now: () => performance.now(),
      untilBackedUp: () => this.untilBackedUp(),
      run: (work) => this.run(work),
    });
  }

  start(httpUrl: string): void {
    this.parts.machine.httpUrl = httpUrl;
    this.parts.broker.start();
    this.ticker = setInterval(() => {
      this.snapshots.tick(performance.now());
      this.repairer.tick();
      this.writes.tick(this.parts.store.syncCount);
      this.parts.machine.hasSpace = this.parts.store.shortage === null;
      // An attempt begins by asking for backups, which a report in the same turn would call an obstacle.
      this.parts.machine.erasure = this.erasures.report;
      this.erasures.tick();
      this.tick();
    }, TICK_MS);
    this.pruneTimer = setInterval(() => this.run(this.pruneSetAside()), PRUNE_MS);
  }

  async stop(): Promise<void> {
    if (this.ticker !== null) clearInterval(this.ticker);
    clearInterval(this.pruneTimer);
    await this.parts.broker.close();
    await this.parts.store.close();
    this.parts.lines?.log.flush();
  }

  dispatch(event: Event | SharedEvent): void {
    this.loop.dispatch(event);
  }

  protected abstract perform(effect: Effect): void;

  /** The fields that identify this node's messages: its log, and the epoch that it follows. */
  protected abstract get sender(): Sender;

  /** The log that this node is catching up with, or null if none is known at present. */
  protected abstract get peerLog(): PeerLog | null;

  /** Sends a message of a snapshot or a repair to the queue `to`, or to the master if `to` is null. */
  protected abstract sendSnapshot(to: string | null, message: WireMessage): void;

  /**
   * Returns what a repair needs of the role. The constructor calls this method before the fields of the
   * subclass are set.
   */
  protected abstract repairingRole(): RepairingRole;

  /**
   * Handles a message that belongs to a snapshot transfer or a repair. Returns false if the message is for
   * the core instead.
   */
  protected handleOutsideCore(message: WireMessage, replyTo: string | null): boolean {
    if (message.type !== 'copy' && message.type !== 'copied') return this.repairer.receive(message, replyTo);
    this.run(this.snapshots.receive(() => performance.now(), message, replyTo));
    return true;
  }

  /** Tells the core that time has passed. */
  protected abstract tick(): void;

  protected performShared(effect: SharedEffect): void {
    const { store, reader, logger, fail } = this.parts;
    switch (effect.do) {
      case 'store':
        return this.store(effect);
      case 'saveHardState':
        return this.hardStates.save(effect.hardState);
      case 'truncate':
        return this.run(store.truncateAfter(effect.index));
      case 'drop':
        return this.run(this.drop(effect));
      case 'takeSnapshot':
        return this.snapshots.take(performance.now(), effect);
      case 'installSnapshot':
        return this.run(this.installSnapshot());
      case 'renewStore':
        return this.run(this.renewStore());
      case 'visible':
        return reader.moved();
      case 'halt':
        return fail(new Error(effect.why));
      case 'trace':
        return logEvent(logger, effect.level, effect.event, effect.facts);
    }
  }

  /** Lets `work` continue in the background, and handles its failure. */
  protected run(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.handleFailure(error));
  }

  /**
   * Restarts the role after corruption, which repairs the store. Any other failure ends the process, unless
   * the store was merely closed.
   */
  private handleFailure(error: unknown): void {
    if (isDamage(error)) this.parts.restart(error);
    else if (!isClosing(error)) this.parts.fail(error);
  }

  /**
   * Retries an operation on the store, with backoff, for as long as it fails with a transient error. That
   * happens while the disk is full, no file descriptor is free, or records that it needs are being repaired.
   */
  protected async retryTransient<T>(work: () => Promise<T>): Promise<T> {
    const { store, logger } = this.parts;
    for (let waitedMs = 0; ;) {
      const { damage } = store;
      // Each pause is as long as all earlier pauses together, which doubles the backoff.
      let pauseMs = Math.max(waitedMs, STORE_RETRY_MS);
      try {
        return await work();
      } catch (error) {
        if (!isTransient(error)) throw error;
        if (!isRepairing(error)) logEvent(logger, 'warn', 'disk.waiting', { err: error });
        pauseMs = Math.min(pauseMs, STORE_RETRY_MS_MAX[isRepairing(error) ? 'repairing' : 'full']);
      }
      // The backoff passes in short steps, so that progress of a repair can end it early.
      for (const endMs = waitedMs + pauseMs; waitedMs < endMs; waitedMs += STORE_RETRY_MS) {
        await new Promise((resolve) => setTimeout(resolve, STORE_RETRY_MS));
        if (!isDeepStrictEqual(store.damage, damage)) break;
      }
    }
  }

  /** Hands a group to the store, and reports the outcome. `onWritten` is that of `LogStore.append`. */
  protected store({ generation, records }: Group, onWritten?: () => void): void {
    const { store, machine } = this.parts;
    this.writes.during(store.append(records, machine.view.mayUseReserve, onWritten)).then(
      () => this.dispatch({ type: 'stored', generation, checksum: store.checksum, random: Math.random() }),
      (error: unknown) => {
        if (isClosing(error) || isDamage(error)) return this.handleFailure(error);
        // On a full disk, pruning frees the set-aside records that another node (`peerLog`) also holds. It
        // must start before the event is dispatched, because the event ends a master's campaign and `peerLog`
        // is then null.
        if (isTransient(error)) this.run(this.pruneSetAside());
        this.dispatch({ type: 'storeFailed', generation, ...writeFailureOf(error), random: Math.random() });
      },
    );
  }

  /**
   * Deletes the trimmed records up to `index`. The store deletes only whole files, unless the drop `isExact`.
   * Running backups get time to finish first, unless the drop `isUrgent`, as on a full disk.
   */
  private async drop({ index, isExact, isUrgent }: DropEffect): Promise<void> {
    const { store } = this.parts;
    if (!isUrgent) await this.untilBackedUp();
    await this.retryTransient(() => store.dropUpTo(index, isExact));
    this.dispatch({ type: 'dropped', baseIndex: store.baseIndex, ...(isExact && { exactIndex: index }) });
  }

  /**
   * Lets the store delete set-aside records that are no longer needed. A failure of the store is only logged,
   * because the log does not depend on those records.
   */
  private async pruneSetAside(): Promise<void> {
    try {
      await this.parts.store.pruneSetAside(this.peerLog);
    } catch (err) {
      if (!(err instanceof StorageError)) throw err;
      if (!isClosing(err)) logEvent(this.parts.logger, 'warn', 'store.set-aside-kept', { err });
    }
  }

  /** Waits until no backup reads the store, the disk runs short of space, or `BACKUP_WAIT_MS` has passed. */
  private async untilBackedUp(): Promise<void> {
    const { store, backups } = this.parts;
    const endsAt = performance.now() + BACKUP_WAIT_MS;
    while (backups.isReading && store.shortage === null && performance.now() < endsAt)
      await new Promise((resolve) => setTimeout(resolve, STORE_RETRY_MS));
  }

  /** Restarts the role on a store that begins with the received snapshot. */
  private async installSnapshot(): Promise<void> {
    await this.retryTransient(() => this.parts.store.installSnapshot());
    this.parts.restart(new Error('this node is behind the retained log and must install a snapshot'));
  }

  /** Restarts the role on a store that has a new id and the same records. */
  private async renewStore(): Promise<void> {
    await this.retryTransient(() => this.parts.store.renew());
    this.parts.restart(new Error('the store has lost acknowledged records and must reopen under a new store id'));
  }
}

/**
 * Returns the function that steps the core and informs the observers. It is chosen once, so that a step has
 * no extra cost if there are no observers.
 */
function stepOf<Event, Effect>({ machine, tracing, lines }: DriverParts<Event, Effect>) {
  const observers = [tracing, lines].flatMap((each) => each ?? []);
  if (observers.length === 0) return (now: number, event: Event) => machine.step(now, event);
  return (now: number, event: Event) => {
    const effects = machine.step(now, event);
    for (const observer of observers) observer.observe(event, effects);
    return effects;
  };
}

/**
 * Returns whether an operation failed because this role has closed its store. The role is then ending: no
 * peer was told of the write, and nothing is broken.
 */
function isClosing(error: unknown): boolean {
  return error instanceof StorageError && error.code === 'closed';
}

/**
 * Converts the error of a write to the fields of a core's event. An error that is not a `StorageError` counts
 * as fatal.
 */
export function writeFailureOf(error: unknown): { readonly fatal: boolean; readonly what: string } {
  if (error instanceof StorageError) return { fatal: error.fatal, what: error.message };
  return { fatal: true, what: error instanceof Error ? error.message : String(error) };
}
