/**
 * A run of `npm test`: its steps one after the other, what failed, what was skipped and why, and
 * whatever it left running.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../build';
import { endLeftBrokers, endLeftProjects, whyNoDocker } from './docker-tests';
import { readCounts, seconds } from './jest-counts';
import { awaitNoneLeft, endLeft, RUN_VARIABLE } from './leftovers';
import { runStep } from './step';

/** What can be asked for by name. */
export const PROJECTS = ['unit', 'integration', 'compose'] as const;

type Project = (typeof PROJECTS)[number];

/** Of jest.config.js. */
type JestProject = 'pure' | 'integration' | 'compose';

/** Each is several times what it takes on two busy cores. */
const MINUTE_MS = 60_000;
const CHECK_MS_MAX = 5 * MINUTE_MS;
const PURE_MS_MAX = 13 * MINUTE_MS;
const REAL_MS_MAX = 24 * MINUTE_MS;
const CHAOS_MS_MAX = 8 * MINUTE_MS;
const BENCH_MS_MAX = 10 * MINUTE_MS;

/**
 * Files of tests on real nodes that run at the same time. One of them keeps about one core busy. With
 * more of them than cores, nodes are late for their heartbeats, and tests fail that prove nothing.
 */
const REAL_WORKERS = 2;

/** How the benchmark ends that has nothing to compare its ratios with: bench/options.ts. */
const BENCH_NOT_COMPARED = 'exit code 3';

/** What depends on the broker's version: all that speaks to it directly, and what a user sees of it. */
const VERSION_TESTS = ['tests/integration/amqp', 'tests/integration/walkthroughs-replication'];

/**
 * The supervisor of a broker needs a second or two after its owner is gone, and is bounded by ten.
 */
const LEFT_MS_MAX = 12_000;

const bin = (path: string) => join(ROOT, 'node_modules', path);
const tsc = bin('typescript/bin/tsc');
const run = join(ROOT, 'tools/run.js');

const CHECKS: Readonly<Record<'build' | 'typecheck' | 'lint', readonly (readonly string[])[]>> = {
  build: [[run, 'tools/build.ts']],
  typecheck: [
    [tsc, '-p', 'tsconfig.json', '--noEmit'],
    [tsc, '-p', 'packages/console'],
  ],
  lint: [
    [bin('@biomejs/biome/bin/biome'), 'check', '.'],
    [bin('eslint/bin/eslint.js'), '.'],
  ],
};

export class TestRun {
  readonly failures: string[] = [];
  readonly interruption = new AbortController();
  private passed = 0;
  private readonly begun: { readonly title: string; readonly startedAt: number }[] = [];
  private readonly skips: string[] = [];
  private readonly id = randomUUID();
  private readonly scratch = mkdtempSync(join(tmpdir(), 'replicated-log-test-'));
  /** The tests write into it that there is no broker, and why. */
  private readonly noBroker = join(this.scratch, 'no-broker');
  private readonly env: NodeJS.ProcessEnv = {
    ...process.env,
    [RUN_VARIABLE]: this.id,
    RLOG_TEST_NO_BROKER: this.noBroker,
  };

  async run(selection: Project | undefined, jestArgs: readonly string[]): Promise<void> {
    const wants = (name: Project) => selection === undefined || selection === name;
    const isBuilt = wants('integration') ? await this.check('build') : true;
    if (selection === undefined) await this.check('typecheck', 'lint');
    if (wants('unit')) await this.jest(['pure'], PURE_MS_MAX, ['--maxWorkers=100%', ...jestArgs]);
    const noDocker = wants('compose') ? await whyNoDocker() : null;
    if (noDocker !== null) this.refuse('the acceptance tests on containers', noDocker);
    if (!isBuilt) this.skips.push('the integration tests and chaos: they run what the build makes, and it failed');
    const real: JestProject[] = wants('integration') && isBuilt ? ['integration'] : [];
    if (wants('compose') && noDocker === null) real.push('compose');
    if (real.length > 0) await this.real(real, jestArgs);
    if (!isBuilt || !wants('integration') || jestArgs.length > 0) return;
    await this.chaos();
    await this.bench();
    if (selection === undefined && noDocker === null) await this.otherVersion();
  }

  /**
   * A minute of real processes that are hurt; where the integration tests found no broker there
   * is none for it either.
   */
  private async chaos(): Promise<void> {
    if (existsSync(this.noBroker)) return;
    const args = ['--minutes', '1', '--no-build', '--out', join(this.scratch, 'chaos')];
    await this.program('chaos', ['tests/chaos/main.ts', ...args], CHAOS_MS_MAX);
  }

  /**
   * In CI, two minutes of the benchmark. Its ratios are printed, and fail when one has fallen by
   * more than a half against this CPU's baseline. A CPU without one is measured on the former
   * build too, for two more minutes, and a third is too much. Bulk appends have no baseline since
   * their limit is one of classic queues.
   */
  private async bench(): Promise<void> {
    if (existsSync(this.noBroker) || !this.isCi) return;
    const compared = ['--baseline', join(ROOT, 'bench/baseline.json'), '--out', join(this.scratch, 'bench')];
    const args = ['--quick', '--rows', 'single,ndjson,sse,blocked', ...compared];
    const ending = await this.program('bench', ['bench/main.ts', ...args], BENCH_MS_MAX, [BENCH_NOT_COMPARED]);
    if (ending === BENCH_NOT_COMPARED)
      this.skips.push('the ratios of the benchmark: there is no baseline of this CPU and no former build; see above');
  }

