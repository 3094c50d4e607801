/**
 * An operator who gives up the beginning of the log now and then, at the current leader. The files of a chaos
 * run are too short to be removed whole, so some trims are purges, which split them.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Violation } from '#simulator/checks/violation';
import type { SeededRandom } from '#simulator/seeded-random';
import type { ChaosCluster } from './chaos-cluster';
import type { Observer } from './observer';
import type { ChaosView } from './view';

const REST_MS_MAX = 8_000;
const ANSWER_MS = 5_000;
const PURGE_SHARE = 0.3;
/** These trims go right up to the oldest position. */
const TIGHT_SHARE = 0.2;

export class Trimmer {
  /** Trims that took effect. */
  done = 0;
  /** No node has trimmed this seq or a later one. Counts unanswered requests too. */
  firstMax = 1;
  /** The positions of consumers, subscriptions and snapshots. A trim beyond one would stop its owner for good. */
  private readonly holds = new Map<string, number>();
  private readonly stopping = new AbortController();
  running: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly parts: {
      readonly cluster: ChaosCluster;
      readonly observer: Observer;
      readonly random: SeededRandom;
    },
    private readonly view: ChaosView,
  ) {}

  /** Lets trims pass this seq, as far as the named owner is concerned. */
  release(hold: string, seq: number): void {
    this.holds.set(hold, Math.max(this.holds.get(hold) ?? 0, seq));
  }

  start(): void {
    this.running = this.live();
    this.running.catch(() => undefined);
  }

  /** Rejects with a breach that an answer has shown. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await this.running;
  }

  private async live(): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted) {
      await pause(this.parts.random.below(REST_MS_MAX), null, { signal }).catch(() => undefined);
      if (!signal.aborted) await this.trim();
    }
  }

  /** Only what the observer has seen, which judges the log as if it were whole. */
  private async trim(): Promise<void> {
    const { cluster, observer, random } = this.parts;
    const node = this.view.holder();
    const limit = Math.min(observer.seenAt(node), ...this.holds.values());
    const before = 1 + (random.chance(TIGHT_SHARE) ? limit : random.below(limit + 1));
    this.firstMax = Math.max(this.firstMax, before);
    const headers = { 'Content-Type': 'application/json' };
    const body = JSON.stringify({ before, purge: random.chance(PURGE_SHARE) });
    const asked = { method: 'POST', path: '/log/trim', headers, body, withinMs: ANSWER_MS };
    const answer = await cluster.ask(node, asked).catch(() => null);
    if (answer?.status !== 200) return;
    this.done += 1;
    const first = Number(answer.json().first);
    if (first < before) throw new Violation('S2', `${node} was trimmed to ${before}, and begins at ${first}`);
  }
}
