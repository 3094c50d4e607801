/** `npm run bench:metrics`: the time that one append spends on being measured. */
import type { Context } from 'koa';
import { AppendMeter } from '#master/metrics/append-meter';
import { RequestCounts } from '#node/metrics/request-counts';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { Distribution, DURATIONS_S } from '#process/distribution';

const ROUNDS = 9;
const CALLS = 1_000_000;

const PROGRAM = defineProgram({
  does: 'Measures what metrics cost an append, without a cluster.',
  synopsis: ['npm run bench:metrics'],
  options: {},
  notes: `Each line is the median of ${ROUNDS} rounds of ${CALLS} calls.`,
});

/** Nanoseconds of one call. */
function costOf(call: () => void): number {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const startedAt = process.hrtime.bigint();
    for (let at = 0; at < CALLS; at += 1) call();
    return Number(process.hrtime.bigint() - startedAt) / CALLS;
  });
  return rounds.sort((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? Number.NaN;
}

/** As the app leaves it when `POST /messages` was acknowledged. */
function answeredContext(): Context {
  const response = { status: 201, headers: [], text: '' };
  return {
    method: 'POST',
    _matchedRoute: '/messages',
    headerSent: false,
    res: { closed: false },
    state: { response },
  } as unknown as Context;
}

void runProgram(PROGRAM, () => {
  const meter = new AppendMeter('all');
  const requests = new RequestCounts();
  const batches = new Distribution(DURATIONS_S);
  const ctx = answeredContext();
  const answer = { outcome: 'acknowledged', repeated: false, first: 1, seq: 1, w: 3, acks: ['a', 'b', 'c'] } as const;
  const costs = {
    'append, counted and timed': costOf(() =>
      meter.ended({ writeConcern: 'all', count: 1, startedAt: performance.now() }, answer),
    ),
    'HTTP request, counted': costOf(() => requests.count(ctx)),
    'group or batch, observed': costOf(() => batches.observe(0.002)),
  };
  for (const [what, ns] of Object.entries(costs))
    process.stdout.write(`${what.padEnd(28)}${ns.toFixed(0).padStart(5)} ns\n`);
  return 0;
});
