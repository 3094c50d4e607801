/**
 * Lends an open store to one role. When the role closes it, the store may stay open for the next role, which
 * saves the syncs of a close and an open, and keeps the caches. The former role is fenced as by a close:
 * its writes have ended, and each later operation is rejected with `closed`.
 *
 * On a slow disk, the next role does not wait for a commit index that is being saved. It starts from the
 * older one, as after a crash, and the store saves the role's hard state after that write.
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
 * `write`: awaited before the next role begins. `drop`: long, so a real close interrupts it. `replace`: takes
 * effect at the next open.
 */
const OPERATIONS: Readonly<Record<Exclude<Operation, 'close'>, 'read' | 'write' | 'drop' | 'replace'>> = {
  append: 'write',
  saveHardState: 'write',
  consumePermission: 'write',
  truncateAfter: 'write',
  pruneSetAside: 'write',
  takeSnapshot: 'write',
  dropUpTo: 'drop',
  patch: 'drop',
  reread: 'drop',
  renew: 'replace',
  installSnapshot: 'replace',
  installIndexes: 'replace',
  probe: 'read',
  read: 'read',
  readAt: 'read',
  readEntriesAt: 'read',
  readEntries: 'read',
  readFrames: 'read',
  readSnapshot: 'read',
  checksumAt: 'read',
  lookUp: 'read',
  settled: 'read',
};

/** Time that the next role waits for a commit index. */
const COMMIT_WAIT_MS = 100;

/** What a role reads once, at its start. */
type Start = Pick<LogStore, 'opened' | 'openedPart'>;

export class StoreLease {
  /** The store, as the role sees it. */
  readonly store: LogStore;
  /** The next role's lease; null: the role has not ended, or the store was closed. */
  next: StoreLease | null = null;
  private readonly writes = new Set<Promise<unknown>>();
  /** The last save that changes only the commit index or the trim point. */
  private commitSave: Promise<unknown> | null = null;
  private drops = 0;
  private isReplaced = false;
  private ending: Promise<void> | null = null;

  /** @param isWanted whether another role follows, and the store needs no repair */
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
      // A look-up runs for each entry, and would pass the proxy for each field that it reads.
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
    if (kind === 'drop') this.drops += 1;
    const forget = (): void => {
      this.writes.delete(work);
      if (kind === 'drop') this.drops -= 1;
    };
    this.writes.add(work);
    work.then(forget, forget);
    return work;
  }

  private end(): Promise<void> {
    this.ending ??= this.handOver().then(() => (this.next === null ? this.lent.close() : undefined));
    return this.ending;
  }

  /** Never rejects: what fails here is left to a close and an open. */
  private async handOver(): Promise<void> {
    const { lent, isWanted } = this;
    if (!isWanted() || this.isReplaced || this.drops > 0) return;
    await Promise.allSettled([...this.writes, Promise.race([this.commitSave, delay(COMMIT_WAIT_MS)])]);
    const opened = new LogOutline();
    opened.restore(lent.facts);
    const { lastIndex: to } = opened;
    const reading = to > lent.baseIndex ? lent.read(to, { ...ONE_RECORD, to }) : Promise.resolve([]);
    const last = await reading.catch(() => null);
    if (last === null || lent.failure !== null || lent.durableIndex !== to || !isWanted()) return;
    this.next = new StoreLease(lent, isWanted, { opened, openedPart: last[0]?.part });
  }
}

function isSameVote(a: HardState, b: HardState): boolean {
  const voteOf = ({ epoch, reign, votedFor, log, identity }: HardState) => [epoch, reign, votedFor, log, identity];
  return isDeepStrictEqual(voteOf(a), voteOf(b));
}
