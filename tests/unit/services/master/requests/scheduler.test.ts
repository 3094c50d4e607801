import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { oneSlice, Scheduler, type Task, TURN_COST_MAX } from '#master/requests/scheduler';

let scheduler: Scheduler;
let ran: string[];
beforeEach(() => {
  scheduler = new Scheduler();
  ran = [];
});

const SLICE = undefined;

/** Records each slice, and yields the pauses between them. */
function* task(name, pauses = [], cost = 1): Task {
  for (let slice = 0; slice <= pauses.length; slice += 1) {
    if (slice > 0) yield pauses[slice - 1];
    ran.push(`${name}${slice + 1}`);
    scheduler.spend(cost);
  }
}

/** What has run so far, then what runs in each turn, up to an idle one. */
async function turns() {
  const all = [];
  do {
    all.push(ran.splice(0).join(' '));
    await nextTurn();
  } while (ran.length > 0);
  return all;
}

function diskRead() {
  let finish = (): void => undefined;
  const read = new Promise<void>((resolve) => {
    finish = resolve;
  });
  return { read, finish };
}

test('tasks beyond the budget wait for later turns, in order', async () => {
  for (const name of 'abcde') scheduler.run(task(name, [], TURN_COST_MAX / 2));
  expect(await turns()).toEqual(['a1 b1', 'c1 d1', 'e1']);
});

test('long tasks continue one at a time, and a short one passes them within the call', async () => {
  for (const name of 'ab') scheduler.run(task(name, [SLICE, SLICE]));
  scheduler.run(task('c'));
  expect(await turns()).toEqual(['a1 b1 c1', 'a2', 'a3', 'b2', 'b3']);
});

test('a long task and a backlog of short ones both advance in every turn', async () => {
  scheduler.run(task('a', [SLICE, SLICE], TURN_COST_MAX));
  for (const name of 'bcde') scheduler.run(task(name, [], TURN_COST_MAX / 4));
  expect(await turns()).toEqual(['a1', 'a2 b1 c1', 'a3 d1 e1']);
});

test('a task waits for the one before it with its key, and only while that runs', async () => {
  scheduler.run(task('a', [SLICE, SLICE]), 'p');
  scheduler.run(task('b'), 'p');
  expect(await turns()).toEqual(['a1', 'a2', 'a3 b1']);
  scheduler.run(task('c'), 'p');
  expect(ran).toEqual(['c1']);
});

test('a task that has waited for its key keeps its position in a backlog', async () => {
  for (const [name, key] of ['a', 'bp', 'cp', 'dp', 'e', 'f']) scheduler.run(task(name, [], TURN_COST_MAX), key);
  expect(await turns()).toEqual(['a1', 'b1', 'c1', 'd1', 'e1', 'f1']);
});

test('urgent tasks pass a backlog, on a budget of their own', async () => {
  for (const name of 'abc') scheduler.run(task(name, [], TURN_COST_MAX));
  for (const name of 'uvw') scheduler.runUrgently(task(name, [], TURN_COST_MAX / 4));
  expect(await turns()).toEqual(['a1 u1 v1', 'w1 b1', 'c1']);
});

test('a task with two keys waits for both, and holds both', async () => {
  scheduler.run(task('a', [SLICE]), 'p');
  scheduler.run(task('b', [SLICE]), 'q');
  scheduler.run(task('c', [SLICE]), 'p', 'q');
  scheduler.run(task('d'), undefined, 'p');
  expect(await turns()).toEqual(['a1 b1', 'a2', 'b2 c1', 'c2 d1']);
});

test('a wait for the disk holds back only tasks with the same key', async () => {
  const { read, finish } = diskRead();
  scheduler.run(task('a', [read]), 'p');
  scheduler.run(task('b'), 'p');
  scheduler.run(task('c'), 'q');
  expect(await turns()).toEqual(['a1 c1']);
  finish();
  await read;
  expect(ran).toEqual(['a2', 'b1']);
});

test('an exclusive task holds back all others, also while it waits for the disk', async () => {
  const { read, finish } = diskRead();
  scheduler.run(task('a', [SLICE]));
  scheduler.run(task('b', ['exclusive', read]));
  scheduler.run(task('c'));
  expect(await turns()).toEqual(['a1 b1', 'b2']);
  finish();
  await read;
  expect(await turns()).toEqual(['', 'b3', 'a2 c1']);
});

test('a task that is added within a slice starts after that slice', () => {
  const outer = () => {
    scheduler.run(task('inner'));
    ran.push('outer');
  };
  scheduler.run(oneSlice(outer));
  expect(ran).toEqual(['outer', 'inner1']);
});

test('any mix of tasks ends, and those of one key run one after another', async () => {
  const pauses = fc.array(fc.constantFrom(SLICE, 'exclusive', 'disk'), { maxLength: 4 });
  const plan = fc.record({ key: fc.constantFrom('p', 'q', 'r'), pauses, cost: fc.nat(2 * TURN_COST_MAX) });
  const property = fc.property(fc.array(plan), async (plans) => {
    const slices = { p: [], q: [], r: [] };
    function* planned({ key, pauses, cost }, at, end): Task {
      for (const pause of pauses) {
        slices[key].push(at);
        scheduler.spend(cost);
        yield pause === 'disk' ? nextTurn() : pause;
      }
      slices[key].push(at);
      end();
    }
    await Promise.all(plans.map((each, at) => new Promise((end) => scheduler.run(planned(each, at, end), each.key))));
    for (const order of Object.values(slices)) expect(order).toEqual(order.toSorted((a, b) => a - b));
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});
