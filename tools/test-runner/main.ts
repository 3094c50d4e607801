/**
 * `npm test`: everything that can be tested on this machine, and what was skipped and why.
 *
 * Without a name: build, typecheck, lint, the pure tests, the integration tests, a minute of
 * chaos, in CI some minutes of the benchmark, the acceptance tests on containers, and some of the
 * integration tests once more on the other RabbitMQ version with the other type of queue; a failed
 * one does not keep the others from running, except that integration tests, chaos and benchmark need
 * the build. Without a Docker engine the last two are skipped; with REQUIRE_DOCKER=1 that is a
 * failure. The last line is "N passed, N failed", of jest's tests, where chaos and the benchmark are
 * one each, and a failed build, typecheck or lint, or a process or container left running, counts as
 * one failure. Exit code 0 for no failure.
 *
 * Ctrl-C, SIGTERM and SIGHUP end all that runs, and then us.
 */

import { endWithNpm } from '#launcher/end-with-npm';
import { defineProgram, option } from '#process/cli/program';
import { runProgram, terminate } from '#process/cli/run-program';
import { textField } from '#process/setting-fields';
import { PROJECTS, say, TestRun } from './test-run';

const EXIT_INTERRUPTED = 130;

const PROGRAM = defineProgram({
  does: 'Tests everything that can be tested on this machine, and says what was skipped and why.',
  synopsis: [`npm test -- [${PROJECTS.join(' | ')}] [part of a path …] [options] [-- options of jest]`],
  options: {
    '--testNamePattern': option('NAME', 'only tests whose name matches', textField(null), { short: 't' }),
  },
  operands: { min: 0, max: Number.POSITIVE_INFINITY, rule: '', hasRest: true },
  notes: `Without a name: build, typecheck, lint, the pure tests, the integration tests, chaos, and the tests on containers.
REQUIRE_DOCKER=1 makes it a failure when there is no Docker engine. RLOG_TEST_QUEUE_TYPE=quorum runs the integration tests
with members' queues of that type.

The last line is "N passed, N failed". Exit codes: 0 no failure; 1 some; 2 wrong use; 130 interrupted.`,
});

async function main(operands: readonly string[], jestOptions: readonly string[]): Promise<number> {
  const selection = PROJECTS.find((project) => project === operands[0]);
  const patterns = selection === undefined ? operands : operands.slice(1);
  const given = [...patterns, ...jestOptions];
  // A pattern is of one project, as a rule.
  const jestArgs = given.length === 0 ? [] : [...given, '--passWithNoTests'];
  const run = new TestRun();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => run.interruption.abort());
  try {
    await run.run(selection, jestArgs);
  } finally {
    await run.clean();
  }
  if (run.interruption.signal.aborted) {
    say('\nInterrupted; nothing is left running.');
    return EXIT_INTERRUPTED;
  }
  run.report();
  return run.failures.length === 0 ? 0 : 1;
}

void runProgram(
  PROGRAM,
  ({ values, operands, rest }) => {
    endWithNpm();
    const name = values['--testNamePattern'];
    return main(operands, [...(name === null ? [] : ['--testNamePattern', name]), ...rest]);
  },
  { onReaderGone: terminate },
);
