/** Decides which steps each test command runs. jest.config.js assigns the files to the tiers. */
import { availableParallelism } from 'node:os';

export const SELECTIONS = ['unit', 'integration', 'compose', 'system', 'long'] as const;
export type Selection = (typeof SELECTIONS)[number];

export interface Step {
  readonly title: string;
  /** `jest` reports its own counts; a `program` counts as one test; a `check` counts only if it fails. */
  readonly kind: 'check' | 'jest' | 'program';
  /** Arguments of node. */
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Stops a step that hangs: several times its duration on two busy cores. */
  readonly minutesMax: number;
}

/** Stages run in order. The lanes of a stage run concurrently, and the steps of a lane in order. */
export type Stage = readonly (readonly Step[])[];

export interface PlanRequest {
  /** Undefined: plain `npm test`. */
  readonly selection: Selection | undefined;
  /** Paths and options for jest. With any of them, only jest runs tests. */
  readonly jestArgs: readonly string[];
  /** The arguments select tests, which are then looked for in both tiers. */
  readonly isFiltered: boolean;
  readonly hasDocker: boolean;
  /** A PATH that finds RabbitMQ 4 first; null if it is not installed. */
  readonly rabbitmq4Path: string | null;
  /** Used by the long tier only. */
  readonly freshSeed: number;
}

type Project = 'pure' | 'integration' | 'compose' | 'hosts';
type Tier = 'quick' | 'system' | 'all';

/** One more than the cores uses the time in which a test waits. */
const PURE_WORKERS = availableParallelism() + 1;
/** A cluster keeps about one core busy; with more clusters than cores, heartbeats are late. */
const REAL_WORKERS = 2;
/** The fault tests wait out outages, which leaves the time for one more cluster. */
const FAULT_WORKERS = REAL_WORKERS + 1;
/** Chaos draws its faults from this seed, except in the long tier. */
const CHAOS_SEED = 1;

/** The container has RabbitMQ 4 and classic queues; a private node may be as old as 3.10. */
const SECOND_BROKER = { RLOG_TEST_BROKER: 'private', RLOG_TEST_QUEUE_TYPE: 'quorum' };
/** The system tier's sample. The long tier runs every integration test on that broker. */
const SECOND_BROKER_TESTS = ['walkthroughs-replication'];
/** RabbitMQ 4 converts and checks properties that 3.10 passes through. */
export const RABBITMQ_4_TEST = 'tests/integration/amqp/odd-input.test.ts';

/** TypeScript 6 is installed too, for the tools that call its API. */
const TSC = 'node_modules/typescript-7/bin/tsc';
export const BUILD = check('build', 'tools/run.js', 'tools/build.ts');
const OXLINT = check('oxlint', 'node_modules/oxlint/bin/oxlint');
const CHECKS = [
  check('biome', 'node_modules/@biomejs/biome/bin/biome', 'check', '.'),
  check('eslint', 'node_modules/eslint/bin/eslint.js', '.'),
  check('types', TSC, '-p', 'tsconfig.json', '--noEmit'),
  check('types of the console', TSC, '-p', 'packages/console'),
];

/** Whether the command includes the compose tests, if there is an engine. */
export function wantsDocker({ selection, isFiltered }: Pick<PlanRequest, 'selection' | 'isFiltered'>): boolean {
  return selection === undefined ? isFiltered : selection !== 'unit' && selection !== 'integration';
}

