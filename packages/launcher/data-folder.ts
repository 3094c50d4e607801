/**
 * Decides whether a folder belongs to the launcher, and claims it at the first start.
 *
 * The manual advises deleting the data folder to begin a new log, so the launcher must not move in beside
 * other files. It also keeps its folder out of Git, because the folder holds the log and the secrets of the
 * control API and of the broker.
 */
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileReason } from '#process/file-error';
import { BEGIN } from '#storage/begin-permission';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { LaunchError } from './broker/launch-error';
import { START, shownPath } from './commands';
import { hasHadLauncher, IGNORE_FILE, IGNORE_HEAD, nullIfAbsent, readIgnoreFile } from './folder-traces';
import { holdsStore } from './kept-log';

const NODE_FOLDER = /^(?:master|secondary-\d+)$/;
/** Matches the other names that the launcher creates in its folder. */
const OWN_NAME = /^(?:broker|logs|control\.json|log-id(?:\.new)?)$/;
/**
 * Matches the launcher's lock, and the files that a folder can have although its user regards it as empty.
 */
const NEGLIGIBLE = /^(?:lock|lost\+found|\.gitkeep|\.keep|\.DS_Store|Thumbs\.db|desktop\.ini)$/;
/** The ignore patterns for a folder that also holds files of the user, which Git must go on seeing. */
const OWN_PATTERNS = [IGNORE_FILE, 'broker', 'logs', 'control.json', 'log-id', 'lock', 'master', 'secondary-*'];

/**
 * Creates the folder or checks that the launcher may use it, and makes Git ignore it.
 * @throws LaunchError if the folder holds other files and no log, or else a system error
 */
export async function claimDataFolder(dataDir: string, say: (text: string) => void): Promise<void> {
  await nodeFileSystem.makeDirectory(dataDir);
  const ignored = await readIgnoreFile(dataDir);
  // An ignore file that hides everything is the usual way to keep an empty folder in a repository.
  const isNegligible = (name: string): boolean =>
    NEGLIGIBLE.test(name) || (name === IGNORE_FILE && /^\/?\*\r?$/m.test(ignored));
  const names = (await readdir(dataDir)).filter((name) => !isNegligible(name)).sort();
  const stranger = await findStranger(dataDir, names);
  if (stranger !== undefined)
    throw new LaunchError(`The folder ${shownPath(dataDir)} holds other files, such as ${JSON.stringify(stranger)}, and no log.
The log needs a folder of its own. Name a new or empty one:
  ${START} --data DIR`);
  if (ignored !== '') return;
  const isShared = names.some((name) => !OWN_NAME.test(name) && !NODE_FOLDER.test(name) && name !== IGNORE_FILE);
  const patterns = isShared ? OWN_PATTERNS.map((pattern) => `/${pattern}`) : ['*'];
  // A full disk must not keep an existing log from starting.
  await writeFile(join(dataDir, IGNORE_FILE), `${IGNORE_HEAD}${patterns.join('\n')}\n`).catch((error: unknown) =>
    say(`  ${IGNORE_FILE} could not be written: ${fileReason(error)}`),
  );
}

/** Returns the first name that keeps the launcher out of the folder, or undefined if there is none. */
async function findStranger(dataDir: string, names: readonly string[]): Promise<string | undefined> {
  if (await hasHadLauncher(dataDir)) return undefined;
  let stranger: string | undefined;
  for (const name of names) {
    const folder = join(dataDir, name);
    const inside = NODE_FOLDER.test(name) ? await readdir(folder).catch(nullIfAbsent) : null;
    if (inside !== null && (await holdsStore(folder))) return undefined;
    // `rlog begin` may have prepared a node's folder.
    if (!inside?.every((each) => each === BEGIN || NEGLIGIBLE.test(each))) stranger ??= name;
  }
  return stranger;
}
