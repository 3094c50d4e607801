/**
 * A project says what a test needs: `pure` no broker, `integration` real processes and a broker,
 * `compose` a Docker engine, `hosts` root and RabbitMQ 4. A tier says when it runs: `quick` in
 * `npm test`, `system` in `npm run test:system`, `release` in `npm run test:release`. The runner sets
 * RLOG_TEST_TIER; without it, jest sees every file.
 */

// These may name a production system. Workers and child processes inherit the cleaned environment.
for (const name of Object.keys(process.env))
  if (/^(AMQP_|MANAGEMENT_URL|PEER_URLS|RLOG_(URL|TOKEN|DATA))/.test(name)) delete process.env[name];

/** Pure tests are quick, except these: searches, scenarios, and tests that wait, run many programs or write many files. */
const PURE_SYSTEM = [
  'contract/(generated-|log-store-properties|releases/compatibility)',
  'model/',
  'damage/(?!damage\\.quick)',
  'simulation/planted/',
  'simulation/(sweep|failed-seeds|playback)',
  'unit/ops/',
  'unit/tools/(lint|ci\\.|force|test-runner/tiers)',
  'unit/bench/former-build',
  'scenario/',
  'unit/packages/cli/(commands/|produce\\.|rlog\\.)',
  'unit/packages/cli/input/properties',
  'unit/packages/client/(append/order|suite|transport/liveness|read/read-faults|transport/stall)\\.',
  'unit/packages/console/(lab/|page/messages/reads)',
  'unit/packages/launcher/',
  'unit/services/master/requests/append-each',
  'unit/services/node/peers/mutual-tls',
  'unit/shared/http/grants/(isolation|programs|requests)',
  'unit/shared/http/(limits|on-close|reading/stream-pages|reading/limits/reads)\\.',
  'unit/shared/storage/inspect',
  'unit/shared/storage/backup/',
  'unit/shared/storage/disk/(disk-crash|disk-damage|salvage-crash|repair/(carry-out|holes|adopt-indexes|read-errors))',
  'unit/shared/storage/disk/(indexes/indexes\\.|large-log|format/frame-search)',
  'unit/shared/storage/disk/(indexes/checkpoint\\.|exact-drop|io/lock/lock-namespaces|snapshots/snapshot\\.)',
];
/** Integration tests are system tests, except these. */
const INTEGRATION_QUICK = ['integration/walkthroughs-', 'integration/faults/succession'];
const RELEASE = [
  // Each starts and breaks clusters of three brokers.
  'hosts/every-fault',
  'hosts/lock',
  'acceptance/compose-(profiles|append-order)',
  // The model search takes minutes, and the rules that it calls rarely change.
  'model/',
];
const PURE = ['unit', 'scenario', 'simulation', 'model', 'damage', 'contract'];
const QUICK = [`(?!${PURE_SYSTEM.join('|')})(${PURE.join('|')})`, ...INTEGRATION_QUICK];

// jest pastes <rootDir> into patterns unescaped, which fails in a folder such as "replicated-log (1)". On Windows it
// also rewrites slashes and backslashes, so each special character is matched by a dot instead of being escaped.
const ROOT = `^${__dirname.replace(/\W/g, '.')}`;
const under = (prefixes) => `${ROOT}/tests/(${prefixes.join('|')})`;
const outside = (prefixes) => `${ROOT}/tests/(?!${prefixes.join('|')})`;
const tier = process.env.RLOG_TEST_TIER || 'all';
const ignored = {
  all: [],
  quick: [outside(QUICK)],
  system: [under([...QUICK, ...RELEASE])],
  release: [outside(RELEASE)],
}[tier];
if (ignored === undefined) throw new Error(`RLOG_TEST_TIER must be all, quick, system or release, not "${tier}"`);

const testsIn = (...prefixes) => `${under(prefixes)}.*[.]test[.]ts$`;
const common = {
  testEnvironment: '<rootDir>/tests/support/jest/environment.js',
  transform: { '^.+\\.ts$': ['@swc/jest', { jsc: { target: 'es2022' } }] },
  setupFiles: ['<rootDir>/tests/support/seed-properties.ts'],
  testPathIgnorePatterns: ignored,
  modulePathIgnorePatterns: [`${ROOT}/dist/`],
};

module.exports = {
  // Ends a test that hangs. It says nothing of how fast a test has to be: the machine may be busy.
  testTimeout: 400_000,
  testSequencer: '<rootDir>/tests/support/jest/sequencer.js',
  projects: [
    {
      ...common,
      displayName: 'pure',
      testRegex: testsIn(...PURE),
    },
    {
      ...common,
      displayName: 'integration',
      testRegex: testsIn('integration', 'acceptance'),
      testPathIgnorePatterns: [under(['acceptance/compose']), ...ignored],
      globalSetup: '<rootDir>/tests/support/real/global-setup.ts',
      globalTeardown: '<rootDir>/tests/support/real/global-teardown.ts',
    },
    {
      ...common,
      displayName: 'compose',
      testRegex: testsIn('acceptance/compose'),
      globalSetup: '<rootDir>/tests/support/compose/setup.ts',
    },
    {
      ...common,
      displayName: 'hosts',
      testRegex: testsIn('hosts'),
      globalSetup: '<rootDir>/tests/hosts/setup.ts',
    },
  ],
};
