/** The runner sets RLOG_TEST_TIER to select a tier. Without that variable, jest sees every test file. */
const { FOLDERS, TIERS } = require('./tests/support/jest/tiers');

// These may name a production system. Workers and child processes inherit the cleaned environment.
for (const name of Object.keys(process.env))
  if (/^(AMQP_|MANAGEMENT_URL|PEER_URLS|RLOG_(URL|TOKEN|DATA))/.test(name)) delete process.env[name];

const tier = process.env.RLOG_TEST_TIER || 'all';
if (tier !== 'all' && !TIERS.includes(tier))
  throw new Error(`RLOG_TEST_TIER must be all, quick, system or release, not "${tier}"`);

// jest pastes <rootDir> into patterns unescaped, which fails in a folder such as "replicated-log (1)". On Windows it
// also rewrites slashes and backslashes, so each special character is matched by a dot instead of being escaped.
const ROOT = `^${__dirname.replace(/\W/g, '.')}`;

/** Returns the pattern for the files of the selected tier in a top folder of tests/. */
function testsIn(folder) {
  const endingIn = (suffix) => `${ROOT}/tests/${folder}/.*${suffix}[.]test[.]ts$`;
  if (tier === 'all') return endingIn('');
  if (tier !== FOLDERS[folder].tier) return endingIn(`[.]${tier}`);
  // A file with a misspelt suffix stays in its folder's tier, so that it still runs.
  const otherTiers = TIERS.filter((other) => other !== tier);
  return endingIn(`(?<![.](${otherTiers.join('|')}))`);
}

/** The files of the packages that are ES modules only. Jest can `require` them only as CommonJS. */
const ES_MODULES = 'node_modules.(eventsource-parser|fast-check).*[.]js$';

const project = (name) => ({
  displayName: name,
  testRegex: Object.keys(FOLDERS)
    .filter((folder) => FOLDERS[folder].project === name)
    .map(testsIn),
  testEnvironment: '<rootDir>/tests/support/jest/environment.js',
  transform: { [`[.]ts$|${ES_MODULES}`]: ['@swc/jest', { jsc: { target: 'esnext' } }] },
  transformIgnorePatterns: [`^(?!.*${ES_MODULES}).*node_modules`],
  setupFiles: ['<rootDir>/tests/support/seed-properties.ts'],
  modulePathIgnorePatterns: [`${ROOT}/dist/`],
});

module.exports = {
  // Ends a test that hangs. It says nothing of how fast a test has to be: the machine may be busy.
  testTimeout: 400_000,
  testSequencer: '<rootDir>/tests/support/jest/sequencer.js',
  projects: [
    project('pure'),
    {
      ...project('integration'),
      globalSetup: '<rootDir>/tests/support/real/global-setup.ts',
      globalTeardown: '<rootDir>/tests/support/real/global-teardown.ts',
    },
    {
      ...project('compose'),
      globalSetup: '<rootDir>/tests/support/compose/setup.ts',
    },
    {
      ...project('hosts'),
      globalSetup: '<rootDir>/tests/hosts/setup.ts',
    },
  ],
};
