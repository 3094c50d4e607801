import * as fc from 'fast-check';
import {
  findHolder,
  type NameAnswer,
  type NameProcedure,
  type NameRequest,
  type QueueState,
  takeLock,
  takeName,
} from '#protocol/exclusive-names';

/** The answer to a probe, by queue; left out: there is no such queue. */
type Queues = Record<string, QueueState>;

function perform(queues: Queues, request: NameRequest): NameAnswer {
  if (request.do === 'probe') return request.queues.map((queue) => queues[queue] ?? 'none');
  if (request.do === 'delete') delete queues[request.queue];
  else if (request.queue in queues) return 'refused';
  else queues[request.queue] = 'alive';
  return 'done';
}

function run<Result>(steps: NameProcedure<Result>, queues: Queues): Result {
  let step = steps.next();
  while (step.done !== true) step = steps.next(perform(queues, step.value));
  return step.value;
}

describe.each(['q', 'q.2', 'q.3', 'q.8'])('the name %s', (queue) => {
  test.each([
    ['alive', 'held'],
    ['unknown', 'undecided'],
  ] as const)('keeps the lock from being taken while it is %s', (state, outcome) => {
    const queues = { [queue]: state };
    expect(run(takeLock('q'), queues)).toEqual({ outcome, queue });
    expect(queues).toEqual({ [queue]: state });
    expect(run(findHolder('q'), queues)).toBe(state);
  });
});

test('the lock is taken between dead names', () => {
  expect(run(takeLock('q'), { q: 'dead', 'q.4': 'dead' })).toEqual({ outcome: 'taken', queue: 'q.2' });
});

test('a node id is taken although a probe is unanswered', () => {
  expect(run(takeName('q'), { 'q.2': 'unknown' })).toEqual({ outcome: 'taken', queue: 'q' });
});

test('two takers never both get the lock while dead brokers return', async () => {
  const turns = ['q', 'q.2', ...Array<number>(7).fill(0), ...Array<number>(7).fill(1)];
  const property = fc.property(fc.shuffledSubarray(turns, { minLength: turns.length }), (order) => {
    const queues: Queues = { q: 'dead', 'q.2': 'dead' };
    const takers = [takeLock('q'), takeLock('q')].map((steps) => ({ steps, step: steps.next() }));
    for (const turn of order) {
      const taker = typeof turn === 'number' ? takers[turn] : undefined;
      if (taker === undefined) delete queues[turn];
      else if (taker.step.done !== true) taker.step = taker.steps.next(perform(queues, taker.step.value));
    }
    return !takers.every(({ step }) => step.done === true && step.value.outcome === 'taken');
  });
  await fc.assert(property, { numRuns: 1_000 });
});
