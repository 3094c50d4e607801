/** The transcripts of docs/tutorial.md: follows the page in order, on one log, as its reader does. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../build';
import { cloned } from './clone';
import { removeVolume, startCluster } from './cluster';
import { pasteBlock, replay, saveListings, typedLines } from './replay';
import { type Place, Running, until } from './terminal';

/** The transcripts that quote the first terminal, and the lines that each one takes from it. */
const QUOTES: Readonly<Record<string, RegExp>> = {
  'blocking-log': /^.* seq=2\b.*/gm,
  'retry-log': /^secondary-1 .* seq=6\b.*/gm,
  'order-log': /^secondary-2 .* seq=[89]\b.*/gm,
};

export function tutorialPage(): string {
  return readFileSync(join(ROOT, 'docs', 'tutorial.md'), 'utf8');
}

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function tutorial(home: string): Promise<Record<string, string>> {
  return follow(await cloned(home), tutorialPage());
}

/** Runs every transcript but those of Compose, in order. Resolves with them by their marks. */
export async function follow(place: Place, page: string): Promise<Record<string, string>> {
  const marks = page.match(/(?<=<!-- transcript )(?!compose-)\S+/g)?.filter((mark) => !(mark in QUOTES)) ?? [];
  const starts: Running[] = [];
  const echoServers: Running[] = [];
  /** Servers have terminals of their own. Each `npm start` follows a Ctrl-C. */
  const serve = async (mark: string): Promise<string | null> => {
    const command = typedLines(page, mark)[0]?.slice(2) ?? '';
    if (command.includes('echo:server')) {
      const server = new Running(place, command);
      echoServers.push(server);
      await until('the echo server listens', () => server.text.includes('http.listening'));
      return pasteBlock([command], '');
    }
    if (!command.includes('npm start')) return null;
    await starts.at(-1)?.stop();
    const cluster = await startCluster(place, command);
    const isFirst = starts.push(cluster) === 1;
    const table = place.shown(nodeTable(cluster.text));
    return pasteBlock([command], isFirst ? table : '');
  };
  saveListings(page, place.cwd);
  try {
    const made = await replay(place, page, marks, serve);
    for (const [mark, lines] of Object.entries(QUOTES)) made[mark] = quote(starts[0]?.text ?? '', lines);
    return made;
  } finally {
    const last = starts.at(-1);
    for (const server of [last, ...echoServers]) await server?.stop();
    if (last !== undefined) await removeVolume(place, last);
  }
}

function nodeTable(greeting: string): string {
  const table = /^ {2}node +URL.*?(?=\n {2}data )/ms.exec(greeting)?.[0];
  if (table === undefined || table.includes('not ready')) throw new Error('npm start did not bring up every node');
  return table;
}

/** The matching lines, without those that repeat an earlier one at another time. */
function quote(terminal: string, wanted: RegExp): string {
  const lines = terminal.match(wanted) ?? [];
  const events = lines.map((line) => line.replace(/\[[\d:.]+\]/, ''));
  return lines.filter((_, at) => events.indexOf(events[at] ?? '') === at).join('\n');
}
