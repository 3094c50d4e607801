/**
 * Performs the effects of a node's repair, which shared/protocol/log/repair.ts decides. A repair fills
 * *holes*, which are ranges of damaged committed records, from the node's own disk or from other nodes. It
 * runs beside the core of either role, and the driver offers it each message before the core.
 */

import type { Logger } from 'pino';
import type { DropEffect } from '#protocol/log/drops';
import type { OutlineView } from '#protocol/log/outline';
import { Repair, type RepairEffect, type RepairFacts, wantedHoles } from '#protocol/log/repair';
import { lossOf, type Unrepaired } from '#protocol/log/repair-truncation';
import type { MessageOf, WireMessage } from '#protocol/wire/messages';
import type { LogStore } from '#storage/log-store';
import { isRepairing, isTransient } from '#storage/storage-fault';
import { FetchServer } from './fetch-server';
import type { SnapshotExchange } from './snapshot-exchange';

/** The functions that a repair needs from the node's role. */
export interface RepairingRole {
  facts(): Pick<RepairFacts, 'node' | 'sender' | 'outline' | 'first' | 'isSuspect'>;
  /** Sends the fetch by a route that reaches `node`. */
  ask(node: string, message: MessageOf<'fetch'>): void;
}

interface RepairerParts {
  readonly role: RepairingRole;
  readonly store: LogStore;
  readonly logger: Logger;
  /** The monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** Sends the message to the queue `to`. */
  readonly send: (to: string, message: WireMessage) => void;
  readonly snapshots: Pick<SnapshotExchange, 'take' | 'isBusy'>;
  readonly drop: (effect: DropEffect) => Promise<void>;
  /** Runs work in the background, and handles its failure. */
  readonly run: (work: Promise<unknown>) => void;
  readonly restart: (error: unknown) => void;
}

/**
 * Another node's hole is forgotten if that node has not asked for it for this time. The time is longer than a
 * round of a repair among five nodes.
 */
const SOUGHT_MS = 15_000;
/**
 * After a reread, the disk rests for this multiple of the reread's duration. A hard disk serves nothing else
 * while it retries a bad sector, so rereads get only an eleventh of its time.
 */
const REST_FACTOR = 10;
const REPAIR_MESSAGES: ReadonlySet<string> = new Set(['entries', 'trimmed', 'diverged', 'fetch', 'abandon']);

export class Repairer {
  private readonly repair = new Repair();
  private readonly fetches: FetchServer;
  /**
   * For each other node, the first of its damaged records that this node's log does not reach yet. This node
   * learns of such a record when the other node's repair asks for a copy. `at` is the time of the latest such
   * fetch. A master needs these records to plan a force, because it cannot fetch a log past its hole.
   */
  private readonly sought = new Map<string, Unrepaired & { readonly at: number }>();
  /**
   * The number of store operations that are under way. The repair does not advance meanwhile, because its
   * next request depends on their results.
   */
  private working = 0;
  private rereading: Promise<void> | null = null;
  /**
   * The time until which the disk rests. Until then, a round of the repair skips the reread and only asks the
   * other nodes.
   */
  private restsUntil = 0;

  constructor(private readonly parts: RepairerParts) {
    this.fetches = new FetchServer(parts);
  }

  tick(): void {
    if (this.parts.store.damage.holes.length === 0) this.restsUntil = 0;
    if (this.repair.isRereadDue && this.parts.now() >= this.restsUntil) void this.reread();
    if (this.working > 0) return;
    for (const effect of this.repair.tick(this.parts.now(), this.facts)) this.perform(effect);
  }

  /**
   * Reads the holes from the disk again, and fills those that have become readable. Concurrent calls share
   * one read. Never rejects.
   */
  async reread(): Promise<void> {
    const { store, now } = this.parts;
    this.repair.isRereadDue = false;
    if (store.damage.holes.length === 0) return;
    const beganAt = now();
    const ended = (): void => {
      this.rereading = null;
      this.restsUntil = now() + REST_FACTOR * (now() - beganAt);
    };
    this.rereading ??= this.work(() => store.reread().finally(ended));
    await this.rereading;
  }

  /** Handles a message that may belong to a repair. Returns false if the message is for the core instead. */
  receive(message: WireMessage, replyTo: string | null): boolean {
    if (!REPAIR_MESSAGES.has(message.type)) return false;
    if (message.type === 'fetch') this.recordSought(message);
    // An `abandon` is a force's order to give up a damaged record, unless a last search finds a copy. The
    // disk may be able to read that record again, so the next reread may begin at once.
    if (message.type === 'abandon') this.restsUntil = 0;
    const effects = this.repair.receive(this.parts.now(), message, replyTo, this.facts);
    for (const effect of effects ?? []) this.perform(effect);
    return effects !== null;
  }

