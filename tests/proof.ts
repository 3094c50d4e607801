/** `npm run proof`: runs every method of verification, and writes the results into its page. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { cpus } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { defineProgram, option } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { positiveField } from '#process/setting-fields';
import { putBetween } from '#tools/page';
import { tableOf } from '#tools/reference/table';
import type { Summary } from './chaos/report';
import { describeFinding, runSearch } from './model/run';
import { SEARCHES } from './model/searches';
import { findBug } from './simulation/planted/alarm';
import { PLANTED_BUGS } from './simulation/planted/bugs';
import { SAVED_SEEDS } from './simulation/planted/saved-seeds';

const ROOT = resolve(__dirname, '..');
const PAGE = join(ROOT, 'docs/internals/verification.md');
const MARKS = ['<!-- results: npm run proof -->\n', '<!-- /results -->'] as const;
const SIMULATION_SEED = 1_000_000;
/** Allows for the build, the broker's start and convergence, before a program counts as hung. */
const EXTRA_MINUTES_MAX = 8;

interface Result {
  readonly method: string;
  readonly extent: string;
  readonly failures: readonly string[];
}

/** Runs a program of this checkout for some minutes, and returns what it printed. */
async function outputOf(args: readonly string[], minutes: number): Promise<string> {
  const child = spawn(process.execPath, ['tools/run.js', ...args, '--minutes', String(minutes)], {
    cwd: ROOT,
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: Math.ceil(minutes + EXTRA_MINUTES_MAX) * 60_000,
  });
  const [output] = await Promise.all([text(child.stdout), once(child, 'close')]);
  process.stdout.write(output);
  return output;
}

async function simulation(minutes: number): Promise<Result> {
  const program = ['tests/simulation/bundled.ts', 'main.ts', '--seed', String(SIMULATION_SEED)];
  const output = await outputOf(program, minutes);
  const [, runs, steps, failed] = /^(\d+) runs in .*^a run: ([\d.]+) steps.*^(\d+) failed/ms.exec(output) ?? [];
  if (failed === undefined) throw new Error('The simulation ended without a summary.');
  return {
    method: 'Simulation',
    extent: `${count(Number(runs))} runs from seed ${SIMULATION_SEED}, averaging ${count(Number(steps))} steps`,
    failures: failed === '0' ? [] : [`${failed} runs`],
  };
}

function plantedBugs(): Result {
  const missed = PLANTED_BUGS.filter((bug) => {
    const seed = SAVED_SEEDS[bug.name];
    return seed === undefined || findBug(bug, [seed]) === null;
  });
  return {
    method: 'Planted bugs',
    extent: `${PLANTED_BUGS.length - missed.length} of ${PLANTED_BUGS.length} detected`,
    failures: missed.map(({ name }) => `missed: ${name}`),
  };
}

function modelSearch(): Result {
  const results = SEARCHES.map((search) => {
    const { states, findings } = runSearch(search, 0);
    const unexpected = findings.map(describeFinding).filter((found) => !search.finds.includes(found));
    return { states, unexpected };
  });
  const states = results.reduce((sum, result) => sum + result.states, 0);
  return {
    method: 'Model search',
    extent: `${count(states)} states in ${SEARCHES.length} searches`,
    failures: results.flatMap(({ unexpected }) => unexpected),
  };
}

async function chaos(minutes: number, seed: number, ...options: readonly string[]): Promise<Result> {
  const report = join(ROOT, `chaos-reports/chaos-${seed}.json`);
  rmSync(report, { force: true });
  await outputOf(['tests/chaos/main.ts', '--seed', String(seed), ...options], minutes);
  if (!existsSync(report)) throw new Error(`The chaos run with seed ${seed} ended without a report.`);
  return chaosResult(report);
}

function chaosResult(report: string): Result {
  const { summary } = JSON.parse(readFileSync(report, 'utf8')) as { summary: Summary };
  const faults = Object.values(summary.faults).reduce((sum, { seen }) => sum + seen, 0);
  const extent = [
    `${summary.elapsedS} s with seed ${summary.seed}: ${faults} faults`,
    `${summary.masterChanges} failover${summary.masterChanges === 1 ? '' : 's'}`,
    `${count(summary.entries)} entries`,
    `${count(summary.answers.updates.stored)} updates`,
  ];
  return {
    method: summary.isEqual ? 'Chaos, promotable nodes' : 'Chaos, fixed roles',
    extent: extent.join(', '),
    failures: summary.violation === null ? [] : [summary.violation.replaceAll('\n', ' ').slice(0, 120)],
  };
}

function count(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

/** Edited pages do not count as changes, so that several generators can run on one commit. */
function conditions(): string {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--', '.', ':!*.md', ':!docs');
  const commit = `${git('rev-parse', '--short=8', 'HEAD')}${changes === '' ? '' : ' with changes'}`;
  return `Commit ${commit}, on ${cpus().length} × ${cpus()[0]?.model} with Node ${process.versions.node}.`;
}

const PROGRAM = defineProgram({
  does: 'Runs the simulation, planted bugs, model search and chaos, and updates docs/internals/verification.md.',
  synopsis: ['npm run proof -- [--minutes M] [chaos-reports/chaos-N.json …]'],
  options: { '--minutes': option('M', 'of the simulation and of each chaos run (1)', positiveField(1)) },
  operands: { min: 0, max: Number.POSITIVE_INFINITY, rule: '' },
  notes: `Reports of earlier chaos runs take the place of new ones.
Exit codes: 0 no method failed; 1 one did, or could not be run; 2 wrong use.`,
});

void runProgram(PROGRAM, async ({ values: { '--minutes': minutes }, operands }) => {
  const saved = operands.map(chaosResult);
  const head = conditions();
  process.stdout.write(`${head}\nSimulating and searching; the next output takes a minute or two.\n`);
  // The simulation uses a second core meanwhile. Chaos needs the whole machine.
  const simulated = simulation(minutes);
  const searched = [plantedBugs(), modelSearch()];
  const results = [await simulated, ...searched, ...saved];
  if (saved.length === 0) results.push(await chaos(minutes, 1), await chaos(minutes, 2, '--equal'));
  const rows = results.map(({ method, extent, failures }) => [method, extent, failures.join('; ') || 'none']);
  const block = `${head}\n\n${tableOf(['Method', 'Extent', 'Failures'], rows)}`;
  putBetween(PAGE, MARKS, block);
  process.stdout.write(`\n${block}`);
  return results.some(({ failures }) => failures.length > 0) ? 1 : 0;
});
