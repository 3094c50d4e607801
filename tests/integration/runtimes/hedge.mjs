/** Appends and reads at an address that leaves each call's first request unanswered. It must exit unaided. */
import process from 'node:process';
import { RlogClient } from 'replicated-log';

const [url, stream] = process.argv.slice(2);
const log = new RlogClient({ urls: [url] });
await log.append('m', { stream, w: 'all' });
const { version } = await log.streamInfo(stream);
process.stdout.write(`${JSON.stringify({ version })}\n`);
