/**
 * A read model from the stream of committed entries, over AMQP: counts the longer words of all messages.
 *
 *     COMMITTED_STREAM=true npm start
 *     node examples/words.mjs [FILE]               FILE keeps the counts; words.json when left out
 *
 * The counts and the position are saved together, in one file that is replaced as a whole. However
 * the program ends, it continues where it was, and counts each entry once.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import amqp from 'amqplib';

const url = process.env.AMQP_URL ?? 'amqp://rlog:rlog@127.0.0.1:5690';
const stream = `${process.env.LOG_NAME ?? 'rlog'}.committed`;
const file = process.argv[2] ?? 'words.json';

/** `counts` has pairs of a word and its number. */
let model = { log: null, seq: 0, offset: 'first', counts: [] };
if (existsSync(file)) model = JSON.parse(readFileSync(file, 'utf8'));

function take({ content, properties: { headers } }) {
  const { seq, log, 'x-stream-offset': offset } = headers;
  const { ts, message } = JSON.parse(content);
  // The stream repeats some entries. With another `log` the seqs may begin anew, but restored entries keep
  // their time.
  if (seq <= model.seq && (log === model.log || ts <= model.ts)) return;
  if (seq <= model.seq) console.error(`The log was reset: entries ${seq} to ${model.seq} stay in the counts.`);
  if (seq > model.seq + 1) console.error(`Entries ${model.seq + 1} to ${seq - 1} are not in the stream.`);
  const counts = new Map(model.counts);
  for (const word of message.match(/\p{L}{4,}/gu) ?? []) counts.set(word, (counts.get(word) ?? 0) + 1);
  model = { log, seq, ts, offset, counts: [...counts] };
  writeFileSync(`${file}.new`, JSON.stringify(model));
  renameSync(`${file}.new`, file);
  const top = model.counts.sort(([, a], [, b]) => b - a).slice(0, 5);
  console.log(`${seq} entries: ${top.map(([word, count]) => `${word} ${count}`).join(', ')}`);
}

const fail = ({ code, message }) => {
  const isOff = code === 404;
  console.error(isOff ? `There is no stream ${stream}: start the log with COMMITTED_STREAM=true` : message);
  process.exit(1);
};

const connection = await amqp.connect(url).catch(fail);
connection.on('error', fail);

/** A rebuilt stream, as after an erasure, has another entry at the saved offset, or none. */
async function isOffsetValid() {
  const probe = await connection.createChannel();
  await probe.prefetch(1);
  const found = await new Promise((resolve) => {
    probe.consume(stream, resolve, { arguments: { 'x-stream-offset': model.offset } }).catch(fail);
    // RabbitMQ does not report an offset beyond the end. A slow answer only costs a replay.
    setTimeout(resolve, 2_000);
  });
  await probe.close();
  const { log, seq } = found?.properties.headers ?? {};
  return log === model.log && seq === model.seq;
}

if (model.log !== null && !(await isOffsetValid())) model.offset = 'first';
const channel = await connection.createChannel();
await channel.prefetch(100);
const read = (message) => {
  if (message === null) fail({ message: `The stream ${stream} was deleted: start this program again` });
  take(message);
  channel.ack(message);
};
await channel.consume(stream, read, { arguments: { 'x-stream-offset': model.offset } });
