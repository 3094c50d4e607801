/**
 * Transactional outbox: brings messages from a database into the log, each exactly once.
 *
 *     node examples/outbox/relay.mjs [FILE]        FILE is the database; shop.db when left out
 *
 * The relay may die between the append and the note that it is done. It then appends the message
 * again, with the same id, and the log answers with the entry that is there.
 */
import { RlogClient, RlogError } from 'replicated-log';
import { Shop } from './shop.mjs';

const log = new RlogClient({ urls: (process.env.RLOG_URL ?? 'http://127.0.0.1:8000').split(',') });
const shop = new Shop(process.argv[2]);

async function relay(afterAppend = () => undefined) {
  for (const { id, message } of shop.outbox()) {
    const { seq } = await log.append(message, { id, w: 'majority' });
    console.log(`entry ${seq}: ${message}`);
    await afterAppend();
    shop.noteAppended(id);
  }
}

for (const item of ['tea', 'a kettle', 'two cups']) shop.order(item);

const crash = new Error('The relay dies here, before it has noted that. It starts again:');
try {
  await relay(() => Promise.reject(crash)).catch((error) => {
    if (error !== crash) throw error;
    console.log(error.message);
  });
  await relay();
} catch (error) {
  console.error(error instanceof RlogError ? `${error.message}. The orders wait in the outbox.` : error);
  process.exitCode = 1;
}