export function planOf(request: PlanRequest): readonly Stage[] {
  const { selection, jestArgs, isFiltered, hasDocker, rabbitmq4Path, freshSeed } = request;
  const tier = isFiltered ? 'all' : 'quick';
  const real: Project[] = hasDocker && wantsDocker(request) ? ['integration', 'compose'] : ['integration'];
  const tests = (projects: readonly Project[], of: Tier): Step => jest(projects, of, jestArgs);
  const extras = (...steps: Step[]): Step[] => (jestArgs.length === 0 ? steps : []);
  // Always a stage of its own: three brokers and three nodes need both cores.
  const hosts = (of: Tier): Step => jest(['hosts'], of, jestArgs, 1);
  switch (selection) {
    case undefined:
      // The checks use the CPU time that waiting tests leave.
      return [
        [[BUILD]],
        [[tests(['pure'], tier)]],
        [[tests(real, tier)], CHECKS],
        ...(isFiltered ? inOrder(hosts('all')) : []),
      ];
    case 'unit':
      return inOrder(tests(['pure'], tier));
    case 'integration':
      return inOrder(BUILD, tests(real, 'all'), ...extras(chaos(1, CHAOS_SEED)));
    case 'compose':
      return hasDocker ? inOrder(tests(['compose'], 'all')) : [];
    case 'system': {
      // Linux shares the CPU between sessions, and each step leads one. A step beside the integration
      // tests would take half of two cores from all their clusters, so they have a stage of their own.
      const integration = jest(['integration'], 'system', jestArgs, FAULT_WORKERS);
      const compose = hasDocker ? [jest(['compose'], 'system', jestArgs, 1)] : [];
      const pure = [jest(['pure'], 'system', jestArgs, 1)];
      const otherBrokers = [
        onSecondBroker(SECOND_BROKER_TESTS),
        ...(rabbitmq4Path === null ? [] : [onRabbitmq4(rabbitmq4Path)]),
      ];
      const shared = [[...compose, ...extras(...otherBrokers, OXLINT)], pure];
      // One process plays every client and link of a chaos run, and starves beside other clusters.
      return [...inOrder(BUILD, integration), shared, ...inOrder(...extras(chaos(1, CHAOS_SEED)), hosts('system'))];
    }
    case 'long':
      return inOrder(
        BUILD,
        { ...tests(['pure'], 'all'), env: { RLOG_TEST_TIER: 'all', SIM_SEED: String(freshSeed) } },
        onSecondBroker(jestArgs),
        ...(hasDocker ? [jest(['compose'], 'all', jestArgs, 1)] : []),
        hosts('all'),
        ...extras(
          program('sim', 'tests/simulation/main.ts', 10, ['--seed', String(freshSeed + 1_000_000)]),
          chaos(10, freshSeed),
          chaos(10, freshSeed + 1, '--equal'),
          chaos(10, freshSeed + 2, '--equal', '--brokers', '3'),
        ),
      );
  }
}

function inOrder(...steps: readonly Step[]): Stage[] {
  return steps.map((step) => [[step]]);
}

function check(title: string, ...args: readonly string[]): Step {
  return { title, kind: 'check', args, minutesMax: 10 };
}

function jest(projects: readonly Project[], tier: Tier, given: readonly string[], workersMax?: number): Step {
  const workers = workersMax ?? (projects.includes('pure') ? PURE_WORKERS : REAL_WORKERS);
  // A filter usually matches in one project only. The run fails if it matches in none.
  const rest = given.length === 0 ? [] : [...given, '--passWithNoTests'];
  return {
    title: `${projects.join(' and ')} tests`,
    kind: 'jest',
    args: ['node_modules/jest/bin/jest.js', '--selectProjects', ...projects, `--maxWorkers=${workers}`, ...rest],
    env: { RLOG_TEST_TIER: tier },
    minutesMax: tier === 'quick' ? 15 : 45,
  };
}

function onSecondBroker(given: readonly string[]): Step {
  const step = jest(['integration'], 'all', given);
  return { ...step, title: `${step.title} on a private broker, quorum queues`, env: { ...step.env, ...SECOND_BROKER } };
}

function onRabbitmq4(PATH: string): Step {
  const step = jest(['integration'], 'all', []);
  return {
    ...step,
    title: 'odd input on a private RabbitMQ 4',
    args: [...step.args, '--runTestsByPath', RABBITMQ_4_TEST],
    env: { ...step.env, RLOG_TEST_BROKER: 'private', PATH },
  };
}

function chaos(minutes: number, seed: number, ...options: readonly string[]): Step {
  return program('chaos', 'tests/chaos/main.ts', minutes, ['--seed', String(seed), ...options]);
}

/** Its title is the command that repeats it. */
function program(script: string, file: string, minutes: number, options: readonly string[]): Step {
  const args = ['--minutes', String(minutes), ...options];
  const title = `npm run ${script} -- ${args.join(' ')}`;
  return { title, kind: 'program', args: ['tools/run.js', file, ...args], minutesMax: minutes + 8 };
}
