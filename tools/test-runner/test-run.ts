/** Runs the steps of a plan, cleans up after them, and reports times, skips and failures. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { ROOT } from '../build';
import { endLeftBrokers, endLeftProjects, hasEngine } from './docker-tests';
import { readCounts, type Timing } from './jest-counts';
import { awaitNoneLeft, endLeft, RUN_VARIABLE } from './leftovers';
import { BUILD, type Stage, type Step } from './plan';
import { runStep } from './step';

/**
 * The supervisor of a broker needs a second or two after its owner is gone, and is bounded by ten.
 */
const LEFT_MS_MAX = 12_000;
const SLOWEST_SHOWN = 10;

export class TestRun {
  readonly failures: string[] = [];
  readonly skips: string[] = [];
  readonly interruption = new AbortController();
  private passed = 0;
  private readonly stepTimes: string[] = [];
  private readonly elapsed = startStopwatch();
  private readonly files: Timing[] = [];
  private readonly id = randomUUID();
  private readonly scratch = mkdtempSync(join(tmpdir(), 'replicated-log-test-'));

  /** Continues after a failed step, unless it is the build. */
  async run(plan: readonly Stage[]): Promise<void> {
    for (const stage of plan) {
      await Promise.all(stage.map((lane) => this.runLane(lane)));
      if (stage.flat().includes(BUILD) && this.failures.length > 0) return;
    }
    if (this.passed === 0 && this.failures.length === 0) this.failures.push('no test was run');
  }

  private async runLane(lane: readonly Step[]): Promise<void> {
    for (const step of lane) {
      if (this.interruption.signal.aborted) return;
      say(`\n=== ${step.title}`);
      const elapsed = startStopwatch();
      const failures = await (step.kind === 'jest' ? this.runJest(step) : this.runProgram(step));
      this.failures.push(...failures.map((failure) => `${step.title}: ${failure}`));
      this.stepTimes.push(elapsedLine(step.title, elapsed()));
    }
  }

  private async runProgram(step: Step): Promise<readonly string[]> {
    const ending = await this.spawn(step);
    if (ending !== null) return [ending];
    if (step.kind === 'program') this.passed += 1;
    return [];
  }

  private async runJest(step: Step): Promise<readonly string[]> {
    const results = join(this.scratch, `${randomUUID()}.json`);
    const ending = await this.spawn({ ...step, args: [...step.args, '--json', '--outputFile', results] });
    const { passed, failures, skips, files } = readCounts(results, ending);
    this.passed += passed;
    this.skips.push(...skips);
    this.files.push(...files);
    return failures;
  }

  private spawn({ args, env, minutesMax }: Step): Promise<string | null> {
    return runStep(args, {
      env: { ...process.env, ...env, [RUN_VARIABLE]: this.id },
      boundMs: minutesMax * 60_000,
      signal: this.interruption.signal,
    });
  }

  /** A process or container that is left running counts as a failure. */
  async clean(): Promise<void> {
    const isInterrupted = this.interruption.signal.aborted;
    const left = isInterrupted ? [] : await awaitNoneLeft(this.id, LEFT_MS_MAX);
    for (const { pid, command } of left) this.failures.push(`left running: process ${pid}, ${command}`);
    await endLeft(this.id, LEFT_MS_MAX);
    rmSync(this.scratch, { recursive: true, force: true });
    if (!(await hasEngine())) return;
    for (const name of await endLeftBrokers(this.id)) this.failures.push(`left running: container ${name}`);
    for (const name of await endLeftProjects(this.id)) this.failures.push(`left running: compose project ${name}`);
  }

  /** @param timesFile receives the time of every test file, unless none ran */
  report(timesFile: string): void {
    const files = this.files.toSorted((a, b) => b.ms - a.ms);
    if (files.length > 0) saveTimes(timesFile, files);
    list(`Slowest files (all are in ${relative(ROOT, timesFile)})`, files.slice(0, SLOWEST_SHOWN).map(timingLine));
    const total = elapsedLine('total (some steps overlap)', this.elapsed());
    list("Wall time, and the machine's CPU time meanwhile", [...this.stepTimes, total]);
    list('Skipped', this.skips);
    list('Failed', this.failures);
    const skipped = this.skips.length === 0 ? '' : `, ${this.skips.length} skipped`;
    say(`\n${this.passed} passed, ${this.failures.length} failed${skipped}`);
  }
}

/** In tenths of a second, because most files take less than one. */
function saveTimes(path: string, files: readonly Timing[]): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, files.map(({ name, ms }) => `${(ms / 1000).toFixed(1).padStart(6)} s ${name}\n`).join(''));
}

function timingLine({ name, ms }: Timing): string {
  return `${seconds(ms)} ${name}`;
}

function elapsedLine(name: string, { wallMs, cpuMs }: Elapsed): string {
  return `${seconds(wallMs)} ${seconds(cpuMs)} ${name}`;
}

function seconds(ms: number): string {
  return `${String(Math.round(ms / 1000)).padStart(4)} s`;
}

function list(heading: string, lines: readonly string[]): void {
  if (lines.length > 0) say(`\n${heading}:\n${lines.map((line) => `  ${line}`).join('\n')}`);
}

/** For the person who waits. */
export function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Wall time and CPU time. The latter is the whole machine's, since containers are no children of a test. */
interface Elapsed {
  readonly wallMs: number;
  readonly cpuMs: number;
}

function startStopwatch(): () => Elapsed {
  const [wallMs, cpuMs] = [performance.now(), busyMs()];
  return () => ({ wallMs: performance.now() - wallMs, cpuMs: busyMs() - cpuMs });
}

function busyMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}
