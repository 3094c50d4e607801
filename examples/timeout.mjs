/** Releases a seat that is still held after HOLD_MS. `rlog relay` feeds the exchange; see README.md. */
import { connect } from 'amqplib';
import { RlogClient } from 'replicated-log';

const { RLOG_URL = 'http://127.0.0.1:8000', AMQP_URL = 'amqp://rlog:rlog@127.0.0.1:5690' } = process.env;
const { EXCHANGE = 'events', HOLD_MS = '10000' } = process.env;
const log = new RlogClient({ urls: RLOG_URL.split(',') });
const channel = await (await connect(AMQP_URL)).createChannel();

// Nothing consumes the first queue, so each message expires there and moves to the second.
const [waiting, due] = [`${EXCHANGE}.holds.waiting`, `${EXCHANGE}.holds.due`];
await channel.assertExchange(EXCHANGE, 'topic');
await channel.assertQueue(due);
await channel.assertQueue(waiting, { messageTtl: Number(HOLD_MS), deadLetterExchange: '', deadLetterRoutingKey: due });
await channel.bindQueue(waiting, EXCHANGE, 'seat.held');

await channel.prefetch(100);
await channel.consume(due, async (message) => {
  const { 'rlog-stream': stream, 'rlog-version': held } = message.properties.headers;
  // A later entry has ended this hold, so a duplicate delivery does nothing either.
  const { receipt } = await log.update({
    streams: [stream],
    initial: () => 0,
    evolve: (_, { version }) => version,
    decide: ([version]) => (version === held ? [{ type: 'released', message: '' }] : []),
  });
  console.log(stream, receipt === null ? 'is no longer held' : 'is released');
  channel.ack(message);
});
console.log('waiting for holds');
