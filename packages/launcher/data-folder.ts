/**
 * Decides whether a folder belongs to the launcher, and hides it from Git.
 *
 * The manual advises deleting the data folder to begin a new log, so the launcher must not move in beside
 * other files. It also keeps its folder out of Git, because the folder holds the log and the secrets of the
 * control API and of the broker.
 */
import { appendFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileReason } from '#process/file-error';
import { BEGIN } from '#storage/begin-permission';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { LaunchError } from './broker/launch-error';
import { START, shownPath } from './commands';
import { hasHadLauncher, IGNORE_FILE, IGNORE_HEAD, nullIfAbsent, readIgnoreFile } from './folder-traces';
import { holdsStore, LOG_ID_FILE } from './kept-log';

const NODE_FOLDER = /^(?:master|secondary-\d+)$/;
/** Matches the other names that the launcher creates in its folder. */
const OWN_NAME = /^(?:broker|logs|control\.json|log-id(?:\.new)?|\.gitignore)$/;
/**
 * Matches the launcher's lock, and the files that a folder can have although its user regards it as empty.
 */
const NEGLIGIBLE = /^(?:lock|lost\+found|\.gitkeep|\.keep|\.DS_Store|Thumbs\.db|desktop\.ini)$/;
/** Matches an ignore file that hides everything, which is the usual way to keep an empty folder in Git. */
const HIDES_ALL = /^\/?\*\r?$/m;
/** The ignore patterns for a folder that also holds files of the user, which Git must go on seeing. */
const OWN_PATTERNS = ['/broker', '/logs', '/control.json', '/log-id', '/lock', '/master', '/secondary-*'];

/**
 * Creates the folder, or checks that the launcher may use it.
 * @throws LaunchError if the folder holds other files and no log, or else a system error
 */
export async function requireOwnFolder(dataDir: string): Promise<void> {
  await nodeFileSystem.makeDirectory(dataDir);
  const stranger = await findStranger(dataDir);
  if (stranger === undefined) return;
  const shown = shownPath(dataDir);
  if (await holdsStore(dataDir))
    throw new LaunchError(`The folder ${shown} holds the log of one node, but a cluster has a subfolder for each node.
To start a cluster with this log, move the folder to DIR/master, and name DIR:
  ${START} --data DIR`);
  throw new LaunchError(`The folder ${shown} holds other files, such as ${JSON.stringify(stranger)}, and no log.
The log needs a folder of its own. Name a new or empty one:
  ${START} --data DIR`);
}

/** Makes Git ignore what the launcher keeps in the folder. An ignore file of the user keeps its lines. */
export async function hideFromGit(dataDir: string, say: (text: string) => void): Promise<void> {
  try {
    const ignored = await readIgnoreFile(dataDir);
    if (ignored.includes(IGNORE_HEAD.trim()) || HIDES_ALL.test(ignored)) return;
    const isShared = (await readdir(dataDir)).some((name) => !isOwn(name) && !NEGLIGIBLE.test(name));
    const forNewFile = isShared ? [`/${IGNORE_FILE}`, ...OWN_PATTERNS] : ['*'];
    const text = ignored === '' ? IGNORE_HEAD + forNewFile.join('\n') : `\n${IGNORE_HEAD}${OWN_PATTERNS.join('\n')}`;
    await appendFile(join(dataDir, IGNORE_FILE), `${text}\n`);
  } catch (error) {
    // A full disk must not keep an existing log from starting.
    say(`  ${IGNORE_FILE} could not be written: ${fileReason(error)}`);
  }
}

function isOwn(name: string): boolean {
  return OWN_NAME.test(name) || NODE_FOLDER.test(name);
}

/** Returns the first name that keeps the launcher out of the folder, or undefined if there is none. */
async function findStranger(dataDir: string): Promise<string | undefined> {
  const names = (await readdir(dataDir)).filter((name) => !NEGLIGIBLE.test(name)).sort();
  // A folder that has lost every node still belongs to its log.
  if (names.includes(LOG_ID_FILE)) return undefined;
  const hadLauncher = await hasHadLauncher(dataDir);
  let stranger: string | undefined;
  for (const name of names) {
    const folder = join(dataDir, name);
    const inside = NODE_FOLDER.test(name) ? await readdir(folder).catch(nullIfAbsent) : null;
    if (inside !== null && (await holdsStore(folder))) return undefined;
    if (hadLauncher && isOwn(name)) continue;
    if (name === IGNORE_FILE && HIDES_ALL.test(await readIgnoreFile(dataDir))) continue;
    // `rlog begin` may have prepared a node's folder.
    if (!inside?.every((each) => each === BEGIN || NEGLIGIBLE.test(each))) stranger ??= name;
  }
  return stranger;
}
