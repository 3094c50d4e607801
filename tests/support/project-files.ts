/** Lists the project's files without Git, so that the checks also work in an unpacked archive. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

export const TOP_FOLDERS = '.ci .github bench docs examples ops packages rabbitmq services shared tests tools'.split(
  ' ',
);
/** These folders hold dependencies, build output, recordings of earlier releases, and pictures. */
const EXCLUDED = ['node_modules', 'dist', 'recorded', 'images'];

/** Returns the files under `folder`, or those of the whole project, as paths relative to `root`. */
export function projectFiles(root: string, folder = ''): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isFile()) return folder !== '' || /\.(md|yaml|json|m?js)$|^Dockerfile$/.test(path) ? [path] : [];
    const isOurs = folder === '' ? TOP_FOLDERS.includes(path) : !EXCLUDED.includes(entry.name);
    return entry.isDirectory() && isOurs ? projectFiles(root, path) : [];
  });
}
