/** Finds the folder and the version of this program's package, and the version of Node that it needs. */
import { existsSync, readFileSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';

interface Manifest {
  readonly version: string;
  /** `node` is `>=` and a version. */
  readonly engines: { readonly node: string };
}

const MANIFEST = manifestAbove(__dirname);

export const VERSION = MANIFEST.version;

/**
 * Exits with `exitCode` if Node's major version is lower than the package requires. npm only warns of that,
 * and the program would otherwise fail at its first use of a newer feature, or get a wrong result from an
 * older one. An earlier release of the required major version is accepted, because it lacks only fixes.
 */
export function refuseOldNode(exitCode: number): void {
  const needed = MANIFEST.engines.node;
  const { node } = process.versions;
  if (Number.parseInt(node, 10) >= Number.parseInt(needed.replace('>=', ''), 10)) return;
  writeSync(process.stderr.fd, `This is Node ${node}, and ${needed} is needed.\n`);
  process.exit(exitCode);
}

/**
 * Returns the nearest package.json that has a version. dist/package.json has none, so for compiled files the
 * search continues above `dist`.
 */
function manifestAbove(folder: string): Manifest {
  const at = packageFolderOf(folder);
  const manifest = JSON.parse(readFileSync(join(at, 'package.json'), 'utf8')) as Manifest | { version?: undefined };
  return manifest.version === undefined ? manifestAbove(dirname(at)) : manifest;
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
