/** The transcripts of docs/guide.md: follows the page in order, from an empty folder and the packed tarball. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../build';
import { cloned } from './clone';
import { removeVolume, startCluster } from './cluster';
import { pasteBlock, replay, saveListings, typedLines } from './replay';
import { type Place, Running, run, until } from './terminal';

export function guidePage(): string {
  return readFileSync(join(ROOT, 'docs', 'guide.md'), 'utf8');
}

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function guide(home: string): Promise<Record<string, string>> {
  const clone = await cloned(home);
  const cwd = join(home, 'shop');
  mkdirSync(cwd);
  await run(clone, `npm pack --pack-destination ${cwd}`);
  return followGuide({ ...clone, cwd }, guidePage());
}

/** @param place a folder that holds only the tarball. Each step sees just the listings above it. */
export async function followGuide(place: Place, page: string): Promise<Record<string, string>> {
  const servers: Running[] = [];
  /** The set-up, whose output the page leaves out, and the servers, which have terminals of their own. */
  const elsewhere = async (mark: string): Promise<string | null> => {
    saveListings(page.slice(0, page.indexOf(`<!-- transcript ${mark} -->`)), place.cwd);
    const commands = typedLines(page, mark).map((line) => line.slice(2));
    const script = commands.join(' && ');
    if (mark === 'install') await install(place, script);
    else if (mark === 'start') servers.push(await startCluster(place, script));
    else if (mark === 'serve' || mark === 'skip') {
      if (mark === 'skip') await untilFailed(servers.at(-1) as Running, page);
      const service = new Running(place, script);
      servers.push(service);
      await until('the service listens', () => service.hasEnded || service.text.includes('listening'));
    } else return null;
    return pasteBlock(commands, '');
  };
  try {
    return await replay(place, page, page.match(/(?<=<!-- transcript )\S+/g) ?? [], elsewhere);
  } finally {
    for (const server of servers.toReversed()) await server.stop();
    if (servers[0] !== undefined) await removeVolume(place, servers[0]);
  }
}

/** Waits until the service has exited. @throws Error unless it has printed the error that the page quotes */
async function untilFailed(service: Running, page: string): Promise<void> {
  await until('the service exits at the invalid event', () => service.hasEnded);
  const errorIn = (text: string): string | undefined => /InvalidValueError: entry \w+ (.*)/.exec(text)?.[1];
  if (errorIn(service.text) !== errorIn(page)) throw new Error(`the guide quotes another error:\n${service.text}`);
}

async function install(place: Place, script: string): Promise<void> {
  const output = await run(place, `${script} && echo installed`);
  if (!output.endsWith('installed')) throw new Error(`the set-up of the guide failed:\n${output}`);
}