  /** @param skipped endings that are no failure, and for which the caller has a word */
  private async program(
    name: string,
    args: readonly string[],
    boundMs: number,
    skipped: readonly string[] = [],
  ): Promise<string | null> {
    this.begin(name);
    const ending = await this.step([run, ...args], boundMs);
    if (ending === null) this.passed += 1;
    else if (!skipped.includes(ending)) this.failures.push(`${name}: ${ending}`);
    return ending;
  }

  /** Where Docker must be, as in CI, its absence is a failure. */
  private refuse(what: string, why: string): void {
    if (this.env.REQUIRE_DOCKER === '1') this.failures.push(`${what}: REQUIRE_DOCKER=1, but ${why}`);
    else this.skips.push(`${what}: ${why}`);
  }

  /** On real processes and in containers, in one run of jest that keeps all workers busy. */
  private async real(projects: readonly JestProject[], jestArgs: readonly string[], title?: string): Promise<void> {
    await this.jest(projects, REAL_MS_MAX, [`--maxWorkers=${REAL_WORKERS}`, ...jestArgs], title);
    if (projects.includes('integration'))
      for (const broker of await endLeftBrokers(this.id)) this.failures.push(`left running: container ${broker}`);
    // Without a broker jest has run none of them, and containers bring their own.
    const isLeftOut = projects.length > 1 && this.lacksBroker;
    if (isLeftOut) await this.jest(['compose'], REAL_MS_MAX, jestArgs);
    if (projects.includes('compose'))
      for (const project of await endLeftProjects(this.id))
        this.failures.push(`left running: compose project ${project}`);
  }

  /**
   * The integration tests have run on a container's RabbitMQ 4; the installed package may be
   * another version. The members' queues are of the other type, too.
   */
  private async otherVersion(): Promise<void> {
    this.env.RLOG_TEST_BROKER = 'private';
    this.env.RLOG_TEST_QUEUE_TYPE = this.env.RLOG_TEST_QUEUE_TYPE === 'quorum' ? 'classic' : 'quorum';
    const title = `integration tests on the installed RabbitMQ, with ${this.env.RLOG_TEST_QUEUE_TYPE} queues`;
    await this.real(['integration'], VERSION_TESTS, title);
  }

  private get isCi(): boolean {
    const { CI } = this.env;
    return Boolean(CI) && CI !== 'false';
  }

  /** All at the same time. Returns whether none has failed. */
  private async check(...names: readonly (keyof typeof CHECKS)[]): Promise<boolean> {
    this.begin(names.join(' and '));
    const endings = await Promise.all(names.map((name) => this.steps(CHECKS[name], CHECK_MS_MAX)));
    names.forEach((name, at) => {
      if (endings[at] !== null) this.failures.push(`${name}: ${endings[at]}`);
    });
    return endings.every((ending) => ending === null);
  }

  private async jest(
    projects: readonly JestProject[],
    boundMs: number,
    args: readonly string[],
    title = `${projects.join(' and ')} tests`,
  ): Promise<void> {
    this.begin(title);
    if (projects.includes('integration')) rmSync(this.noBroker, { force: true });
    const results = join(this.scratch, `${projects.join('-')}.json`);
    const jest = [bin('jest/bin/jest.js'), '--selectProjects', ...projects, '--json', '--outputFile', results];
    const ending = await this.step([...jest, ...args], boundMs);
    if (projects.includes('integration') && this.lacksBroker) {
      this.skips.push(`${title}: ${readFileSync(this.noBroker, 'utf8')}`);
      return;
    }
    const { passed, failures, skips, longest } = readCounts(results, ending);
    this.passed += passed;
    this.failures.push(...failures.map((failure) => `${title}: ${failure}`));
    this.skips.push(...skips);
    if (longest.length > 0) say(`\nThe longest of them:\n${longest.map((line) => `  ${line}`).join('\n')}`);
  }

  /** Where everything should be testable, as in CI, it is a failure instead. */
  private get lacksBroker(): boolean {
    return existsSync(this.noBroker) && !this.isCi;
  }

  private begin(title: string): void {
    this.begun.push({ title, startedAt: performance.now() });
    say(`\n=== ${title}`);
  }

  /** One after the other, up to one that fails. */
  private async steps(commands: readonly (readonly string[])[], boundMs: number): Promise<string | null> {
    for (const args of commands) {
      const ending = await this.step(args, boundMs);
      if (ending !== null) return ending;
    }
    return null;
  }

  private step(args: readonly string[], boundMs: number): Promise<string | null> {
    return runStep(args, { env: this.env, boundMs, signal: this.interruption.signal });
  }

  /** A test that leaves processes behind has failed, whatever it says of itself. */
  async clean(): Promise<void> {
    const isInterrupted = this.interruption.signal.aborted;
    const left = isInterrupted ? [] : await awaitNoneLeft(this.id, LEFT_MS_MAX);
    for (const { pid, command } of left) this.failures.push(`left running: process ${pid}, ${command}`);
    await endLeft(this.id, LEFT_MS_MAX);
    rmSync(this.scratch, { recursive: true, force: true });
  }

  report(): void {
    const ends = [...this.begun.slice(1).map(({ startedAt }) => startedAt), performance.now()];
    const times = this.begun.map(({ title, startedAt }, at) => {
      return `  ${seconds((ends[at] ?? startedAt) - startedAt)} ${title}`;
    });
    say(`\nTime:\n${times.join('\n')}`);
    if (this.skips.length > 0) say(`\nSkipped:\n${this.skips.map((skip) => `  ${skip}`).join('\n')}`);
    if (this.failures.length > 0) say(`\nFailed:\n${this.failures.map((failure) => `  ${failure}`).join('\n')}`);
    const skipped = this.skips.length === 0 ? '' : `, ${this.skips.length} skipped`;
    say(`\n${this.passed} passed, ${this.failures.length} failed${skipped}`);
  }
}

/** For the person who waits. */
export function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
