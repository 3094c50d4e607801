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
  // The stream repeats some entries. With another `log` the seqs may begin anew.
  if (log === model.log && seq <= model.seq) return;
  if (seq <= model.seq) console.error(`The log was reset: entries ${seq} to ${model.seq} stay in the counts.`);
  if (seq > model.seq + 1) console.error(`Entries ${model.seq + 1} to ${seq - 1} are not in the stream.`);
  const counts = new Map(model.counts);
  for (const word of JSON.parse(content).message.match(/\p{L}{4,}/gu) ?? [])
    counts.set(word, (counts.get(word) ?? 0) + 1);
  model = { log, seq, offset, counts: [...counts] };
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
const channel = await connection.createChannel();
await channel.prefetch(100);
const read = (message) => {
  take(message);
  channel.ack(message);
};
await channel.consume(stream, read, { arguments: { 'x-stream-offset': model.offset } });
