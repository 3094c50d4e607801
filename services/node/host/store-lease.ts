/**
 * Lends an open store to one role, master or secondary, of a node that can change between the two. When the
 * role calls `close`, the underlying store may stay open for the next role. That saves the syncs of a close
 * and an open, and keeps the caches. The former role is fenced as if by a close: its writes have ended, and
 * each later operation is rejected with `closed`.
 *
 * On a slow disk, the next role does not wait for a commit index that is being saved. It starts from the
 * older commit index, as it would after a crash. The store saves the new role's hard state after that pending
 * write.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { HardState } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import type { DiskLogStore } from '#storage/disk/store';
import { type LogStore, ONE_RECORD } from '#storage/log-store';
import { closedFault } from '#storage/storage-fault';

type Operation = {
  [Name in keyof LogStore]-?: LogStore[Name] extends (...args: never[]) => Promise<unknown> ? Name : never;
}[keyof LogStore];

/**
 * Classifies the store's asynchronous operations by their effect on a handover to the next role:
 *
 * - A `read` has no effect.
 * - A `write` is awaited before the next role begins.
 * - A `long` operation is not awaited. If one is running, the store is really closed instead of handed over,
 *   which interrupts the operation.
 * - A `replace` takes effect at the next open, so it needs a real close too.
 */
const OPERATIONS: Readonly<Record<Exclude<Operation, 'close'>, 'read' | 'write' | 'long' | 'replace'>> = {
  append: 'write',
  saveHardState: 'write',
  consumePermission: 'write',
  truncateAfter: 'write',
  pruneSetAside: 'write',
  takeSnapshot: 'write',
  dropUpTo: 'long',
  patch: 'long',
  reread: 'long',
  renew: 'replace',
  installSnapshot: 'replace',
  installIndexes: 'replace',
  // An erasure belongs to the store and not to the role, so it goes on across a handover.
  erase: 'read',
  probe: 'read',
  read: 'read',
  readAt: 'read',
  readEntriesAt: 'read',
  readEntries: 'read',
  readSlice: 'read',
  readFrames: 'read',
  readSnapshot: 'read',
  checksumAt: 'read',
  lookUp: 'read',
  settled: 'read',
};

/** The longest time for which the next role waits for the save of a commit index. */
const COMMIT_WAIT_MS = 100;

/** The fields that a role reads once, at its start. Each lease has its own values for them. */
type Start = Pick<LogStore, 'opened' | 'openedPart'>;

export class StoreLease {
  /** The store, as the role sees it. */
  readonly store: LogStore;
  /**
   * The next role's lease. It is null until this role has ended, and stays null if the store was really
   * closed.
   */
  next: StoreLease | null = null;
  private readonly writes = new Set<Promise<unknown>>();
  /** The last save that changes only the commit index or the trim point. */
  private commitSave: Promise<unknown> | null = null;
  private longOperations = 0;
  private isReplaced = false;
  private ending: Promise<void> | null = null;

  /** @param isWanted returns true if another role follows and the store needs no repair */
  constructor(
    private readonly lent: DiskLogStore,
    private readonly isWanted: () => boolean,
    start: Start = lent,
  ) {
    const { opened, openedPart } = start;
    const own = new Map<PropertyKey, unknown>(Object.entries({ opened, openedPart, close: () => this.end() }));
    for (const name of Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[])
      own.set(name, (...args: unknown[]) => this.perform(name, args));
    const get = (_: unknown, name: PropertyKey): unknown => {
      if (own.has(name)) return own.get(name);
      const value: unknown = Reflect.get(lent, name);
      // Methods are bound to the real store, so that they read its fields without going through the proxy.
      // That matters for the lookups that run once for each entry.
      return typeof value === 'function' ? own.set(name, value.bind(lent)).get(name) : value;
    };
    this.store = new Proxy<LogStore>(lent, { get });
  }

  private perform(name: keyof typeof OPERATIONS, args: readonly unknown[]): Promise<unknown> {
    if (this.ending !== null) return Promise.reject(closedFault());
    const work = Reflect.apply(this.lent[name], this.lent, args) as Promise<unknown>;
    const kind = OPERATIONS[name];
    if (kind === 'read') return work;
    if (name === 'saveHardState' && isSameVote(args[0] as HardState, this.lent.hardState)) {
      this.commitSave = work.catch(() => undefined);
      return work;
    }
    if (kind === 'replace') this.isReplaced = true;
    if (kind === 'long') this.longOperations += 1;
    const forget = (): void => {
      this.writes.delete(work);
      if (kind === 'long') this.longOperations -= 1;
    };
    this.writes.add(work);
    work.then(forget, forget);
    return work;
  }

  private end(): Promise<void> {
    this.ending ??= this.handOver().then(() => (this.next === null ? this.lent.close() : undefined));
    return this.ending;
  }

  /**
   * Creates the next role's lease if the store can stay open. Never rejects: after a failure `next` stays
   * null, so the store is closed and opened again.
   */
  private async handOver(): Promise<void> {
    const { lent, isWanted } = this;
    if (!isWanted() || this.isReplaced || this.longOperations > 0) return;
    await Promise.allSettled([...this.writes, Promise.race([this.commitSave, delay(COMMIT_WAIT_MS)])]);
    // The next role needs what a real open would give it: the log's current outline, and the last record's
    // place in its atomic append (`part`). The outline lacks that place, so the record is read.
    const opened = new LogOutline();
    opened.restore(lent.facts);
    const { lastIndex: to } = opened;
    const reading = to > lent.baseIndex ? lent.read(to, { ...ONE_RECORD, to }) : Promise.resolve([]);
    const last = await reading.catch(() => null);
    // The next role takes every record of the outline to be durable, as it would be after an open.
    if (last === null || lent.failure !== null || lent.durableIndex !== to || !isWanted()) return;
    this.next = new StoreLease(lent, isWanted, { opened, openedPart: last[0]?.part });
  }
}

function isSameVote(a: HardState, b: HardState): boolean {
  const voteOf = ({ epoch, reign, votedFor, log, identity }: HardState) => [epoch, reign, votedFor, log, identity];
  return isDeepStrictEqual(voteOf(a), voteOf(b));
}
