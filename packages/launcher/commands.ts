/**
 * Spells the commands that the launcher suggests to the user. They differ between a checkout, an installed
 * package and a package that npx has fetched.
 */

import { existsSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { quoted } from './broker/command';
import { ROOT } from './broker/private-node';

/**
 * True in a checkout of the repository. The package contains only the build, which has no `tools/run.js` at
 * its root.
 */
const IS_CHECKOUT = existsSync(join(ROOT, 'tools/run.js'));

/**
 * True if `npx replicated-log` has fetched the package into npx's cache. The package is then not installed in
 * the user's folder, so `npx rlog` would fetch and run whatever has the name rlog in the registry.
 */
const IS_FETCHED = ROOT.split(sep).includes('_npx');
/** The command that runs `rlog` from the user's folder. */
export const RLOG = IS_FETCHED ? 'npx --package replicated-log rlog' : 'npx rlog';

/** The command that starts a cluster. Options can be appended to it. */
export const START = IS_CHECKOUT ? 'npm start --' : `${RLOG} up`;

export const LAB = IS_CHECKOUT ? 'npm run lab' : `${RLOG} lab`;

/** The default of `--data`. */
export const DATA_DIR = 'data';

/**
 * Returns a function that turns words such as `stop NODE` into the full `rlog` command for the cluster in
 * `dataDir`.
 */
export function rlogFor(dataDir: string): (words: string) => string {
  const where = dataDir === resolve(DATA_DIR) ? '' : ` --data ${quoted(shownPath(dataDir))}`;
  return (words) => `${RLOG} ${words}${where}`;
}

/** Returns the path for display: relative if it lies below the working directory, and otherwise unchanged. */
export function shownPath(path: string): string {
  const short = relative(process.cwd(), path);
  return short.startsWith('..') ? path : `./${short.replaceAll(sep, '/')}`;
}
