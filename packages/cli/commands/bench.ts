/**
 * Defines `rlog bench`, which measures the throughput and latency of appends. bench-load.ts generates the
 * load.
 */
import { defineProgram, option } from '#process/cli/program';
import { quantityOf } from '#process/config/quantities';
import { wholeNumberField, wrong } from '#process/setting-fields';
import { settingField } from '#process/settings';
import { CONCERN, type Context, defineCommand, given, numberField } from '../command-line/command';
import { confirmChange, YES } from '../command-line/consent';
import { EXIT, WrongUse } from '../io/outcome';
import { entryCount, notify } from '../io/output';
import { Load, type LoadOptions } from './bench-load';

const PROGRESS_MS = 1_000;
const PERCENTILES = { p50: 50, p90: 90, p99: 99, p999: 99.9, max: 100 };

/** Parses a plain number of seconds, or a duration with a unit, into seconds. */
const secondsField = settingField<number>((text) => {
  const value = /^[0-9.]+$/.test(text) ? Number(text) : quantityOf(text, 'ms') / 1_000;
  return value > 0 ? { value } : wrong(text, 'must be a number above 0, or a duration such as 30s');
}, 10);

const PROGRAM = defineProgram({
  does: 'Measures append throughput and latency.',
  synopsis: ['rlog bench [--clients N | --rate N] [options]'],
  options: {
    '--seconds': option('S', 'duration, in seconds or with a unit (10)', secondsField),
    '--clients': option('N', 'closed loop: number of concurrent callers (64)', numberField(1)),
    '--rate': option('N', 'open loop: appends per second', numberField(1)),
    '--size': option(
      'BYTES',
      'message size (100)',
      wholeNumberField({ unit: 'bytes', min: 1, max: 2 ** 20, fallback: 100 }),
    ),
    ...CONCERN,
    '--yes': YES,
  },
  notes: `The test messages stay in the log, so the command asks first. All appends share one client, which
batches them. With --rate, latency counts from the scheduled send time, which avoids coordinated
omission. Ctrl-C stops early and prints the results so far.
Exit code 1: appends failed, or none was answered; 3 if the command was also interrupted.

Examples:
  rlog bench --w majority
  rlog bench --rate 500 --seconds 60 --yes --json`,
});

export const BENCH = defineCommand(PROGRAM, async ({ values }, context) => {
  const { '--clients': clients, '--rate': rate, '--seconds': seconds, '--size': size } = values;
  if (clients !== null && rate !== null) throw new WrongUse('--clients and --rate are two kinds of load: give one');
  const question = 'This appends test messages, which stay in the log.';
  if (!values['--yes']) await confirmChange(question, 'yes', context);
  const message = 'x'.repeat(size);
  const concern = given({ w: values['--w'], timeoutMs: values['--timeout'] });
  const { load, isInterrupted } = await context.host.interruptible(async (signal) => {
    const running = new Load({
      append: (appendSignal) => context.log.append(message, { ...concern, signal: appendSignal }),
      durationMs: seconds * 1_000,
      shape: rate === null ? { clients: clients ?? 64 } : { rate },
      signal,
    });
    await withProgress(running, { durationMs: seconds * 1_000 }, context);
    return { load: running, isInterrupted: signal.aborted };
  });
  await show(load, context);
  const { latencies, unanswered } = load;
  if (isInterrupted)
    notify(context, `interrupted: ${entryCount(latencies.count)} stored, and ${unanswered} more may be in the log`);
  if (load.failures === 0 && latencies.count > 0) return EXIT.done;
  return isInterrupted && unanswered > 0 ? EXIT.unknown : EXIT.refused;
});

/** Runs the load, and reports its progress every second. */
async function withProgress(load: Load, { durationMs }: Pick<LoadOptions, 'durationMs'>, { host }: Context) {
  let previousCount = 0;
  const timer = setInterval(() => {
    const { count } = load.latencies;
    const elapsed = Math.round(load.elapsedMs / 1_000);
    const pace = `${elapsed} of ${durationMs / 1_000} s, ${count} appends, ${count - previousCount} in the last second`;
    const isOver = load.elapsedMs > durationMs;
    host.progress(isOver ? `${count} appends; waiting for the last ${load.waiting} answers` : pace);
    previousCount = count;
  }, PROGRESS_MS);
  try {
    await load.run();
  } finally {
    clearInterval(timer);
  }
}

async function show(load: Load, { output }: Context): Promise<void> {
  const { latencies, failures, lastFailure, unanswered, elapsedMs } = load;
  const names = Object.keys(PERCENTILES);
  const percentilesMs = Object.values(PERCENTILES).map((percent) => {
    const microseconds = latencies.percentile(percent);
    return Number((microseconds / 1_000).toPrecision(3));
  });
  const results = {
    appends: latencies.count,
    seconds: Number((elapsedMs / 1_000).toFixed(2)),
    perSecond: Math.round(latencies.count / (elapsedMs / 1_000)),
    latencyMs: Object.fromEntries(names.map((name, at) => [name, percentilesMs[at]])),
    failures,
    ...(failures > 0 && { lastFailure }),
    ...(unanswered > 0 && { unanswered }),
  };
  const rows = [
    ['appends', results.appends],
    ['seconds', results.seconds],
    ['appends/s', results.perSecond],
    ...names.map((name, at) => [`${name.replace('p999', 'p99.9')} ms`, percentilesMs[at] ?? 0]),
    ['failures', failures === 0 ? 0 : `${failures}, the last: ${lastFailure}`],
    ...(unanswered > 0 ? [['unanswered', unanswered]] : []),
  ];
  await output.table(results, ['measure', 'value'], rows);
}
