/**
 * Builds the console's page to dist/console, if anything has changed that it is made of. That is
 * found out from the contents of the files, within some milliseconds.
 */
import { spawn } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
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
  'tools/code-tour-plugin.mts',
  'tools/lab-file-plugin.mts',
  'docs/code-tour.md',
  'LICENSE',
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
  const isDone = await viaPlainPath(root, runVite);
  if (isDone) writeFileSync(note, sources);
  return isDone;
}

/** Vite reads paths as URLs, so a folder such as "C#" is given to it as a link with a plain name. */
async function viaPlainPath<Result>(root: string, use: (root: string) => Promise<Result>): Promise<Result> {
  if (!/[#?%]/.test(root)) return use(root);
  const link = join(tmpdir(), `replicated-log-${randomUUID()}`);
  symlinkSync(root, link, 'junction');
  return use(link).finally(() => unlinkSync(link));
}

async function runVite(root: string): Promise<boolean> {
  const vite = join(root, 'node_modules', 'vite', 'bin', 'vite.js');
  const args = ['build', join(root, 'packages/console/page'), '--config', 'packages/console/vite.config.mts'];
  const child = spawn(process.execPath, [vite, ...args, '--logLevel', 'warn'], {
    cwd: root,
    stdio: ['ignore', 2, 2],
    timeout: BUILD_MS_MAX,
  });
  const endWithUs = () => child.kill();
  process.once('exit', endWithUs);
  const code = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
  process.removeListener('exit', endWithUs);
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
