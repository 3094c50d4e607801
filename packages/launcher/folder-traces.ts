/**
 * Recognises a folder in which a launcher has run. `rlog` asks this before most commands, so this file must
 * not import the rest of the launcher, which is slow to load.
 */
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { systemErrorCode } from '#process/system-error';

export const IGNORE_FILE = '.gitignore';
/** The first line of the launcher's own ignore file, which is the first file that a launcher writes. */
export const IGNORE_HEAD = '# The data of a replicated log, with its secrets.\n';
/** The files that show that a launcher has run in a folder which lacks that ignore file. */
const TRACES = ['log-id', 'logs/master.log', 'broker/definitions.json'];

/**
 * Returns whether a launcher has run in the folder. Nodes that were started by hand leave no such trace.
 * @throws the system error of a folder that cannot be read
 */
export async function hasHadLauncher(dataDir: string): Promise<boolean> {
  const traces = await Promise.all(TRACES.map((name) => stat(join(dataDir, name)).catch(nullIfAbsent)));
  return traces.some((trace) => trace !== null) || (await readIgnoreFile(dataDir)).startsWith(IGNORE_HEAD);
}

/** Returns the text of the folder's ignore file, or '' if there is none. */
export async function readIgnoreFile(dataDir: string): Promise<string> {
  return (await readFile(join(dataDir, IGNORE_FILE), 'utf8').catch(nullIfAbsent)) ?? '';
}

/**
 * Returns null if a path does not exist, even because one of its folders is a file. Rethrows other errors.
 */
export function nullIfAbsent(error: unknown): null {
  if (['ENOENT', 'ENOTDIR'].includes(systemErrorCode(error) ?? '')) return null;
  throw error;
}
