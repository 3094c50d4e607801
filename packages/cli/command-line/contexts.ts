/**
 * Reads and writes the saved contexts of `rlog context`.
 *
 * A context is a name for the URLs of a log's nodes and their token. All contexts are in one file in the
 * user's configuration folder (XDG Base Directory Specification). Only the user can read that file.
 */

import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { decodeText } from '#process/credential-file';
import { fileReason } from '#process/file-error';
import type { Environment } from '#process/settings';
import { systemErrorCode } from '#process/system-error';
import { WrongUse } from '../io/outcome';

export interface SavedContext {
  readonly urls: readonly string[];
  readonly token?: string;
  /** The absolute path of a file that holds the token. */
  readonly tokenFile?: string;
}

export interface Contexts {
  /** The name of the context in use, or null if none is in use. */
  readonly current: string | null;
  readonly contexts: ReadonlyMap<string, SavedContext>;
}

const NONE: Contexts = { current: null, contexts: new Map() };

/**
 * Returns the path of the contexts file, or null if the environment names no configuration or home folder.
 */
function fileIn({ XDG_CONFIG_HOME = '', HOME, USERPROFILE }: Environment): string | null {
  const home = HOME || USERPROFILE;
  const folder = isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : home && join(home, '.config');
  return folder ? join(folder, 'rlog', 'contexts.json') : null;
}

/**
 * Reads the saved contexts. A missing file counts as an empty one.
 * @throws WrongUse if the file cannot be read or parsed
 */
export async function readContexts(environment: Environment): Promise<Contexts> {
  const file = fileIn(environment);
  if (file === null) return NONE;
  try {
    const { current, contexts } = JSON.parse(decodeText(await readFile(file))) as {
      readonly current: string | null;
      readonly contexts: Readonly<Record<string, SavedContext>>;
    };
    return { current, contexts: new Map(Object.entries(contexts)) };
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return NONE;
    throw new WrongUse(`the contexts in ${file} cannot be read (${fileReason(error)}): fix or delete the file`);
  }
}

/**
 * Replaces the file atomically, so that a reader never sees a partly written file.
 * @throws WrongUse if the environment names no configuration or home folder
 */
export async function writeContexts(environment: Environment, { current, contexts }: Contexts): Promise<void> {
  const file = fileIn(environment);
  if (file === null) throw new WrongUse('there is no folder for contexts: set HOME or XDG_CONFIG_HOME');
  const text = JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2);
  const next = `${file}.${randomUUID()}`;
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  try {
    await writeFile(next, `${text}\n`, { mode: 0o600, flush: true });
    await rename(next, file);
  } finally {
    await rm(next, { force: true });
  }
}
