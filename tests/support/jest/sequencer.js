/** Starts the slow files first, so that no worker ends long after the others. A fresh clone has no timings. */
const { readFileSync } = require('node:fs');
const { default: Sequencer } = require('@jest/test-sequencer');
const { TIERS } = require('./tiers');

const TIER_SUFFIX = new RegExp(`[.](${TIERS.join('|')})(?=[.]test[.]ts$)`);

/**
 * These files start first, in this order. A pattern sees the path without its tier suffix. The runner lists
 * the slowest files of each run.
 */
const FIRST = [
  // Containers compete for one share of the CPU, so files that compute run between those that boot brokers.
  /\b(compose|sweep|planted-bugs|package)\.test/,
  /\b(launcher|rolling-upgrade|damage.damage)\.test/,
  /\b(rabbitmq.provide|disk-crash)\.test/,
  /tests.(integration|acceptance)/,
  /tests.(simulation|model|damage|contract)/,
];

function rankOf({ path }) {
  // Chromium aborts requests when an interface changes (ERR_NETWORK_CHANGED), so it follows the tests that start containers.
  if (readFileSync(path, 'utf8').includes('support/browser')) return FIRST.length;
  const rank = FIRST.findIndex((pattern) => pattern.test(path.replace(TIER_SUFFIX, '')));
  return rank < 0 ? FIRST.length + 1 : rank;
}

module.exports = class extends Sequencer {
  sort(tests) {
    const ranks = new Map(tests.map((test) => [test, rankOf(test)]));
    return super.sort(tests).sort((a, b) => ranks.get(a) - ranks.get(b));
  }
};
