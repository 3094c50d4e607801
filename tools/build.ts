/**
 * `npm run build`: compiles what runs to dist/, and nothing when that is up to date. `tsc -b` finds
 * that out from the files' times and contents within half a second; what is compiled anew takes
 * some seconds. Beside it lie bundles: the programs of the nodes, the client for browsers (bundles.ts)
 * and the console's page (build-console.ts).
 */
import { spawn } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { buildConsole } from './build-console';
import { bundleClient, bundleNodes } from './bundles';
import { writeReleasedPaths } from './released-paths';

/** Of the checkout. */
export const ROOT = join(__dirname, '..');

/** A cold build takes 8 s here. */
const BUILD_MS_MAX = 300_000;

const PROGRAM = defineProgram({
  does: 'Compiles what runs to dist/.',
  synopsis: ['npm run build'],
  options: {},
  notes: 'Exit codes: 0 dist/ is up to date; 1 the compiler complained, on stderr; 2 wrong use.',
});

/** What finds nothing to do is done by then; who waits for longer is told why. */
const SILENT_MS = 1500;

/** Resolves with whether dist/ is up to date. The complaints of compiler and bundler are on stderr. */
export async function build(): Promise<boolean> {
  const notice = setTimeout(() => process.stderr.write('building …\n'), SILENT_MS);
  const done = await Promise.all([compile(), buildConsole(ROOT)]).finally(() => clearTimeout(notice));
  return done.every(Boolean);
}

async function compile(): Promise<boolean> {
  const child = spawn(process.execPath, [require.resolve('typescript/bin/tsc'), '-b', 'tsconfig.build.json'], {
    cwd: ROOT,
    stdio: ['ignore', 2, 2],
    timeout: BUILD_MS_MAX,
  });
  const endWithUs = () => child.kill();
  process.once('exit', endWithUs);
  const code = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
  process.removeListener('exit', endWithUs);
  if (code !== 0) return false;
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  mapImports(manifest);
  makeRunnable(manifest);
  bundleClient(ROOT);
  bundleNodes(ROOT);
  writeReleasedPaths(join(ROOT, 'dist'));
  return true;
}

interface Manifest {
  readonly imports: Readonly<Record<string, string>>;
  readonly bin: Readonly<Record<string, string>>;
}

/** What runs in dist/ imports from dist/: package.json's `imports` name the sources. */
function mapImports({ imports }: Manifest): void {
  const compiled = Object.entries(imports).map(([name, path]) => [name, path.replace(/\.ts$/, '.js')]);
  const text = `${JSON.stringify({ imports: Object.fromEntries(compiled) }, null, 2)}\n`;
  const file = join(ROOT, 'dist', 'package.json');
  if (!existsSync(file) || readFileSync(file, 'utf8') !== text) writeFileSync(file, text);
}

/**
 * For `npx rlog` in a clone. npm makes the programs executable the first time that it runs them from a
 * path, and not again after dist/ was deleted or the clone replaced.
 */
function makeRunnable({ bin }: Manifest): void {
  for (const file of Object.values(bin).map((path) => join(ROOT, path)))
    if ((statSync(file).mode & 0o111) === 0) chmodSync(file, 0o755);
}

if (process.argv[1] === __filename) void runProgram(PROGRAM, async () => ((await build()) ? 0 : 1));
