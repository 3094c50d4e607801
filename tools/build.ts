/**
 * `npm run build`: compiles what ships to dist/, and nothing when that is up to date. Beside the
 * modules lie bundles: the programs of the nodes, the client for browsers, the page /docs (bundles.ts)
 * and the console (build-console.ts). Types are checked by `npm run typecheck`, not here.
 */
import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { buildConsole } from './build-console';
import { bundleApiDocs, bundleClient, bundleEmmett, bundleNodes, compileModules } from './bundles';

/** Of the checkout. */
export const ROOT = join(__dirname, '..');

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
  const done = await Promise.all([buildConsole(ROOT), compile()]).finally(() => clearTimeout(notice));
  return done.every(Boolean);
}

async function compile(): Promise<boolean> {
  try {
    compileModules(ROOT);
    bundleClient(ROOT);
    bundleEmmett(ROOT);
    bundleNodes(ROOT);
    bundleApiDocs(ROOT);
  } catch (error) {
    // esbuild has printed its diagnostics.
    if (error instanceof Error && 'errors' in error) return false;
    throw error;
  }
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  mapImports(manifest);
  makeRunnable();
  return true;
}

interface Manifest {
  readonly imports: Readonly<Record<string, string>>;
}

/** What runs in dist/ imports from dist/: package.json's `imports` name the sources. */
function mapImports({ imports }: Manifest): void {
  const compiled = Object.entries(imports).map(([name, path]) => [name, path.replace(/\.ts$/, '.js')]);
  // Deno takes a linked package without a type for ES modules.
  const text = `${JSON.stringify({ type: 'commonjs', imports: Object.fromEntries(compiled) }, null, 2)}\n`;
  const file = join(ROOT, 'dist', 'package.json');
  if (!existsSync(file) || readFileSync(file, 'utf8') !== text) writeFileSync(file, text);
}

/** For symbolic links to the program, such as the image's `rlog`. */
function makeRunnable(): void {
  const file = join(ROOT, 'dist/packages/cli/main.js');
  if ((statSync(file).mode & 0o111) === 0) chmodSync(file, 0o755);
}

if (process.argv[1] === __filename) void runProgram(PROGRAM, async () => ((await build()) ? 0 : 1));
