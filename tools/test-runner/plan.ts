/** Decides which steps each test command runs. tests/support/jest/tiers.js gives each file its tier. */
import { availableParallelism } from 'node:os';

export const SELECTIONS = ['unit', 'integration', 'compose', 'system', 'release', 'long'] as const;
export type Selection = (typeof SELECTIONS)[number];

/** Of jest.config.js. `.ci/run` has a stage for each. */
export const PROJECTS = ['pure', 'integration', 'compose', 'hosts'] as const;
export type Project = (typeof PROJECTS)[number];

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
  /** The parts of the system or release tier to run. */
  readonly projects: readonly Project[];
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

type Tier = 'quick' | 'system' | 'release' | 'all';

/** One more than the cores uses the time in which a test waits. */
const WORKERS = availableParallelism() + 1;
/** Tests on real processes share one broker, which bounds their number. */
const REAL_WORKERS = Math.min(WORKERS, 6);
/**
 * Chaos outside the long tier runs the set-up that the manual recommends. An even seed draws three promotable
 * nodes and classic queues.
 */
const MINUTE_OF_CHAOS = chaos(1, 2, '--equal');

/** The container has RabbitMQ 4 and classic queues; a private node may be as old as 3.10. */
const SECOND_BROKER = { RLOG_TEST_BROKER: 'private', RLOG_TEST_QUEUE_TYPE: 'quorum' };
/** The system tier's sample. Odd input is in it because RabbitMQ 4 converts properties that 3.10 passes through. */
export const SECOND_BROKER_TESTS = ['walkthroughs-replication.quick', 'amqp/odd-input'].map(
  (name) => `tests/integration/${name}.test.ts`,
);

/** TypeScript 6 is installed too, for the tools that call its API. */
const TSC = 'node_modules/typescript-7/bin/tsc';
export const BUILD = check('build', 'tools/run.js', 'tools/build.ts');
const OXLINT = 'node_modules/oxlint/bin/oxlint';
const TYPED_LINT = check('oxlint with types', OXLINT, '--type-aware');
const CHECKS = [
  check('biome', 'node_modules/@biomejs/biome/bin/biome', 'check', '.'),
  check('oxlint', OXLINT),
  check('types', TSC, '-p', 'tsconfig.json', '--noEmit'),
  check('types of the console', TSC, '-p', 'packages/console'),
];

/** Whether the command includes the compose tests, if there is an engine. */
export function wantsCompose(request: Pick<PlanRequest, 'selection' | 'projects' | 'isFiltered'>): boolean {
  const { selection, projects, isFiltered } = request;
  if (selection === undefined) return isFiltered;
  return ['compose', 'system', 'release'].includes(selection) && projects.includes('compose');
}

export function planOf(request: PlanRequest): readonly Stage[] {
  const { selection, jestArgs, isFiltered, hasDocker, rabbitmq4Path, freshSeed } = request;
  const tier = isFiltered ? 'all' : 'quick';
  const projects = request.projects.filter((project) => project !== 'compose' || (hasDocker && wantsCompose(request)));
  const partOf = (project: Project, ...steps: Step[]): Step[] => (projects.includes(project) ? steps : []);
  const extras = (...steps: Step[]): Step[] => (jestArgs.length === 0 ? steps : []);
  // One pool of workers, so that tests that compute fill the time in which others wait.
  const pooled = projects.filter((project) => project !== 'hosts');
  const pool = (of: Tier): Step[] =>
    pooled.length === 0 ? [] : [jest(pooled, of, jestArgs, pooled.includes('integration') ? REAL_WORKERS : WORKERS)];
  // Three brokers and three nodes need both cores.
  const alone = (project: Project, of: Tier): Step[] => partOf(project, jest([project], of, jestArgs, 1));
  switch (selection) {
    case undefined:
      return [[[BUILD]], [pool(tier), CHECKS], ...(isFiltered ? inOrder(...alone('hosts', 'all')) : [])];
    case 'unit':
      return inOrder(jest(['pure'], tier, jestArgs));
    case 'integration':
      return inOrder(BUILD, jest(['integration'], 'all', jestArgs, REAL_WORKERS), ...extras(MINUTE_OF_CHAOS));
    case 'compose':
      return inOrder(...alone('compose', isFiltered ? 'all' : 'system'));
    case 'system': {
      // Without Docker, the first broker is the private node already.
      const sample = sampleOnSecondBroker(hasDocker ? null : rabbitmq4Path);
      return [
        [[BUILD]],
        [pool('system'), extras(...partOf('integration', sample), ...partOf('pure', TYPED_LINT))],
        // One process plays every client and link of a chaos run, and starves beside other clusters.
        ...inOrder(...extras(...partOf('integration', MINUTE_OF_CHAOS)), ...alone('hosts', 'system')),
      ];
    }
    case 'release':
      return inOrder(
        BUILD,
        ...partOf('pure', jest(['pure'], 'release', jestArgs)),
        ...partOf('integration', onSecondBroker(jestArgs)),
        ...alone('compose', 'release'),
        ...alone('hosts', 'release'),
      );
    case 'long':
      return inOrder(
        BUILD,
        { ...jest(['pure'], 'all', jestArgs), env: { RLOG_TEST_TIER: 'all', SIM_SEED: String(freshSeed) } },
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

function jest(projects: readonly Project[], tier: Tier, given: readonly string[], workers = WORKERS): Step {
  // A filter usually matches in one project only. The run fails if it matches in none.
  const rest = given.length === 0 ? [] : [...given, '--passWithNoTests'];
  return {
    title: `${projects.join(', ')} tests`,
    kind: 'jest',
    args: ['node_modules/jest/bin/jest.js', '--selectProjects', ...projects, `--maxWorkers=${workers}`, ...rest],
    env: { RLOG_TEST_TIER: tier },
    minutesMax: tier === 'quick' ? 15 : 75,
  };
}

function onSecondBroker(given: readonly string[]): Step {
  const step = jest(['integration'], 'all', given, REAL_WORKERS);
  return { ...step, title: `${step.title} on a private broker, quorum queues`, env: { ...step.env, ...SECOND_BROKER } };
}

function sampleOnSecondBroker(PATH: string | null): Step {
  const step = onSecondBroker([]);
  const env = { ...step.env, ...(PATH !== null && { PATH }) };
  return { ...step, args: [...step.args, '--runTestsByPath', ...SECOND_BROKER_TESTS], env };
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
