/**
 * A test's path gives its project and its tier. The top folder under tests/ sets both, and a file in another
 * tier names that tier in a suffix, as in `disk-crash.system.test.ts`.
 *
 * A project says what a test needs: `pure` no broker, `integration` real processes and a broker, `compose` a
 * Docker engine, `hosts` root and RabbitMQ 4. A tier says when the test runs: `quick` in `npm test`, `system`
 * in `npm run test:system`, `release` in `npm run test:release`.
 */
const TIERS = ['quick', 'system', 'release'];

const FOLDERS = {
  unit: { project: 'pure', tier: 'quick' },
  contract: { project: 'pure', tier: 'quick' },
  scenario: { project: 'pure', tier: 'system' },
  simulation: { project: 'pure', tier: 'system' },
  damage: { project: 'pure', tier: 'system' },
  model: { project: 'pure', tier: 'release' },
  integration: { project: 'integration', tier: 'system' },
  acceptance: { project: 'compose', tier: 'system' },
  hosts: { project: 'hosts', tier: 'system' },
};

module.exports = { FOLDERS, TIERS };
