/**
 * The relay's rate a few milliseconds from its broker, beside plain amqplib with as many confirms
 * outstanding.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { RlogClient } from '#client/client';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { EVENT } from '../load/events';
import { medianRound } from '../load/pairs';
import type { BenchContext, Row } from '../row';

const IN_FLIGHT = 100;
const DELAY_MS = 4;
const MESSAGES = 10_000;
/** Not timed, so that neither side pays for its start. */
const WARM_UP = 2_000;
const ROUNDS = 3;

/** Publishes all messages to the exchange. @returns a function that ends it */
type Publish = (exchange: string) => Promise<() => Promise<unknown>>;

export const relay: Row = {
  id: 'relay',
  title: `rlog relay --in-flight ${IN_FLIGHT}, ${DELAY_MS} ms from the broker`,
  async measure(context) {
    const cluster = await context.newCluster(0);
    const { url } = cluster.master;
    const lines = Array.from({ length: 1_000 }, (_, at) => ({ stream: `order-${at}`, type: 'paid', message: EVENT }));
    for (let count = 0; count < MESSAGES; count += lines.length)
      await new RlogClient({ urls: [url] }).appendMany(lines);
    const proxy = await TcpProxy.open(context.amqpUrl);
    proxy.slow({ delayMs: DELAY_MS });
    const relayed: Publish = async (exchange) => {
      const args = ['relay', exchange, '--exchange', exchange, '--prefix', 'order-', '--in-flight', `${IN_FLIGHT}`];
      const env = { AMQP_URL: proxy.url, RLOG_URL: url };
      const child = spawn(process.execPath, [join(context.dist, 'packages/cli/main.js'), ...args], {
        env,
        stdio: 'ignore',
      });
      const exited = once(child, 'exit');
      return () => (child.kill() ? exited : Promise.reject(new Error('the relay has exited')));
    };
    const rounds: [number, number][] = [];
    for (let round = 0; round < ROUNDS; round += 1)
      rounds.push([
        await rateOf(context, relayed, `r${round}`),
        await rateOf(context, plainTo(proxy.url), `p${round}`),
      ]);
    await Promise.all([proxy.close(), cluster.stop()]);
    const row = { id: this.id, title: this.title, unit: 'messages/s', floor: 0.5, goal: 0.8 };
    return { rows: [{ ...row, ...medianRound(rounds, 'plain amqplib') }] };
  },
};

function plainTo(url: string): Publish {
  return async (exchange) => {
    // The relay turns Nagle's algorithm off, so its baseline must too.
    const connection = await connect(url, { noDelay: true });
    const channel = await connection.createConfirmChannel();
    let sent = 0;
    const next = (): void => {
      sent += 1;
      if (sent <= MESSAGES) channel.publish(exchange, 'order.paid', Buffer.from(EVENT), { persistent: true }, next);
    };
    for (let at = 0; at < IN_FLIGHT; at += 1) next();
    return () => channel.waitForConfirms().then(() => connection.close());
  };
}

/** Messages a second that arrive through a durable queue. */
async function rateOf({ amqpUrl }: BenchContext, publish: Publish, name: string): Promise<number> {
  const exchange = `bench-relay-${process.pid}-${name}`;
  const connection = await connect(amqpUrl);
  const channel = await connection.createChannel();
  await channel.assertExchange(exchange, 'topic', { autoDelete: true });
  await channel.assertQueue(exchange, { autoDelete: true });
  await channel.bindQueue(exchange, exchange, '#');
  let [count, since] = [0, 0];
  const received = new Promise<number>((resolve) => {
    const take = (): void => {
      count += 1;
      if (count === WARM_UP) since = performance.now();
      if (count === MESSAGES) resolve(performance.now() - since);
    };
    void channel.consume(exchange, take, { noAck: true });
  });
  const end = await publish(exchange);
  const late = once(AbortSignal.timeout(120_000), 'abort').then(() =>
    Promise.reject(new Error(`only ${count} messages arrived`)),
  );
  const ms = await Promise.race([received, late]).finally(end);
  await connection.close();
  return Math.round(((MESSAGES - WARM_UP) * 1_000) / ms);
}
