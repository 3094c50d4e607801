/** How the commands that the launcher shows are typed, in a checkout and where the package is installed. */

import { existsSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { quoted } from './broker/command';
import { ROOT } from './broker/private-node';

/** The package has the build only. */
const IS_CHECKOUT = existsSync(join(ROOT, 'tools/run.js'));

/**
 * The package that `npx replicated-log` has fetched for itself is not installed where the user is. There
 * `npx rlog` would fetch, and run, whatever has the name rlog in the registry.
 */
const IS_FETCHED = ROOT.split(sep).includes('_npx');
/** `rlog` as it is typed here. */
export const RLOG = IS_FETCHED ? 'npx --package replicated-log rlog' : 'npx rlog';

/** Starts a cluster; options follow. */
export const START = IS_CHECKOUT ? 'npm start --' : `${RLOG} up`;

export const LAB = IS_CHECKOUT ? 'npm run lab' : `${RLOG} lab`;

/** The data folder unless an option names another. */
export const DATA_DIR = 'data';

/** @returns how `rlog stop NODE` and its like are typed for the cluster in this data folder */
export function rlogFor(dataDir: string): (words: string) => string {
  const where = dataDir === resolve(DATA_DIR) ? '' : ` --data ${quoted(shownPath(dataDir))}`;
  return (words) => `${RLOG} ${words}${where}`;
}

/** As a person in this folder would say it. */
export function shownPath(path: string): string {
  const short = relative(process.cwd(), path);
  return short.startsWith('..') ? path : `./${short.replaceAll(sep, '/')}`;
}
