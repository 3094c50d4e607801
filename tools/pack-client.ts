/** `npm run pack:client`: packs the client alone as `replicated-log-client`, which has no dependencies. */
import { execSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { ROOT } from './build';
import { bundleStandaloneClient } from './bundles';
import { declareClient } from './declarations';

const FOLDER = '.cache/client-package';

const PROGRAM = defineProgram({
  does: 'Packs the client alone, to replicated-log-client-<version>.tgz.',
  synopsis: ['npm run pack:client'],
  options: {},
});

function manifest(): object {
  const { version, license, engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Record<
    string,
    unknown
  >;
  const [main, types, browser] = ['./index.js', './index.d.ts', './browser.mjs'];
  return {
    name: 'replicated-log-client',
    description: 'The client of replicated-log, for Node and browsers.',
    version,
    license,
    engines,
    main,
    types,
    exports: { '.': { types, node: main, require: main, default: browser }, './browser': { types, default: browser } },
  };
}

void runProgram(PROGRAM, () => {
  const folder = join(ROOT, FOLDER);
  rmSync(folder, { recursive: true, force: true });
  bundleStandaloneClient(ROOT, folder);
  declareClient(folder);
  copyFileSync(join(ROOT, 'LICENSE'), join(folder, 'LICENSE'));
  copyFileSync(join(ROOT, 'docs/client.md'), join(folder, 'README.md'));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest(), null, 2)}\n`);
  execSync(`npm pack ./${FOLDER}`, { cwd: ROOT, stdio: 'inherit' });
  return 0;
});
