/**
 * What the rows of one run share: the broker, a cluster of two secondaries, the limits. All of it
 * is gone when the run is over.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { BenchCluster, type ClusterOptions } from '../cluster';
import { rawStream } from '../limits/raw-server';
import type { Options } from '../options';
import type { BenchContext, LimitMeasured, Variant } from '../row';
import { appendRequests } from './events';
import { type HttpConnection, targetOf } from './http-connection';
import { openAll } from './load';

const CLIENTS = 64;
/** Few enough for groups of one or two entries. */
const WARMING_CLIENTS = 4;

/**
 * A number of appends and not of seconds: what is compiled late on a busy machine would be measured
 * as slow. The master runs most of its code for each entry, a secondary for each group, and 64
 * clients put some 30 entries into one: with them alone the secondaries would still be compiling.
 */
export async function warmUp(cluster: BenchCluster, appends: number): Promise<void> {
  for (const clients of [CLIENTS, WARMING_CLIENTS]) await append(cluster, appends, clients);
}

async function append(cluster: BenchCluster, appends: number, clients: number): Promise<void> {
  const request = appendRequests();
  const connections = await openAll(targetOf(cluster.master.url), clients);
  let left = appends;
  const appendOn = async (connection: HttpConnection) => {
    for (; left > 0; left -= 1) await connection.ask(request(0));
    connection.close();
  };
  await Promise.all(connections.map(appendOn));
}

export class BenchSession implements BenchContext {
  readonly isQuick: boolean;
  readonly dist: string;
  readonly otherDist: string | null;
  readonly seconds: number;
  readonly soakMinutes: number;
  private readonly scratch = mkdtempSync(join(tmpdir(), 'rlog-bench-'));
  private readonly clusters: BenchCluster[] = [];
  private shared: Promise<BenchCluster> | null = null;

  constructor(
    readonly amqpUrl: string,
    private readonly options: Options,
    readonly say: (text: string) => void,
  ) {
    this.isQuick = options.isQuick;
    this.dist = options.dist;
    this.otherDist = options.otherDist;
    this.seconds = options.seconds;
    this.soakMinutes = options.minutes;
  }

  cluster(): Promise<BenchCluster> {
    this.shared ??= this.createCluster(2, { profileDir: this.options.profile ?? undefined });
    return this.shared;
  }

  newCluster(
    secondaries: number,
    env: Readonly<Record<string, string>> = {},
    variant: Variant = {},
  ): Promise<BenchCluster> {
    return this.createCluster(secondaries, { env, ...variant });
  }

  directory(name: string): string {
    const path = join(this.scratch, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  rawStream(): Promise<LimitMeasured> {
    return rawStream(this.isQuick ? 300_000 : 1_000_000);
  }

  /** Stops whatever still runs. */
  async end(): Promise<void> {
    await Promise.all(this.clusters.map((cluster) => cluster.stop()));
    rmSync(this.scratch, { recursive: true, force: true });
  }

  private async createCluster(
    secondaries: number,
    { isCold = false, ...more }: Pick<ClusterOptions, 'env' | 'profileDir'> & Variant,
  ): Promise<BenchCluster> {
    const number = this.clusters.length + 1;
    const { dist } = this;
    // No other session's: two may share a broker.
    const logName = `${basename(this.scratch)}-${number}`;
    const directory = this.directory(`cluster-${number}`);
    const cluster = new BenchCluster({ amqpUrl: this.amqpUrl, dist, directory, logName, secondaries, ...more });
    this.clusters.push(cluster);
    await cluster.start();
    if (!isCold) await warmUp(cluster, this.isQuick ? 3_000 : 8_000);
    return cluster;
  }
}
