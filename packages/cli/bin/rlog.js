#!/usr/bin/env node
/**
 * Runs the built `rlog`. This is the package's `bin` entry.
 *
 * The file is committed instead of built, because npx links a clone's programs only once. If the file were
 * missing at that time, `npx rlog` would keep failing even after the build.
 */
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const program = join(__dirname, '../../../dist/packages/cli/main.js');
if (existsSync(program)) require(program);
else {
  process.stderr.write('rlog: this clone is not built yet. Run: npm ci && npm run build\n');
  process.exitCode = 1;
}
