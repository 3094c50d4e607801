/** Slow disks and narrow links, of one node or of all. A slow disk may also meet the loss of the master. */
import { setTimeout as pause } from 'node:timers/promises';
import { setPace } from '#tests/support/real/disk-pace';
import type { ChaosParts, ChaosView } from '../view';
import type { Struck } from './fault';

const ALL_RATE = 0.5;
const FAILOVER_RATE = 0.4;
const ANSWER_MS = 5_000;

export class SlowFaults {
  constructor(
    private readonly parts: ChaosParts,
    private readonly view: ChaosView,
  ) {}

  async slowDisks(one: string): Promise<Struck> {
    const { cluster, random } = this.parts;
    const { nodes, node } = this.draw(one);
    const pace = { syncMs: 200 + random.below(1_800), bytesPerMs: 500 + random.below(10_000) };
    const before = await this.syncSecondsOf(nodes);
    for (const each of nodes) setPace(cluster.paceFileOf(each), pace);
    await pause(3_000 + random.below(5_000));
    const isSeen = 1000 * ((await this.syncSecondsOf(nodes)) - before) >= pace.syncMs;
    if (random.chance(FAILOVER_RATE)) {
      const master = this.view.holder();
      await cluster.kill(master);
      await pause(2_000 + random.below(6_000));
      await cluster.start(master);
    }
    for (const each of nodes) setPace(cluster.paceFileOf(each), {});
    return { node, isSeen };
  }

  async narrowLinks(one: string): Promise<Struck> {
    const { cluster, random } = this.parts;
    const { nodes, node } = this.draw(one);
    const proxies = nodes.flatMap((each) => cluster.proxiesOf(each));
    const bytesPerSecond = 20_000 + random.below(300_000);
    const lasted = pause(4_000 + random.below(6_000));
    for (const proxy of proxies) proxy.slow({ bytesPerSecond });
    const isSeen = await this.view.seen(() => proxies.some(({ isBacklogged }) => isBacklogged));
    await lasted;
    for (const proxy of proxies) proxy.heal();
    return { node, isSeen };
  }

  private draw(one: string): { readonly nodes: readonly string[]; readonly node: string } {
    const { cluster, random } = this.parts;
    return random.chance(ALL_RATE) ? { nodes: cluster.cast.nodes, node: 'all' } : { nodes: [one], node: one };
  }

  /** The time that these nodes report to have spent in syncs. */
  private async syncSecondsOf(nodes: readonly string[]): Promise<number> {
    const asked = { path: '/metrics', withinMs: ANSWER_MS };
    const answers = await Promise.all(nodes.map((node) => this.parts.cluster.ask(node, asked).catch(() => null)));
    const sums = answers.map((answer) => /^rlog_store_sync_duration_seconds_sum\S* (\S+)$/m.exec(answer?.text ?? ''));
    return sums.reduce((total, sum) => total + Number(sum?.[1] ?? 0), 0);
  }
}
