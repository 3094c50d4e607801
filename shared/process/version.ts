/** Finds the folder and the version of this program's package. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * The version in the nearest package.json that has one. dist/package.json has no version, so for compiled
 * files the search continues above `dist`.
 */
export const VERSION = versionAbove(__dirname);

function versionAbove(folder: string): string {
  const at = packageFolderOf(folder);
  const { version } = JSON.parse(readFileSync(join(at, 'package.json'), 'utf8')) as { version?: unknown };
  return typeof version === 'string' ? version : versionAbove(dirname(at));
}

/**
 * Returns the nearest folder at or above `folder` that has a package.json. For compiled files, bundled or
 * not, this is `dist`. For source files it is the checkout.
 *
 * @throws Error if there is no such folder
 */
export function packageFolderOf(folder: string): string {
  if (existsSync(join(folder, 'package.json'))) return folder;
  if (dirname(folder) === folder) throw new Error(`there is no package.json above ${__dirname}`);
  return packageFolderOf(dirname(folder));
}
