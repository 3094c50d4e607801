/** The Compose transcripts of docs/tutorial.md, from a fresh clone of this checkout. */
import { join } from 'node:path';
import { ROOT } from '../build';
import { post, SECONDS, texts, untilStatus } from './cluster';
import { type Place, run, type Terminal, transcribe, until } from './terminal';

/** Colours and progress are for terminals. */
export const COMPOSE = 'docker compose --progress quiet';
/** Of the cluster, with images of the present sources. */
export const UP = `${COMPOSE} up --detach --wait --build`;

/**
 * Hands over a clone in `home` whose compose services can be brought up; when `use` has settled,
 * they and their volumes are gone.
 */
export async function inClone<Made>(home: string, use: (place: Place) => Promise<Made>): Promise<Made> {
  const env = { ...process.env, FAULT_INJECTION: 'true' };
  const shown = (text: string) => text.replaceAll(home, '~').trimEnd();
  const place: Place = { cwd: join(home, 'replicated-log'), env, shown };
  await run({ cwd: home, shown }, `git clone -q ${ROOT} replicated-log`);
  try {
    return await use(place);
  } finally {
    await run(place, `${COMPOSE} down --volumes --timeout 5`);
  }
}

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export function docker(home: string): Promise<Record<string, string>> {
  return inClone(home, async (place) => {
    const start = await transcribe(place, up);
    const catchUp = await transcribe(place, (terminal) => stopAndStart(terminal, place));
    return { 'compose-start': start, 'compose-catch-up': catchUp };
  });
}

const timed = (body: string) => post(body) + SECONDS;
const textsOf = (ports: string) => `for port in ${ports}; do ${texts('$port')}; done`;

async function up(terminal: Terminal): Promise<void> {
  terminal.say('PUT /faults is disabled by default');
  terminal.show('export FAULT_INJECTION=true', '');
  await terminal.type(UP);
  await terminal.type(`docker compose ps --format 'table {{.Service}}\\t{{.Status}}\\t{{.Ports}}'`);
}

async function stopAndStart(terminal: Terminal, place: Place): Promise<void> {
  const queue = 'localhost:15672/api/queues/rlog/rlog.entries.secondary-2';
  const depth = `curl -s -u monitor:monitor ${queue} | grep -o '"messages":[0-9]*'`;
  const shows = async (port: number, text: string) => (await run(place, texts(port))).includes(text);
  await terminal.type(`${COMPOSE} stop secondary-2`);
  await untilStatus('secondary-2', 'Unhealthy');
  await terminal.type(timed('{"message": "Msg1", "w": 1}'));
  await terminal.type(timed('{"message": "Msg2", "w": 2}'));
  terminal.leave(timed('{"message": "Msg3", "w": 3}'), 'the client that waited');
  await until('Msg3 waits', () => shows(8000, 'Msg3'));
  await terminal.type(timed('{"message": "Msg4", "w": 1}'));
  await until('secondary-1 has Msg4', () => shows(8001, 'Msg4'));
  await terminal.type(textsOf('8000 8001'));
  terminal.say('the queue depth, as in the management UI');
  await until('the backlog is seen', async () => Number((await run(place, depth)).split(':')[1]) >= 4);
  await terminal.type(depth);
  terminal.say('secondary-2 restarts and catches up, and the waiting client gets its 201');
  await terminal.type(`${COMPOSE} start secondary-2`);
  await terminal.collect();
  await terminal.type(texts(8002));
  await until('the backlog is gone', async () => (await run(place, depth)) === '"messages":0');
  await terminal.type(depth);
}
