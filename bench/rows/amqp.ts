/** Appends over AMQP beside those over HTTP, and what the stream of committed entries costs. */
import { connect } from 'amqplib';
import { topologyOf } from '#protocol/topology';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { EVENT } from '../load/events';
import { median } from '../load/histogram';
import { inClosedLoop, type Measured } from '../load/load';
import type { BenchContext, Row, RowResult } from '../row';
import { append, cpuNote } from './appends';

const CLIENTS = 64;
const LINES = 100;
/** Odd, so that one of them has the median. */
const ROUNDS = 3;

export const amqpAppends: Row = {
  id: 'amqp',
  title: `${CLIENTS} appends at a time over AMQP, w=2, against ${CLIENTS} HTTP clients`,
  async measure(context) {
    const log = `bench-amqp-${process.pid}`;
    const cluster = await context.newCluster(2, { APPEND_QUEUE: 'true', LOG_NAME: log });
    const publisher = await Publisher.open(context.amqpUrl, log);
    const asks = Array.from({ length: CLIENTS }, () => () => publisher.append());
    const seconds = context.seconds / 2;
    const row = await compared(context, {
      former: measuredOn(cluster, () => append(cluster, seconds)),
      now: measuredOn(cluster, () => inClosedLoop(asks, { seconds })),
    });
    await publisher.close();
    await cluster.stop();
    return { rows: [{ id: this.id, title: this.title, ...row, floor: 0.4, goal: 0.8 }] };
  },
};

export const streamCost: Row = {
  id: 'stream',
  title: 'rate kept with COMMITTED_STREAM=true',
  async measure(context) {
    const without = await context.cluster();
    const beside = await context.newCluster(2, { COMMITTED_STREAM: 'true' });
    const rows: RowResult[] = [];
    for (const [kind, lines] of [
      ['single appends', 1],
      [`bulk of ${LINES} lines`, LINES],
    ] as const) {
      context.say(kind);
      const on = (cluster: BenchCluster) =>
        measuredOn(cluster, () => append(cluster, context.seconds / 2, lines), lines);
      const row = await compared(context, { former: on(without), now: on(beside) });
      rows.push({ id: `${this.id}-${lines}`, title: `${this.title}, ${kind}`, ...row, floor: 0.8, goal: 0.9 });
    }
    await beside.stop();
    return { rows };
  },
};

/** Entries a second, all entries, and the CPU time of each node. */
interface Rated {
  readonly perSecond: number;
  readonly entries: number;
  readonly micros: readonly number[];
}

type Rate = () => Promise<Rated>;

function measuredOn(cluster: BenchCluster, act: () => Promise<Measured>, lines = 1): Rate {
  return async () => {
    const { done, cpuMicros: micros } = await cluster.withCpu(act);
    return { perSecond: done.perSecond * lines, entries: done.answers * lines, micros };
  };
}

/** Measures both by turns. The median of the ratios counts. */
async function compared(context: BenchContext, rates: { readonly former: Rate; readonly now: Rate }) {
  const pairs: { readonly former: Rated; readonly now: Rated }[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    context.say(`round ${round + 1} of ${ROUNDS}`);
    pairs.push({ former: await rates.former(), now: await rates.now() });
  }
  const value = digits(median(pairs.map(({ former, now }) => now.perSecond / former.perSecond)));
  const notes = [
    `entries/s: ${pairs.map(({ former, now }) => `${now.perSecond} against ${former.perSecond}`).join(', ')}`,
    ...(['former', 'now'] as const).map((which) => `${which}: ${cpuOf(pairs.map((pair) => pair[which]))}`),
  ];
  return { value, ratio: value, unit: '×', notes };
}

function cpuOf(rates: readonly Rated[]): string {
  const entries = rates.reduce((sum, rate) => sum + rate.entries, 0);
  const [first] = rates;
  const micros = first?.micros.map((_, node) => rates.reduce((sum, rate) => sum + (rate.micros[node] ?? 0), 0)) ?? [];
  return cpuNote(micros, entries);
}

/** Appends over one connection, as the programs of one host do. */
class Publisher {
  private readonly waiting = new Map<string, (status: number) => void>();
  private sent = 0;

  private constructor(
    private readonly send: (id: string) => void,
    readonly close: () => Promise<void>,
  ) {}

  static async open(url: string, log: string): Promise<Publisher> {
    const connection = await connect(url, { noDelay: true });
    const channel = await connection.createChannel();
    const { queue: replyTo } = await channel.assertQueue('', { exclusive: true });
    const body = Buffer.from(EVENT);
    const send = (id: string) => {
      const options = { messageId: id, persistent: true, headers: { w: 2 }, replyTo, correlationId: id };
      channel.sendToQueue(topologyOf(log).appendsQueue, body, options);
    };
    const publisher = new Publisher(send, () => connection.close());
    const take = (id: string, status: number) => publisher.waiting.get(id)?.(status);
    await channel.consume(
      replyTo,
      (answer) => take(String(answer?.properties.correlationId), Number(answer?.properties.headers?.status)),
      { noAck: true },
    );
    return publisher;
  }

  async append(): Promise<void> {
    this.sent += 1;
    const id = `${process.pid}-${this.sent}`;
    const status = await new Promise<number>((resolve) => {
      this.waiting.set(id, resolve);
      this.send(id);
    });
    this.waiting.delete(id);
    if (status !== 201) throw new Error(`an answer was ${status}`);
  }
}
