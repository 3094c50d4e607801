/** The transcripts of README.md and docs/install.md, in a fresh clone: a step of the demo, and a first append. */
import { cloned } from './clone';
import { removeVolume, startCluster, untilAllVote } from './cluster';
import { run, transcribe } from './terminal';

/** Through a pipe, because Windows PowerShell removes double quotes from arguments. */
const APPEND = `echo '{"message": "hello", "w": 3}' | curl -s -H 'Content-Type: application/json' -d '@-' localhost:8000/messages`;

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function readme(home: string): Promise<Record<string, string>> {
  const place = await cloned(home);
  const played = await run(place, 'npm run -s demo -- blocking');
  const demo = /^ {2}> .*?(?=\n\n)/ms.exec(played)?.[0].replace(/^ {2}/gm, '');
  if (demo === undefined || !played.includes('steps passed')) throw new Error('the demo failed');
  const cluster = await startCluster(place);
  try {
    await untilAllVote();
    const text = await transcribe(place, async (terminal) => {
      await terminal.type(APPEND);
      await terminal.type('curl -s localhost:8002/messages');
    });
    return { demo, 'first-append': text };
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}
