/** Bundles the nodes of an earlier commit with this checkout's packages, without its slow type check. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { RlogClient } from '#client/client';
import { ROOT } from '#tools/build';
import { RUN_DIR } from './process';

/** Returns the folder to use in place of dist/. */
export function buildNodesOf(commit: string): string {
  const folder = mkdtempSync(join(RUN_DIR, `${commit}-`));
  const archive = join(folder, 'source.tar');
  try {
    execFileSync('git', ['-C', ROOT, 'archive', '--output', archive, commit]);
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
  return join(folder, 'dist');
}

/** The client class of the commit whose nodes `buildNodesOf` has put into `dist`. */
export function buildClientBeside(dist: string): typeof RlogClient {
  const outfile = join(dist, 'client.cjs');
  const entryPoints = ['packages/client/index.ts'];
  buildSync({ absWorkingDir: join(dist, '..'), entryPoints, outfile, bundle: true, platform: 'node' });
  return createRequire(outfile)(outfile).RlogClient;
}

/** The program `rlog` of that commit. */
export function buildCliBeside(dist: string): string {
  const outfile = join(dist, 'packages/cli/main.js');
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
