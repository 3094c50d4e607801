/** Starts the slow files first, so that no worker ends long after the others. A fresh clone has no timings. */
const { default: Sequencer } = require('@jest/test-sequencer');

/** In this order, before all other files. The runner lists the slowest files of each run. */
const FIRST = [
  /\b(compose|launcher|package|rolling-upgrade)\.test/,
  /\b(compose-append-order|rabbitmq.provide|faults.broker|broker-outages|odd-input|demo|shared-machine|walkthroughs-failures)\.test/,
  /tests.integration/,
  /tests.(simulation|model|contract)|disk-crash/,
];

function rankOf({ path }) {
  const rank = FIRST.findIndex((pattern) => pattern.test(path));
  return rank < 0 ? FIRST.length : rank;
}

module.exports = class extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((a, b) => rankOf(a) - rankOf(b));
  }
};
