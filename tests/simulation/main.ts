/**
 * `npm run sim`: runs seeds one after another. Every failure is printed with the line that replays it.
 * Only a replay, which is a single run, prints the profile and the last steps too.
 */
import { defineProgram, flag, option, type ValuesOf } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { positiveField, wholeNumberField, wordField } from '#process/setting-fields';
import { settingField } from '#process/settings';
import { describeProfile, SCHEDULES } from '#simulator/nemesis/profile';
import { type SimulationOptions, simulate } from '#simulator/simulation';
import { Tally } from './tally';

/** A long run says every few minutes that it is still at it. */
const RUNS_A_WORD = 5_000;
const RUNS = 100;
const MANY = Number.MAX_SAFE_INTEGER;

const PROGRAM = defineProgram({
  does: 'Simulates clusters in a hostile world and checks every rule in every run.',
  synopsis: ['npm run sim -- [options]'],
  options: {
    '--seed': option(
      'N',
      'the first seed; the next runs have N+1, N+2 … (drawn)',
      wholeNumberField({ min: 0, max: MANY, fallback: Date.now() % 1_000_000_000 }),
    ),
    '--seeds': option(
      'N,N,…',
      'these seeds only',
      settingField<readonly number[] | null>((text) => {
        const seeds = text.split(',').map(Number);
        return seeds.every((seed) => Number.isSafeInteger(seed) && seed >= 0)
          ? { value: seeds }
          : { fault: 'must be whole numbers of 0 or more, comma-separated' };
      }, null),
    ),
    '--runs': option(
      'K',
      `end after so many (${RUNS}; with --minutes, as many as fit)`,
      wholeNumberField({ min: 1, max: MANY, fallback: null }),
    ),
    '--minutes': option('M', 'start no run after so many minutes', positiveField(Number.POSITIVE_INFINITY)),
    '--schedule': option('NAME', `one schedule only: ${SCHEDULES.join(', ')}`, wordField(SCHEDULES, null)),
    '--wild': flag('wild profiles only'),
    '--tame': flag('tame profiles only'),
    '--promotable': flag('only clusters in which any node may lead'),
    '--timers': option(
      'KIND',
      'fast: an election timeout of 350 ms; mixed: nodes differ',
      wordField(['fast', 'mixed'], null),
    ),
    '--slow': flag('each run on disks that converges ends with slow disks and links'),
    '--stragglers': flag('in each run the broker delivers messages of every type late or twice'),
    '--erasures': flag('in each run an operator erases entries'),
    '--twice': flag('run each seed again and compare the traces'),
    '--trace': flag('print every step of a run that fails'),
  },
  notes: 'Exit codes: 0 no run failed; 1 some did; 2 wrong use.',
});

void runProgram(PROGRAM, ({ values }) => main(values));

type Values = ValuesOf<typeof PROGRAM>;

function main(values: Values): number {
  const { '--seed': seed, '--seeds': seeds, '--minutes': minutes, '--schedule': schedule } = values;
  const wild = values['--wild'] ? true : values['--tame'] ? false : null;
  const [isTraced, twice] = [values['--trace'], values['--twice']];
  const runs = values['--runs'] ?? (minutes === Number.POSITIVE_INFINITY ? RUNS : Number.POSITIVE_INFINITY);
  const deadline = performance.now() + minutes * 60_000;
  const tally = new Tally();
  if (seeds === null) say(`first seed ${seed}`);
  for (let at = 0; at < (seeds?.length ?? runs) && performance.now() < deadline; at += 1) {
    const options = {
      seed: seeds?.[at] ?? seed + at,
      isTraced,
      ...(schedule === null ? {} : { schedule }),
      ...(wild === null ? {} : { wild }),
      ...(values['--promotable'] ? { promotable: true } : {}),
      ...(values['--timers'] === null ? {} : { timers: values['--timers'] }),
      ...(values['--slow'] ? { slow: true } : {}),
      ...(values['--stragglers'] ? { stragglers: true } : {}),
      ...(values['--erasures'] ? { erasures: true } : {}),
    };
    const result = simulate(options);
    tally.add(result);
    if (tally.runs % RUNS_A_WORD === 0) say(`${tally.runs} runs, ${tally.failures.length} failed`);
    if (runs === 1) say(`seed ${result.seed}: ${describeProfile(result.profile)}`);
    if (result.failure !== null) {
      if (runs === 1 || isTraced) say(`\n${result.failure.trace}`);
      say(`\nseed ${result.seed} violates ${result.failure.what}\n${howToSee(options)}\n`);
    } else if (twice) tally.compare(result, simulate({ ...options, isTraced: false }));
    if (runs === 1) say(`hash ${result.hash}, ${JSON.stringify(result.acts)}`);
  }
  say(tally.toString());
  return tally.failures.length === 0 ? 0 : 1;
}

/** The commands that show this run again, with the wishes that it was drawn with. */
function howToSee({ seed, schedule, wild, promotable, slow, timers, stragglers, erasures }: SimulationOptions): string {
  const wishes = [
    `--seed ${seed}`,
    ...(schedule === undefined ? [] : [`--schedule "${schedule}"`]),
    ...(wild === undefined ? [] : [wild ? '--wild' : '--tame']),
    ...(promotable === undefined ? [] : ['--promotable']),
  ].join(' ');
  const more = `${slow ? ' --slow' : ''}${timers ? ` --timers ${timers}` : ''}${stragglers ? ' --stragglers' : ''}${erasures ? ' --erasures' : ''}`;
  const replay = `replay: npm run sim -- ${wishes}${more} --runs 1 --trace`;
  // The lab draws no such runs.
  return more !== '' ? replay : `${replay}\nwatch:  npm run lab -- ${wishes}`;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
