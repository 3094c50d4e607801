/** The transcripts of docs/tutorial.md: the walk-throughs, in a fresh clone of this checkout. */
import { cloned } from './clone';
import {
  EQUAL,
  faults,
  health,
  pidOf,
  post,
  removeVolume,
  SECONDS,
  startAgain,
  startCluster,
  texts,
  textsFrom,
  untilAllVote,
  untilStatus,
} from './cluster';
import { type Place, Running, run, type Terminal, transcribe, until } from './terminal';

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function tutorial(home: string): Promise<Record<string, string>> {
  const place = await cloned(home);
  const cluster = await startCluster(place);
  const typed = { ...place, isTerminal: true };
  const made: Record<string, string> = { start: place.shown(cluster.text.slice(cluster.text.indexOf('Setting up'))) };
  try {
    made.blocking = await transcribe(typed, blocking);
    made['write-concerns'] = await transcribe(typed, writeConcerns);
    for (const port of [8001, 8002]) await run(place, faults(port, '{"delayMs": 0}'));
    made['catch-up'] = await transcribe(typed, (terminal) => catchUp(terminal, place, cluster));
    made.heartbeats = await transcribe(typed, (terminal) => heartbeats(terminal, cluster));
    made.quorum = await transcribe(typed, (terminal) => quorum(terminal, cluster));
    await cluster.stop();
    const equals = await startCluster(place, EQUAL);
    try {
      made.equal = await transcribe(typed, (terminal) => succession(terminal, equals));
    } finally {
      await equals.stop();
    }
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
  return { ...made, echo: await transcribe(place, (terminal) => echo(terminal, place)) };
}

const ROLES = `for port in 8000 8001 8002; do curl -s localhost:$port/health | grep -o '"node".*"role":"[a-z]*"'; done`;

async function succession(terminal: Terminal, cluster: Running): Promise<void> {
  const append = (message: string) =>
    `curl -sfL --retry 9 --retry-connrefused -H 'Content-Type: application/json' -d '{"message": "${message}", "id": "${message}"}' localhost:8001/messages`;
  await untilAllVote();
  const { head } = await health();
  terminal.say('clients can contact any node and follow its redirect');
  await terminal.type(append('one'));
  await terminal.type(ROLES);
  await terminal.type(`kill -9 ${pidOf(cluster, 'master')}    # the master`);
  await terminal.type(append('two'));
  await terminal.type(ROLES);
  terminal.say('the former master rejoins as a secondary and catches up');
  await terminal.type(startAgain(cluster));
  await until('the former master follows', async () => (await health()).status === 'ok');
  await terminal.type(ROLES);
  await terminal.type(textsFrom(8000, head + 1));
  terminal.say('transfer leadership, as before planned maintenance');
  await terminal.type(
    `curl -sL -X POST -H 'Content-Type: application/json' -d '{"to": "master"}' localhost:8001/members/transfer`,
  );
}

async function echo(terminal: Terminal, place: Place): Promise<void> {
  const server = new Running(place, 'npm run --silent echo:server');
  await until('the echo server listens', () => server.text.includes('listening'));
  terminal.show('npm run echo:server &', place.shown(server.text));
  await terminal.type('npm run --silent echo:client -- "hello"');
  await server.stop('SIGTERM');
}

async function blocking(terminal: Terminal): Promise<void> {
  await terminal.type(post('{"message": "first"}'), SECONDS);
  await terminal.type(faults(8002, '{"delayMs": 2000}'));
  await terminal.type(post('{"message": "second"}'), SECONDS);
  await terminal.type(faults(8002, '{"delayMs": 0}'));
}

async function writeConcerns(terminal: Terminal): Promise<void> {
  await terminal.type(faults(8001, '{"delayMs": 1000}'));
  await terminal.type(faults(8002, '{"delayMs": 3000}'));
  await terminal.type(post('{"message": "one", "w": 1}'), SECONDS);
  terminal.say('meanwhile the nodes differ: each shows a prefix of the same order');
  await terminal.type(texts(8000));
  await terminal.type(texts(8001));
  await terminal.type(post('{"message": "two", "w": 2}'), SECONDS);
  await terminal.type(post('{"message": "three", "w": 3}'), SECONDS);
  await terminal.type(texts(8002));
  terminal.say('a retry is deduplicated; the same id with another message is rejected');
  await terminal.type(post('{"message": "paid", "id": "order-17", "w": 1}'));
  await terminal.type(post('{"message": "paid", "id": "order-17", "w": 1}'));
  await terminal.type(post('{"message": "unpaid", "id": "order-17", "w": 1}'));
}

async function catchUp(terminal: Terminal, place: Place, cluster: Running): Promise<void> {
  await terminal.type(`kill ${pidOf(cluster, 'secondary-2')}        # secondary-2`);
  await untilStatus('secondary-2', 'Unhealthy');
  await terminal.type(post('{"message": "Msg1", "w": 1}'));
  await terminal.type(post('{"message": "Msg2", "w": 2}'));
  terminal.leave(post('{"message": "Msg3", "w": 3}'), 'the client that waited: Msg3');
  await until('Msg3 waits', async () => (await run(place, texts(8000))).includes('Msg3'));
  await terminal.type(post('{"message": "Msg4", "w": 1}'));
  await terminal.type(texts(8000));
  terminal.say('secondary-2 restarts and catches up, and the waiting client gets its 201');
  await terminal.type(startAgain(cluster));
  await terminal.collect();
  await terminal.type(texts(8002));
  terminal.say('inject failures, losses, duplicates and reordering: the logs still end up identical');
  await terminal.type(faults(8001, '{"failRate": 0.3, "dropRate": 0.3, "duplicateRate": 0.3, "reorderRate": 0.3}'));
  const fifty = `for i in $(seq 1 50); do ${post('{"message": "x", "w": 1}')} > /dev/null; done`;
  await terminal.type(`${fifty}; ${post('{"message": "last", "w": 3}')}`);
  await terminal.type('for port in 8000 8001 8002; do curl -s localhost:$port/messages | md5sum; done');
  await run(place, faults(8001, '{"failRate": 0, "dropRate": 0, "duplicateRate": 0, "reorderRate": 0}'));
}

async function heartbeats(terminal: Terminal, cluster: Running): Promise<void> {
  const show = `curl -s localhost:8000/health | grep -o '"id":"secondary-1","status":"[A-Za-z]*"'`;
  await untilAllVote();
  await terminal.type(show);
  await terminal.type(`kill -9 ${pidOf(cluster, 'secondary-1')}     # secondary-1`);
  await untilStatus('secondary-1', 'Suspected');
  await terminal.type(show);
  await untilStatus('secondary-1', 'Unhealthy');
  await terminal.type(show);
  const asked = Date.now();
  await terminal.type(startAgain(cluster));
  await untilStatus('secondary-1', 'Healthy');
  terminal.say(`${((Date.now() - asked) / 1000).toFixed(1)} s later`);
  await terminal.type(show);
}

async function quorum(terminal: Terminal, cluster: Running): Promise<void> {
  await untilAllVote();
  const pids = ['secondary-1', 'secondary-2'].map((node) => pidOf(cluster, node));
  await terminal.type(`kill ${pids.join(' ')}    # both secondaries`);
  await until('the log is read-only', async () => (await health()).status === 'read-only');
  await terminal.type(post('{"message": "refused", "w": 1}'));
  terminal.say('reads still work');
  await terminal.type(`curl -s 'localhost:8000/messages?limit=1'`);
  await terminal.type(startAgain(cluster));
  await until('there is a quorum again', async () => (await health()).status !== 'read-only');
  await terminal.type(post('{"message": "taken", "w": 2}'));
  await terminal.type(`curl -s localhost:8000/messages | grep -c '"refused"'`);
}
