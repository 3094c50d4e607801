/**
 * Implements `npm run demo` and `rlog demo`. The demo follows the exercise in docs/tutorial.md, which builds
 * a replicated log in iterations. Each step of the demo checks one requirement of that exercise on real
 * processes. The demo stops at the first step that fails.
 */
import { constants } from 'node:os';
import { createInterface } from 'node:readline';
import { messageOf } from '#launcher/broker/launch-error';
import { provideBroker } from '#launcher/broker/provide';
import { START } from '#launcher/commands';
import { type Arguments, defineProgram, flag, type ValuesOf } from '#process/cli/program';
import { runProgram, terminate } from '#process/cli/run-program';
import { ECHO, playEcho } from './echo';
import { play } from './play';
import { Screen } from './screen';
import { type Requirement, STEPS } from './steps';

/**
 * The variables that the demo passes from its environment to the nodes. A user can set them to see a step
 * fail.
 */
const PASSED_VARIABLES = ['DEFAULT_W', 'QUORUM_APPEND', 'DELAY_MS', 'FAIL_RATE'];
const ALL: readonly Requirement[] = [ECHO, ...STEPS];
const IDS = ALL.map(({ id }) => id);

const PROGRAM = defineProgram({
  does: 'Plays the replicated log exercise on real processes and a real RabbitMQ, and checks each step.',
  synopsis: ['npm run demo -- [STEP …] [options]', 'rlog demo [STEP …] [options]'],
  options: { '--step': flag('wait for Enter before each step') },
  operands: { min: 0, max: IDS.length, rule: `At most ${IDS.length} steps can be given.` },
  notes: `The steps are ${IDS.join(', ')}. Each has a new log, on free ports and in a temporary folder.

AMQP_URL names a RabbitMQ to use instead of one of our own. To see a step fail, break the nodes with one of
${PASSED_VARIABLES.join(', ')}.

Exit codes: 0 every step passed; 1 one failed; 2 wrong use.

Examples:
  rlog demo --step
  QUORUM_APPEND=false rlog demo quorum`,
});

const screen = new Screen(process.stdout);
const interruption = new AbortController();
const { signal } = interruption;

async function main({ values, operands }: Arguments<ValuesOf<typeof PROGRAM>>): Promise<number> {
  const unknown = operands.find((id) => !IDS.includes(id));
  if (unknown !== undefined) {
    process.stderr.write(`${JSON.stringify(unknown)} is not a step; the steps are ${IDS.join(', ')}.\n`);
    return 2;
  }
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => interruption.abort(name));
  const chosen = ALL.filter(({ id }) => operands.length === 0 || operands.includes(id));
  const stdinLines = values['--step'] ? createInterface({ input: process.stdin, terminal: false, signal }) : null;
  try {
    await playAll(chosen, stdinLines?.[Symbol.asyncIterator]() ?? null);
    return 0;
  } catch (error) {
    if (signal.aborted) return 128 + constants.signals[signal.reason as NodeJS.Signals];
    process.stderr.write(`\n${messageOf(error)}\n`);
    return 1;
  } finally {
    stdinLines?.close();
  }
}

/**
 * Provides a broker, and plays the chosen steps in order.
 *
 * @param stdinLines Each step waits for one of these lines, until stdin ends. If this is null, no step waits.
 */
async function playAll(chosen: readonly Requirement[], stdinLines: AsyncIterator<string> | null): Promise<void> {
  const startedAt = performance.now();
  const settings = PASSED_VARIABLES.flatMap((name) => (process.env[name] ? [[name, process.env[name]] as const] : []));
  screen.say('The replicated log exercise: a master and two secondaries, replicated through RabbitMQ', 'bold');
  const log = (line: string): void => screen.say(line, 'dim', '  ');
  for (const [name, value] of settings) log(`${name}=${value} is set for all nodes`);
  const broker = await provideBroker({ name: 'rlog-demo', env: process.env, log, signal });
  try {
    const venue = { amqpUrl: broker.amqpUrl, env: Object.fromEntries(settings), signal, screen };
    for (const [at, requirement] of chosen.entries()) {
      const name = `Step ${at + 1} of ${chosen.length}: ${requirement.title}`;
      screen.say(`\n${name} (iteration ${requirement.iteration})`, 'bold');
      screen.say(`${requirement.asks}\n`);
      if (stdinLines !== null) screen.say('Press Enter to run it.', 'dim');
      await stdinLines?.next();
      signal.throwIfAborted();
      // The echo step is the only one that needs no cluster, and is not in `STEPS`.
      const clusterStep = STEPS.find((each) => each === requirement);
      const playing = clusterStep === undefined ? playEcho(screen, signal) : play(clusterStep, venue);
      await playing.catch((cause: unknown) => {
        if (!signal.aborted) screen.say(`✗ failed: ${messageOf(cause)}`, 'red', '  ');
        throw new Error(`${name} failed.`, { cause });
      });
      screen.say('✓ passed', 'green', '  ');
    }
  } finally {
    await broker.stop();
  }
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  screen.say(`\n${chosen.length} of ${chosen.length} steps passed in ${seconds} s.`, 'bold');
  const startWithoutOptions = START.replace(/ --$/, '');
  screen.say(
    `For a cluster of your own, run "${startWithoutOptions}". In a clone, "docker compose up" runs it in Docker.`,
  );
}

void runProgram(PROGRAM, main, { onReaderGone: terminate });
