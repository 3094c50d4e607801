/** Performs the effects of a node's repairs (`#protocol/log/repair`), which run beside its core. */
import type { DropEffect } from '#protocol/log/drops';
import type { OutlineView } from '#protocol/log/outline';
import { NO_DAMAGE, Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { MessageOf, WireMessage } from '#protocol/wire/messages';
import type { LogStore } from '#storage/log-store';
import { damagedFault, isPassing } from '#storage/storage-fault';
import type { SnapshotExchange } from './snapshot-exchange';

/** What a repair needs of the node's role. */
export interface RepairingRole {
  facts(): Pick<RepairFacts, 'sender' | 'outline' | 'first'> & { readonly node: string };
  /** Sends the fetch so that this node gets it. */
  ask(node: string, message: MessageOf<'fetch'>): void;
}

interface RepairerParts {
  readonly role: RepairingRole;
  readonly store: LogStore;
  readonly snapshots: Pick<SnapshotExchange, 'take' | 'isBusy'>;
  readonly drop: (effect: DropEffect) => Promise<void>;
  /** Runs work in the background, and handles its failure. */
  readonly run: (work: Promise<unknown>) => void;
  readonly restart: (error: unknown) => void;
}

export class Repairer {
  private readonly repair = new Repair();
  /** Operations of the store that are under way. The next question depends on their result. */
  private working = 0;

  constructor(private readonly parts: RepairerParts) {}

  tick(): void {
    if (this.working > 0 || this.parts.store.damage === NO_DAMAGE) return;
    for (const effect of this.repair.tick(performance.now(), this.facts)) this.perform(effect);
  }

  /** @returns false for a message that the core takes */
  receive(message: WireMessage, replyTo: string | null): boolean {
    // A promotable node hears its own broadcast.
    if (message.type === 'fetch') return message.node === this.parts.role.facts().node;
    if (message.type !== 'entries' && message.type !== 'trimmed' && message.type !== 'diverged') return false;
    const effects = this.repair.receive(message, replyTo, this.facts);
    for (const effect of effects ?? []) this.perform(effect);
    return effects !== null;
  }

  /** A snapshot has arrived. @returns false for one that may replace the log, which the core decides */
  takeSnapshot({ lastIndex }: OutlineView): boolean {
    const { store, restart } = this.parts;
    if (lastIndex > store.durableIndex) return false;
    const { holes, lacksIndex } = store.damage;
    if (lacksIndex || holes.some(({ last, isIndexed }) => last <= lastIndex && !isIndexed))
      this.work(async () => {
        if (await store.installIndexes()) restart(new Error('the indexes are replaced by those of another node'));
      });
    return true;
  }

  private get facts(): RepairFacts {
    const { role, store, snapshots } = this.parts;
    const { node, ...ofRole } = role.facts();
    const { damage, storeId, baseIndex, promised } = store;
    const isTakingSnapshot = snapshots.isBusy(performance.now());
    return {
      ...ofRole,
      ...damage,
      self: { node, store: storeId },
      baseIndex,
      commit: promised.commit,
      isTakingSnapshot,
    };
  }

  private perform(effect: RepairEffect): void {
    const { role, store, snapshots, drop, run, restart } = this.parts;
    switch (effect.do) {
      case 'ask':
        return role.ask(effect.node, effect.message);
      case 'patch':
        return this.work(() => store.patch(effect.records).then(() => setImmediate(() => this.tick())));
      case 'takeIndexes':
        return snapshots.take(performance.now(), effect);
      case 'drop':
        return run(drop(effect));
      case 'giveUp':
        return this.work(() => store.renew(effect.why).then(() => restart(damagedFault(effect.why))));
    }
  }

  /** After a fault that passes, such as a full disk, a later tick asks for the same again. */
  private work(operation: () => Promise<unknown>): void {
    this.working += 1;
    const done = operation().catch((error: unknown) => {
      if (!isPassing(error)) throw error;
    });
    this.parts.run(done.finally(() => (this.working -= 1)));
  }
}
