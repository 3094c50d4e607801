/** Bundles the nodes of an earlier commit with this checkout's packages, without its slow type check. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { RlogClient } from '#client/client';
import { ROOT } from '#tools/build';
import { RUN_DIR } from './process';

/** The commit of 0.10.0, from which a rolling upgrade works (docs/operations/upgrade.md). */
export const LAST_RELEASE = 'd3c778d0';

/** The parts of a commit that its programs are built from. */
const SOURCES = ['.', ':!tests', ':!docs', ':!bench'];

/** Returns the folder to use in place of dist/. A test run builds each commit once. */
export function buildNodesOf(commit: string): string {
  const folder = join(RUN_DIR, commit);
  if (!existsSync(folder)) {
    const built = build(commit);
    try {
      renameSync(built, folder);
    } catch (error) {
      // Another worker may have finished the same build first.
      if (!existsSync(folder)) throw error;
    }
  }
  return join(folder, 'dist');
}

function build(commit: string): string {
  const folder = mkdtempSync(join(RUN_DIR, `${commit}-`));
  const archive = join(folder, 'source.tar');
  try {
    execFileSync('git', ['-C', ROOT, 'archive', '--output', archive, commit, '--', ...SOURCES]);
  } catch (cause) {
    throw new Error(`This test needs commit ${commit}. In a shallow clone, run: git fetch --unshallow`, { cause });
  }
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'junction');
  buildSync({
    absWorkingDir: folder,
    entryPoints: ['master', 'secondary'].map((role) => ({
      in: firstThere(folder, `services/main/${role}.ts`, `services/${role}/main.ts`),
      out: `${role}/main`,
    })),
    outdir: 'dist/services',
    bundle: true,
    platform: 'node',
    packages: 'external',
  });
  return folder;
}

/** The client class of the commit whose nodes `buildNodesOf` has put into `dist`. */
export function buildClientBeside(dist: string): typeof RlogClient {
  const outfile = join(dist, `client-${process.pid}.cjs`);
  const entryPoints = ['packages/client/index.ts'];
  buildSync({ absWorkingDir: join(dist, '..'), entryPoints, outfile, bundle: true, platform: 'node' });
  return createRequire(outfile)(outfile).RlogClient;
}

/** The program `rlog` of that commit. */
export function buildCliBeside(dist: string): string {
  const outfile = join(dist, `packages/cli/main-${process.pid}.js`);
  const entryPoints = ['packages/cli/main.ts'];
  buildSync({
    absWorkingDir: join(dist, '..'),
    entryPoints,
    outfile,
    bundle: true,
    platform: 'node',
    packages: 'external',
  });
  return outfile;
}

/** Sources have moved between releases. */
function firstThere(folder: string, path: string, formerPath: string): string {
  return existsSync(join(folder, path)) ? path : formerPath;
}
