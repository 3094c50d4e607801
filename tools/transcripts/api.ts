/** The transcripts of docs/http-api.md: requests to a running cluster, each with its response and status. */
import { join } from 'node:path';
import { ROOT } from '../build';
import { post, removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, type Terminal, transcribe } from './terminal';

/** Makes curl say the status. */
const STATUS = ` -w '\\n(%{http_code})\\n'`;
const MASTER = 'localhost:8000';
const SECONDARY = 'localhost:8001';

const get = (path: string, node = MASTER) => `curl -s '${node}${path}'`;
const lines = (items: string, query: string) =>
  `printf '%s\\n' ${items} | curl -s -H 'Content-Type: application/x-ndjson' --data-binary @- '${MASTER}/messages?${query}'`;

/** The commands of each part of the page, in order. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  append: [
    post('{"message": "paid", "id": "order-1", "w": "majority"}'),
    post('{"message": "shipped", "expectedSeq": 7}'),
  ],
  bulk: [lines(`'"a"' '{"message": "b", "id": "b"}'`, 'w=all')],
  separate: [lines(`'"c"' '{"message": "x", "id": "b"}'`, 'atomic=false')],
  read: [get('/messages?from=3&minSeq=4&timeoutMs=1000', SECONDARY)],
  events: [`curl -s -m 1 -H 'Accept: text/event-stream' '${SECONDARY}/messages?from=4' || true`],
  replication: [get('/messages/1/replication?w=all')],
  history: [get('/messages/1/history')],
  member: [get('/members/secondary-1')],
  health: [get('/health')],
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
  for (const command of commands) await terminal.type(command, command.endsWith('|| true') ? '' : STATUS);
}
