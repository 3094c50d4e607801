/** Runs examples/orders as its README says, on three promotable nodes, and records the log and the queue. */
import { resolve } from 'node:path';
import { connect } from 'amqplib';
import { type Entry, RlogClient } from 'replicated-log';
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { PrivatePostgres, type Session } from '#tests/support/real/postgres';
import { RealProcess } from '#tests/support/real/process';

export const EXAMPLE = resolve(__dirname, '../../../examples/orders');
export const NODES = ['master', 'secondary-1', 'secondary-2'];
export const REPLICAS = ['replica-1', 'replica-2'] as const;
export const RELAY_NAME = 'orders-out';

type Part = 'service' | 'relay' | (typeof REPLICAS)[number];

export class Deployment {
  readonly log: RlogClient;
  readonly serviceUrl: string;
  /** Every committed entry, from an unfiltered tail that began before the first trim. */
  readonly copy: Entry[] = [];
  /** With duplicates, in the order of their arrival. */
  readonly queued: { seq: number; routingKey: string; message: string }[] = [];
  readonly parts = new Map<Part, RealProcess>();
  private readonly urls: string[];
  private readonly ending = new AbortController();
  private readonly cleanUps: (() => Promise<unknown>)[] = [];

  private constructor(
    private readonly cluster: RealCluster,
    readonly postgres: PrivatePostgres,
    readonly sql: Session,
    /** Of the nodes, then of the service. A restart keeps its port. */
    private readonly ports: readonly number[],
  ) {
    this.urls = ports.map((port) => `http://127.0.0.1:${port}`);
    this.serviceUrl = this.urls.pop() as string;
    this.log = new RlogClient({ urls: this.urls });
  }

  static async prepare(cluster: RealCluster): Promise<Deployment> {
    const postgres = await PrivatePostgres.start();
    await postgres.run('psql', '-X', '-v', 'ON_ERROR_STOP=1', '-f', `${EXAMPLE}/schema.sql`);
    const ports = await freePorts([...NODES, 'service'].map(() => undefined));
    return new Deployment(cluster, postgres, await postgres.session(), ports);
  }

  async start(): Promise<void> {
    await Promise.all([...NODES.map((id) => this.startNode(id)), this.recordQueue()]);
    await this.untilWhole();
    await this.cluster.untilAllVote(await this.leader());
    const copying = this.recordLog().catch((error: unknown) => process.stderr.write(`The copy ends: ${error}\n`));
    this.cleanUps.push(() => copying);
    for (const part of ['service', 'relay', ...REPLICAS] as const) this.startPart(part);
  }

  async end(): Promise<void> {
    this.ending.abort();
    for (const cleanUp of this.cleanUps) await cleanUp();
  }

  startNode(id: string): Promise<RealNode> {
    const env = { HTTP_PORT: String(this.ports[NODES.indexOf(id)]) };
    return id === 'master' ? this.cluster.startMaster(env) : this.cluster.startSecondary(id, env);
  }

  /** The cluster kills the process after the test, and shows its output after a failure. */
  startPart(name: Part): void {
    const env = {
      RLOG_URL: this.urls.join(','),
      AMQP_URL: brokerUrl(),
      DATABASE_URL: this.postgres.url,
      PGAPPNAME: name,
      PORT: new URL(this.serviceUrl).port,
    };
    const relay = ['relay', RELAY_NAME, '--exchange', this.exchange, '--prefix', 'order-'];
    const program =
      name === 'relay'
        ? { script: 'packages/cli/main.js', args: relay }
        : { dist: EXAMPLE, script: name === 'service' ? 'service.mjs' : 'projection.mjs' };
    const started = RealProcess.start({ name, env, ...program });
    this.parts.set(name, started);
    this.cluster.processes.push(started);
  }

  /** Fails if the process had already exited, because nothing else restarts it. */
  async kill(name: Part): Promise<void> {
    expect(await this.parts.get(name)?.end('SIGKILL')).toEqual({ code: null, signal: 'SIGKILL' });
  }

  leader(): Promise<RealNode> {
    const ifLeading = async (node: RealNode) => {
      expect(await node.health()).toMatchObject({ role: 'master', readOnly: false });
      return node;
    };
    return eventually('a node leads', () => Promise.any(this.cluster.nodes.map(ifLeading)));
  }

  async untilWhole(): Promise<void> {
    await eventually('all nodes are ok', async () => {
      for (const node of this.cluster.nodes) expect(await node.health()).toMatchObject({ status: 'ok' });
    });
  }

  private get exchange(): string {
    return `${this.cluster.log}-events`;
  }

  private async recordLog(): Promise<void> {
    for await (const event of this.log.tail({ from: 1, committed: true, signal: this.ending.signal })) {
      if (event.type !== 'entry') throw new Error(JSON.stringify(event));
      const { entry } = event;
      this.copy.push(entry.stream === 'padding' ? { ...entry, message: '' } : entry);
    }
  }

  private async recordQueue(): Promise<void> {
    const connection = await connect(brokerUrl(), { timeout: 10_000 });
    const channel = await connection.createChannel();
    this.cleanUps.push(() => channel.deleteExchange(this.exchange).finally(() => connection.close()));
    await channel.assertExchange(this.exchange, 'topic');
    const { queue } = await channel.assertQueue('', { exclusive: true });
    await channel.bindQueue(queue, this.exchange, '#');
    await channel.consume(queue, (delivery) => {
      if (delivery === null) return;
      const { fields, properties, content } = delivery;
      this.queued.push({ seq: properties.headers?.['rlog-seq'], routingKey: fields.routingKey, message: `${content}` });
      channel.ack(delivery);
    });
  }
}
