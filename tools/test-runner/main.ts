/**
 * The entry point of `npm test` and the `test:*` scripts; plan.ts says what each runs. Ctrl-C,
 * SIGTERM and SIGHUP stop everything that the run has started.
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { endWithNpm } from '#launcher/end-with-npm';
import { defineProgram, option } from '#process/cli/program';
import { runProgram, terminate } from '#process/cli/run-program';
import { textField } from '#process/setting-fields';
import { ROOT } from '../build';
import { HAS_SIGNALS } from '../signal-process';
import { whyNoDocker } from './docker-tests';
import { PROJECTS, type Project, planOf, SELECTIONS, type Selection, wantsCompose } from './plan';
import { findRabbitmq4 } from './rabbitmq-4';
import { say, TestRun } from './test-run';

const EXIT_INTERRUPTED = 130;

const PROGRAM = defineProgram({
  does: 'Runs one tier of the tests, and lists what was slow, was skipped or failed.',
  synopsis: [`npm test -- [${SELECTIONS.join(' | ')}] [part of a path …] [options] [-- options of jest]`],
  options: {
    '--testNamePattern': option('NAME', 'only tests whose name matches', textField(null), { short: 't' }),
  },
  operands: { min: 0, max: Number.POSITIVE_INFINITY, rule: '', hasRest: true },
  notes: `(no name)    build, lint, types, unit, and the walk-throughs and failovers on a real broker
unit         the quick unit, contract and simulation tests; needs no broker
system       the rest of CI: scenarios, damage, planted bugs, oxlint, faults, browser, package, chaos, compose, hosts
release      model search, every integration test with quorum queues, compose profiles, host faults
long         random runs: fresh seeds, long simulation, long chaos
integration  every integration test, and a minute of chaos
compose      the acceptance tests on containers, without those of the release tier

After "system" or "release", any of ${PROJECTS.join(', ')} selects those parts.
Without a name, or with "unit" or "compose", a path or -t finds tests of every tier.
Running no test is a failure.

Tests ignore AMQP_URL. RLOG_TEST_BROKER_URL and RLOG_TEST_BROKER_MANAGEMENT_URL name a disposable
broker; RLOG_TEST_BROKER=container or private chooses the kind to start instead.
RLOG_TEST_QUEUE_TYPE=quorum tests with quorum queues. SIM_SEED replaces the fixed seed.
REQUIRE_DOCKER=1 fails instead of skipping the compose tests when there is no Docker engine.
The host tests need root and RLOG_TEST_RABBITMQ_4; REQUIRE_HOSTS=1 fails instead of skipping them.

The last line is "N passed, N failed". Exit codes: 0 no failure; 1 some; 2 wrong use; 130 interrupted.`,
});

async function main(operands: readonly string[], jestOptions: readonly string[]): Promise<number> {
  const selection = SELECTIONS.find((project) => project === operands[0]);
  const { projects, patterns } = splitOperands(selection, selection === undefined ? operands : operands.slice(1));
  const jestArgs = [...patterns, ...jestOptions];
  const isFiltered = jestArgs.some((arg) => /^([^-]|-t|--test(Name|Path)Pattern)/.test(arg));
  if (!HAS_SIGNALS && !isFiltered && ['system', 'release', 'long', 'integration'].includes(selection ?? '')) {
    say(`Skipped: the ${selection} tests need POSIX signals. On Windows, run them in WSL 2.\n0 passed, 1 failed`);
    return 1;
  }
  const hasCompose = wantsCompose({ selection, projects, isFiltered });
  const hasSecondBroker = selection === 'system' && projects.includes('integration') && jestArgs.length === 0;
  const noDocker = hasCompose || hasSecondBroker ? await whyNoDocker() : null;
  const hasDocker = noDocker === null;
  const rabbitmq4 = findRabbitmq4(process.env);
  const rabbitmq4Path = 'path' in rabbitmq4 ? rabbitmq4.path : null;
  const freshSeed = Number(process.env.SIM_SEED ?? randomInt(1_000_000_000));
  if (selection === 'long') say(`Repeat this run with SIM_SEED=${freshSeed}`);
  const run = new TestRun();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => run.interruption.abort());
  try {
    await run.run(planOf({ selection, projects, jestArgs, isFiltered, hasDocker, rabbitmq4Path, freshSeed }));
    if (hasSecondBroker && !hasDocker && 'missing' in rabbitmq4)
      run.skips.push(`integration tests on RabbitMQ 4: ${rabbitmq4.missing}`);
    if (hasCompose && !hasDocker)
      (process.env.REQUIRE_DOCKER === '1' ? run.failures : run.skips).push(`compose tests: ${noDocker}`);
  } finally {
    await run.clean();
  }
  if (run.interruption.signal.aborted) {
    say('\nInterrupted; nothing is left running.');
    return EXIT_INTERRUPTED;
  }
  run.report(join(ROOT, '.cache/test-times', `${selection ?? 'quick'}.txt`));
  return run.failures.length === 0 ? 0 : 1;
}

/** After `system` or `release`, the name of a project selects it. Any other operand is part of a path. */
function splitOperands(
  selection: Selection | undefined,
  operands: readonly string[],
): { projects: readonly Project[]; patterns: readonly string[] } {
  const named =
    selection === 'system' || selection === 'release' ? PROJECTS.filter((name) => operands.includes(name)) : [];
  const patterns = operands.filter((operand) => !named.some((name) => name === operand));
  return { projects: named.length === 0 ? PROJECTS : named, patterns };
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
