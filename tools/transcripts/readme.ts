/**
 * The transcripts of README.md: `npm ci && npm start` in a fresh clone, a first use of `rlog`, and the
 * same log when its master is killed.
 */
import { cloned } from './clone';
import { EQUAL, pidOf, removeVolume, startCluster, stateOf, untilAllVote } from './cluster';
import { type Running, type Terminal, transcribe, until } from './terminal';

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function readme(home: string): Promise<Record<string, string>> {
  const place = await cloned(home);
  const cluster = await startCluster(place);
  const greeting = cluster.text.slice(cluster.text.indexOf('Setting up'));
  const typed = { ...place, isTerminal: true };
  try {
    await untilAllVote();
    const tour = await transcribe(typed, use);
    await cluster.stop();
    const equals = await startCluster(place, EQUAL);
    try {
      const master = await transcribe(typed, (terminal) => loseMaster(terminal, equals));
      return { start: place.shown(greeting), tour, master };
    } finally {
      await equals.stop();
    }
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}

async function loseMaster(terminal: Terminal, cluster: Running): Promise<void> {
  await untilAllVote();
  terminal.say(`the same log again, by ${EQUAL}`);
  await terminal.type('npx rlog append "the master lives"');
  await terminal.type(`kill -9 ${pidOf(cluster, 'master')}    # the master`);
  await terminal.type('npx rlog append "another leads"');
  await terminal.type('npx rlog status');
  terminal.say('it comes back as a secondary');
  await terminal.type('npx rlog start');
  await terminal.type('npx rlog await 4 --w all');
  await terminal.type('npx rlog tail --url http://127.0.0.1:8000');
}

async function use(terminal: Terminal): Promise<void> {
  terminal.say('in another terminal, in the same folder');
  await terminal.type('npx rlog append hello --w all');
  await terminal.type('npx rlog stop secondary-2');
  await terminal.type('npx rlog append world --w 2');
  await until('its queue was counted', async () => (await stateOf('secondary-2'))?.queue?.messages === 1);
  await terminal.type('npx rlog status');
  await terminal.type('npx rlog members what-if secondary-1');
  await terminal.type('npx rlog start');
  await terminal.type('npx rlog await 2 --w all');
  await terminal.type('npx rlog tail --url http://127.0.0.1:8002');
}