  /**
   * This node's first hole that needs a copy, or null if there is none. The result names the hole's first
   * missing record, and the operator's two ways to remove the hole without a copy:
   *
   * - A force truncates the log before the hole. `lossOf` says what would be lost.
   * - A trim before the seq `trimBefore`, if that is present, removes all holes.
   */
  get unrepaired(): Unrepaired | null {
    const { facts } = this;
    const { node, outline, baseIndex } = facts;
    const [hole] = wantedHoles(facts);
    if (hole === undefined) return null;
    const last = facts.holes.at(-1)?.last ?? hole.last;
    // A trim removes the holes only if the id and stream indexes cover their entries. Otherwise the ids and
    // stream versions of those entries could be used again.
    const areAllIndexed = facts.holes.every(({ isIndexed }) => isIndexed);
    const trim = areAllIndexed && { trimBefore: outline.seqAt(last) + 1 };
    const loss = lossOf(node, outline, Math.max(hole.keptIndex, baseIndex));
    return { node, index: hole.next, seq: outline.seqAt(hole.next), ...loss, ...trim };
  }

  /**
   * Returns the hole of `node` that keeps this node from catching up with it, or null if `node` has not asked
   * for such a hole lately.
   */
  unrepairedOn(node: string): Unrepaired | null {
    const { role, now } = this.parts;
    for (const [name, { at, index }] of this.sought)
      if (now() - at > SOUGHT_MS || index <= role.facts().outline.lastIndex) this.sought.delete(name);
    return this.sought.get(node) ?? null;
  }

  /**
   * Notes in `sought` the hole that another node's repair asks for, if this node's log does not reach it. Of
   * several such holes, the first is kept.
   */
  private recordSought({ node, from: index, expects, repair }: MessageOf<'fetch'>): void {
    // Only a repair's fetch has `repair`, which says what a force would cost the sender. In such a fetch,
    // `expects.lastSeq` is the seq at the first wanted record.
    if (repair === undefined || expects === undefined) return;
    const seq = expects.lastSeq;
    // A force would truncate the other node's log after `keptSeq`, so an earlier record is not in a hole.
    if (seq < repair.keptSeq) return;
    if (index <= this.facts.outline.lastIndex) return;
    const known = this.unrepairedOn(node);
    if (known === null || index <= known.index)
      this.sought.set(node, { ...repair, node, index, seq, at: this.parts.now() });
  }

  /**
   * Handles a snapshot that has arrived. If this node's log already reaches the snapshot's end, the snapshot
   * serves at most to replace damaged indexes.
   * @returns false if the snapshot ends beyond this node's log. The core then decides whether it replaces the
   * log.
   */
  takeSnapshot({ lastIndex }: OutlineView): boolean {
    const { store, restart } = this.parts;
    if (lastIndex > store.durableIndex) return false;
    const { holes, lacksIndex } = store.damage;
    if (lacksIndex || holes.some(({ last, isIndexed }) => last <= lastIndex && !isIndexed))
      void this.work(async () => {
        // The store takes over the snapshot's indexes only at its next open, so a restart is needed.
        if (await store.installIndexes()) restart(new Error('the indexes are replaced by those of another node'));
      });
    return true;
  }

  private get facts(): RepairFacts {
    const { role, store, snapshots, now } = this.parts;
    const { damage, baseIndex, hardState } = store;
    return {
      ...role.facts(),
      ...damage,
      baseIndex,
      commit: hardState.commit,
      isTakingSnapshot: snapshots.isBusy(now()),
    };
  }

  private perform(effect: RepairEffect): void {
    const { role, store, snapshots, drop, run, restart, send, now } = this.parts;
    switch (effect.do) {
      case 'ask':
        return role.ask(effect.node, effect.message);
      case 'patch':
        return void this.work(() =>
          store.patch(effect.records, effect.prevChecksum).then(() => setImmediate(() => this.tick())),
        );
      case 'takeIndexes':
        return snapshots.take(now(), effect);
      case 'drop':
        return run(drop(effect));
      case 'send':
        return send(effect.to, effect.message);
      case 'serve':
        return run(this.fetches.serve(effect.node, async () => send(effect.to, await this.fetches.read(effect))));
      case 'setAside':
        return void this.work(async () => {
          const damage = 'the log was forced, and no reachable node had an intact copy of a damaged record';
          // `renew` only records a request. The next open sets aside the records after `keptIndex`, and gives
          // the store a new id, so that no majority counts on its earlier acks.
          await store.renew({ keptIndex: effect.keptIndex, damage });
          restart(new Error(damage));
        });
    }
  }

  /**
   * Runs a store operation, during which the repair does not advance. After a transient error such as a full
   * disk, a later tick repeats the request that led to the operation. Never rejects.
   */
  private async work(operation: () => Promise<unknown>): Promise<void> {
    this.working += 1;
    const done = operation().catch((error: unknown) => {
      if (!isTransient(error)) throw error;
      // A copy may have arrived that could not be written yet, so a force must not abandon the hole now. The
      // error `repairing` is an exception: it says that the store itself still waits for an intact copy.
      if (!isRepairing(error)) this.repair.expectCopy(this.parts.now());
    });
    this.parts.run(done.finally(() => (this.working -= 1)));
    await Promise.allSettled([done]);
  }
}
