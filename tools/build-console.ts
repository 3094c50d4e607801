/**
 * Builds the console's page to dist/console, if anything has changed that it is made of. That is
 * found out from the contents of the files, within some milliseconds.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The lab runs the cores and the simulation in the browser. Files that are named here are also in .dockerignore. */
const SOURCES = [
  'packages/console',
  'services/master/core',
  'services/master/history',
  'services/secondary/core',
  'services/secondary/faults',
  'services/promotable/core',
  'shared',
  'packages/simulator',
  'package-lock.json',
];

/** It takes 3 s here. */
const BUILD_MS_MAX = 120_000;

/**
 * Resolves with whether dist/console is up to date. What the bundler complains of is on stderr.
 * @param root of the checkout
 */
export async function buildConsole(root: string): Promise<boolean> {
  const note = join(root, 'dist', '.console-sources');
  const sources = hashOf(root);
  const isBuilt = existsSync(join(root, 'dist', 'console', 'index.html'));
  if (isBuilt && existsSync(note) && readFileSync(note, 'utf8') === sources) return true;
  const vite = join(root, 'node_modules', 'vite', 'bin', 'vite.js');
  const args = ['build', '--config', 'packages/console/vite.config.mts', '--configLoader', 'runner'];
  const child = spawn(process.execPath, [vite, ...args, '--logLevel', 'warn'], {
    cwd: root,
    stdio: ['ignore', 2, 2],
    timeout: BUILD_MS_MAX,
  });
  const endWithUs = () => child.kill();
  process.once('exit', endWithUs);
  const code = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
  process.removeListener('exit', endWithUs);
  if (code === 0) writeFileSync(note, sources);
  return code === 0;
}

function hashOf(root: string): string {
  const hash = createHash('sha256');
  for (const path of SOURCES.flatMap((source) => filesIn(root, source)))
    hash
      .update(`${path}\0`)
      .update(readFileSync(join(root, path)))
      .update('\0');
  return hash.digest('hex');
}

/** Paths from `root`, in order; none for what is not there. */
function filesIn(root: string, path: string): readonly string[] {
  const full = join(root, path);
  if (!existsSync(full)) return [];
  if (!statSync(full).isDirectory()) return [path];
  return readdirSync(full)
    .sort()
    .flatMap((name) => filesIn(root, `${path}/${name}`));
}
