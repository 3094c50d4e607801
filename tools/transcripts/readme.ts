/** The transcript of README.md: an append and a read after `npm ci && npm start` in a fresh clone. */
import { cloned } from './clone';
import { post, removeVolume, startCluster, untilAllVote } from './cluster';
import { transcribe } from './terminal';

/** @param home an empty folder. Resolves with the transcript by the name of its mark. */
export async function readme(home: string): Promise<Record<string, string>> {
  const place = await cloned(home);
  const cluster = await startCluster(place);
  try {
    await untilAllVote();
    const text = await transcribe(place, async (terminal) => {
      await terminal.type(post('{"message": "hello", "w": 3}'));
      await terminal.type('curl -s localhost:8002/messages');
    });
    return { 'first-append': text };
  } finally {
    await cluster.stop();
    await removeVolume(place, cluster);
  }
}
