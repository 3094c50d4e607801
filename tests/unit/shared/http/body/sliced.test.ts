import { setImmediate as nextTurn } from 'node:timers/promises';
import { BodyBudget } from '#http/body/raw';
import type { Sliced } from '#http/body/sliced';
import { countingTurns, mostInOneTurn } from '#tests/support/slices';

let budget: BodyBudget;
let done: string[];
beforeEach(() => {
  budget = new BodyBudget(100);
  done = [];
});

function* parse(name: string, slices: number, onSlice: () => void): Sliced<string> {
  for (let slice = 1; slice <= slices; slice += 1) {
    if (slice > 1) yield;
    done.push(`${name}${slice}`);
    onSlice();
  }
  return name;
}

function run(
  name: string,
  slices: number,
  { key = name, onSlice = (): unknown => null, handedOver = () => Promise.resolve() } = {},
) {
  return budget.sliced.run({ work: parse(name, slices, onSlice), bytes: 40, key, handedOver });
}

test('a large body gets one slice per turn', async () => {
  const turns: number[] = [];
  await countingTurns(async (turn) => run('a', 4, { onSlice: () => turns.push(turn()) }));
  expect([turns.length, mostInOneTurn(turns)]).toEqual([4, 1]);
});

test('large bodies are parsed one at a time, and a small one passes them within the call', async () => {
  const large = [run('a', 3), run('b', 3)];
  expect(run('c', 1)).toBe('c');
  await large.at(-1);
  expect(done.join(' ')).toBe('a1 b1 c1 a2 a3 b2 b3');
});

test("a small body waits for its producer's large one, and only while that is parsed", async () => {
  await Promise.all([run('a', 3, { key: 'p' }), run('b', 1, { key: 'p' })]);
  expect(done.join(' ')).toBe('a1 a2 a3 b1');
  expect(run('c', 1, { key: 'p' })).toBe('c');
});

test('a body counts against the budget until it is parsed or fails', async () => {
  const failing = run('a', 2, { onSlice: () => (done.includes('a2') ? JSON.parse('{') : undefined) });
  const next = run('b', 2);
  expect(budget.take(21)).toBe(false);
  await expect(failing).rejects.toThrow('JSON');
  await next;
  expect(budget.take(100)).toBe(true);
});

test('other bodies wait as bytes until a large one is handed over', async () => {
  let handOver = (): void => undefined;
  const handedOver = new Promise<void>((resolve) => {
    handOver = resolve;
  });
  await run('a', 2, { handedOver: () => handedOver });
  await nextTurn();
  const admitted = new Promise((resolve) => budget.turns.enter(1, () => resolve(done.push('admitted'))));
  done.push('handed over');
  handOver();
  await admitted;
  expect(done.slice(2)).toEqual(['handed over', 'admitted']);
});
