#!/usr/bin/env node
/**
 * The `bin` entry of `rlog`. It is committed because npx links a clone's programs only once: if the
 * file were missing then, `npx rlog` would keep failing after the build.
 */
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const program = join(__dirname, '../../../dist/packages/cli/main.js');
if (existsSync(program)) require(program);
else {
  process.stderr.write('rlog: this clone is not built yet. Run: npm ci && npm run build\n');
  process.exitCode = 1;
}
