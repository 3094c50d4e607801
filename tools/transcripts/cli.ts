/** The transcript of docs/cli.md: what `rlog` says of a running cluster. */
import { join } from 'node:path';
import { ROOT } from '../build';
import { removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, transcribe } from './terminal';

const PROGRAM = 'npx rlog';

const COMMANDS = [
  'append hello --w all',
  'stop secondary-1',
  'append waits --w all --timeout 1000',
  'start',
  'await 2 --w all',
];
/** These talk to the launcher. */
const LOCAL = ['stop', 'start'];

/** @param home an empty folder. Resolves with the transcript by the name of its mark. */
export async function cli(home: string): Promise<Record<string, string>> {
  const data = join(home, 'data');
  const place: Place = { cwd: ROOT, shown: (text) => text.trimEnd(), isTerminal: true };
  const cluster = await startCluster(place, `node tools/run.js tools/start.ts --data ${data}`);
  try {
    await untilAllVote();
    const text = await transcribe(place, async (terminal) => {
      for (const command of COMMANDS) {
        const isLocal = LOCAL.includes(command.split(' ')[0] ?? '');
        await terminal.type(`${PROGRAM} ${command}`, isLocal ? ` --data ${data}` : '');
      }
    });
    return { rlog: text };
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}
