/**
 * Runs three promotable nodes under a mixed load with faults, for an hour or as long as was asked for, and
 * fails if a node leaks. Each interval has three parts:
 *
 * 1. Under load, one node loses its broker connections, and then the leadership is transferred. An erasure
 *    runs beside both.
 * 2. The load goes on without faults. Only this part counts for the latency, and no request may fail in it.
 * 3. The load ends, and the nodes are probed.
 *
 * A change of role frees what the former role has leaked. The faults therefore come first in each interval,
 * and the second half of the run keeps one master: only secondaries lose their connections.
 */
import { statfsSync } from 'node:fs';
import { blockBytesOf } from '#storage/disk/io/block-size';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { MachineWatch, worstPauses } from '../recorders/disturbances';
import { recorderEnv } from '../recorders/preload';
import type { BenchContext, Measurement, Row } from '../row';
import { Erasures } from '../soak/erasures';
import { Faults } from '../soak/faults';
import { expectSameLogs, probe, READERS_MAX } from '../soak/probes';
import { MEMORY_TITLE, measurementOf, type Sample, worstOf } from '../soak/results';
import { growthViolations, MIB, slotViolations, summaryOf } from '../soak/rules';
import { RATE, Workload } from '../soak/workload';
import { ALL_PROMOTABLE, untilWell } from './failover';

const GIB = 2 ** 30;
const NODES = 3;
/** An interval is a minute, or a tenth of a shorter run. */
const INTERVALS_MIN = 10;
/** The size of an entry on each node's disk, with its share of the indexes and of the consumer's output. */
const ENTRY_BYTES = 384;

interface Soak {
  readonly cluster: BenchCluster;
  readonly workload: Workload;
  readonly faults: Faults;
  /** The folder in which the nodes' recorders write. */
  readonly directory: string;
}

export const soak: Row = {
  id: 'soak',
  title: MEMORY_TITLE,
  async measure(context) {
    const directory = context.directory('soak');
    expectSpace(directory, RATE * context.soakMinutes * 60);
    const proxies = await Promise.all(Array.from({ length: NODES }, () => TcpProxy.open(context.amqpUrl)));
    try {
      const env = { ...ALL_PROMOTABLE, MAX_READERS: String(READERS_MAX), ...recorderEnv('heap', directory) };
      const cluster = await context.newCluster(NODES - 1, env, { amqpUrls: proxies.map(({ url }) => url) });
      const parts = { cluster, workload: new Workload(cluster), faults: new Faults(cluster, proxies), directory };
      return await run(context, parts).finally(() => cluster.stop());
    } finally {
      await Promise.all(proxies.map((proxy) => proxy.close()));
    }
  },
};

async function run(context: BenchContext, parts: Soak): Promise<Measurement> {
  const { cluster, workload, faults, directory } = parts;
  const minutes = context.soakMinutes;
  const count = Math.max(INTERVALS_MIN, Math.round(minutes));
  const seconds = (minutes * 60) / count;
  const samples: Sample[] = [];
  const erasures = new Erasures(cluster);
  await workload.fill();
  await erasures.store();
  for (let number = 1; number <= count; number += 1) {
    const strike = async (): Promise<void> => {
      await Promise.all([number <= count / 2 ? faults.changeMaster() : faults.spareMaster(), erasures.eraseNext()]);
    };
    const sample = { ...(await interval(parts, seconds, strike)), minute: digits((number * seconds) / 60) };
    samples.push(sample);
    const { minute, p50, p99, memoryMib, nodes } = sample;
    context.say(`${minute} of ${minutes} minutes: p50 ${p50}, p99 ${p99} ms; ${memoryMib} MiB`);
    for (const state of nodes) context.say(`  ${summaryOf(state)}`);
    expectNone(nodes.flatMap(slotViolations));
  }
  await workload.expectEachEntryOnce();
  await untilWell(cluster);
  await expectSameLogs(cluster.nodes);
  await erasures.expectErased();
  const load = [
    `${minutes} minutes of ${RATE} appends/s, w=majority; ${samples.at(-1)?.head} entries at the end`,
    `${faults.summary}, ${erasures.summary}; ${workload.tally.summary}`,
  ];
  for (const line of load) context.say(line);
  expectNone(growthViolations(samples));
  const worst = worstOf(samples);
  return measurementOf(samples, load, [`${worst.machine}; ${worstPauses(directory, cluster.nodes, worst)}`]);
}

async function interval(parts: Soak, seconds: number, strike: () => Promise<void>): Promise<Omit<Sample, 'minute'>> {
  const { cluster, workload, directory } = parts;
  const startedAt = performance.now();
  await workload.during(strike);
  // Slow faults lengthen the interval, so that the load always has time to show a leak in the new roles.
  const calmSeconds = Math.max(seconds / 2, seconds - (performance.now() - startedAt) / 1000);
  const watch = new MachineWatch();
  const from = Date.now();
  const { p50, p99 } = await workload.calmly(calmSeconds);
  const calm = { from, to: Date.now(), p50, p99, machine: watch.end() };
  const memoryMib = Math.round(Math.max(...cluster.nodes.map((node) => node.memoryBytes())) / MIB);
  const head = await (await untilWell(cluster)).position();
  const nodes = await Promise.all(cluster.nodes.map((node) => probe(node, directory)));
  return { ...calm, memoryMib, head, nodes };
}

function expectNone(violations: readonly string[]): void {
  if (violations.length > 0) throw new Error(`the soak found a leak: ${violations.join('; ')}`);
}

/** @throws Error if the disk lacks space for so many entries on each node, and half as much again */
function expectSpace(directory: string, entries: number): void {
  const stats = statfsSync(directory);
  const free = stats.bavail * blockBytesOf(stats);
  const needed = entries * ENTRY_BYTES * NODES * 1.5;
  if (free >= needed) return;
  const gib = (bytes: number) => `${(bytes / GIB).toFixed(1)} GiB`;
  const lacking = `the soak needs ${gib(needed)} in ${directory}, and ${gib(free)} are free`;
  throw new Error(`${lacking}: give fewer --minutes, or another TMPDIR`);
}
