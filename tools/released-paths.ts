/**
 * Keeps the `dist/` paths of earlier releases working (docs/compatibility.md): unit files, symbolic
 * links and scripts name them.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

/** Released path → the file that it stands for, both below dist/, and the command to run. */
const RELEASED_PATHS: Readonly<Record<string, string>> = {
  'services/begin/main.js': 'packages/cli/main.js begin',
  'services/inspect/main.js': 'packages/cli/main.js inspect',
  'services/cli/main.js': 'packages/cli/main.js',
  'services/cli/up.js': 'packages/cli/up.js',
  'services/client/index.js': 'packages/client/index.js',
  'services/client/browser.mjs': 'packages/client/browser.mjs',
  'tools/cluster/main.js': 'packages/launcher/main.js',
  'tools/testing/start-log.js': 'packages/testing/start-log.js',
};

export function writeReleasedPaths(dist: string): void {
  for (const [released, target] of Object.entries(RELEASED_PATHS)) {
    const [current = '', command] = target.split(' ');
    const prelude = command === undefined ? '' : `process.argv.splice(2, 0, '${command}');\n`;
    // Pages load the browser bundle as a single file, so it is copied rather than forwarded.
    const text = released.endsWith('.mjs')
      ? readFileSync(join(dist, current), 'utf8')
      : `#!/usr/bin/env node\n${prelude}module.exports = require('${posix.relative(posix.dirname(released), current)}');\n`;
    const file = join(dist, released);
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text, { mode: 0o755 });
  }
}
