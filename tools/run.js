/**
 * Runs a program of this checkout from its TypeScript, in this process:
 *
 *   node tools/run.js FILE [arguments of the program]
 *
 * It is JavaScript because it must also run without the development packages, to name the remedy.
 * npm leaves them out under NODE_ENV=production.
 */
const { resolve } = require('node:path');
const { engines } = require('../package.json');

const program = require.resolve(resolve(__dirname, '..', process.argv[2]));
process.argv.splice(1, 2, program);
const { node: version } = process.versions;
if (isOlder(version, engines.node)) refuse(`This is Node ${version}, and ${engines.node} is needed.`);
else if (!isInstalled('tsx/cjs') || !isInstalled('typescript'))
  refuse('The packages are not installed, or without those for development: npm ci --include=dev');
else {
  require('tsx/cjs');
  require(program);
}

function refuse(why) {
  process.stderr.write(`${why}\n`);
  // The last line of `npm test` always has the counts.
  if (program.includes('test-runner')) process.stdout.write('0 passed, 1 failed\n');
  process.exitCode = 1;
}

/** Compares only the major versions. `range` is `>=` and a version, as in package.json. */
function isOlder(version, range) {
  return Number.parseInt(version, 10) < Number.parseInt(range.replace('>=', ''), 10);
}

function isInstalled(name) {
  try {
    return require.resolve(name) !== '';
  } catch {
    return false;
  }
}
