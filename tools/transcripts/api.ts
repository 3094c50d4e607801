/**
 * The transcripts of docs/http-api.md: asks a running cluster for every path, and shows each answer with its
 * status. Long answers are cut by the command itself, so that a reader sees what was cut.
 */
import { join } from 'node:path';
import { ROOT } from '../build';
import { post, removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, type Terminal, transcribe } from './terminal';

/** Makes curl say the status. */
const STATUS = ` -w '\\n(%{http_code})\\n'`;
const MASTER = 'localhost:8000';
const SECONDARY = 'localhost:8001';
const JSON_TYPE = `-H 'Content-Type: application/json'`;

const get = (path: string, node = MASTER) => `curl -s '${node}${path}'`;
const send = (method: string, path: string, body: string, node = MASTER) =>
  `curl -s -X ${method} ${JSON_TYPE} -d '${body}' '${node}${path}'`;
/** The status is not known once the answer is cut. */
const cut = (command: string) => `${command} | head -c 400`;

/** The commands of each part of the page, in order. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  append: [
    post('{"message": "hello", "w": 2}'),
    send('POST', '/messages?w=majority&timeoutMs=5000&id=order-1', '{"message": "paid"}'),
    send('POST', '/messages', '{"message": "paid", "id": "order-1"}'),
    send('POST', '/messages', '{"message": "third", "expectedSeq": 7}'),
    `printf '%s\\n' '"a"' '{"message": "b", "id": "b"}' | curl -s -H 'Content-Type: application/x-ndjson' --data-binary @- '${MASTER}/messages?w=all'`,
    send('POST', '/messages', '{"mesage": "x", "w": 0}'),
  ],
  read: [
    get('/messages?limit=2'),
    get('/messages?id=order-1'),
    `curl -s -H 'Accept: application/x-ndjson' '${SECONDARY}/messages?from=3&minSeq=4&timeoutMs=1000'`,
    get('/messages?committed=true&linearizable=true&from=4'),
    `curl -s -m 1 -H 'Accept: text/event-stream' '${SECONDARY}/messages?from=4' || true`,
    get('/messages/1'),
    get('/messages/100'),
  ],
  entry: [get('/messages/1/replication?w=all'), get('/messages/1/history')],
  members: [
    get('/members/secondary-1'),
    get('/members/what-if?lose=master'),
    get('/members/force'),
    send('POST', '/members/transfer', '{"to": "secondary-1"}'),
    `curl -s -X DELETE ${MASTER}/members/secondary-2`,
    send('POST', '/members', '{"id": "secondary-2"}'),
  ],
  node: [
    get('/health'),
    get('/health', SECONDARY),
    get('/livez'),
    get('/readyz'),
    get('/'),
    get('/problems/no-quorum'),
    cut(get('/openapi.json')),
    cut(get('/metrics')),
  ],
  others: [
    get('/state', SECONDARY),
    `curl -s -m 1 -H 'Accept: text/event-stream' '${SECONDARY}/state' | cut -c 1-300`,
    send('POST', '/nodes/master/messages', '{"message": "through a secondary"}', SECONDARY),
    get('/nodes/secondary-2/messages?from=5'),
    send('POST', '/nodes/secondary-2/stop', '{}'),
    send('POST', '/nodes/secondary-2/start', '{}'),
  ],
  secondary: [
    send('POST', '/messages', '{"message": "x"}', SECONDARY),
    get('/faults', SECONDARY),
    send('PUT', '/faults', '{"delayMs": 100}', SECONDARY),
  ],
};

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function api(home: string): Promise<Record<string, string>> {
  const data = join(home, 'data');
  const place: Place = { cwd: ROOT, shown: (text) => text.replaceAll(data, './data').trimEnd() };
  const cluster = await startCluster(place, `node tools/run.js tools/start.ts --data ${data}`);
  try {
    await untilAllVote();
    const made: Record<string, string> = {};
    for (const [name, commands] of Object.entries(PARTS))
      made[name] = await transcribe(place, (terminal) => ask(terminal, commands));
    return made;
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}

async function ask(terminal: Terminal, commands: readonly string[]): Promise<void> {
  for (const command of commands) await terminal.type(command, /\| head|\| cut|\|\| true/.test(command) ? '' : STATUS);
}
