import { StepQueue } from '#http/reading/limits/step-queue';

const MIB = 2 ** 20;

let disk: { readCount: number };
let arrivals: { count: number };
let queue: StepQueue;
/** The steps that have started, by ticket. */
let started = new Map();

beforeEach(() => {
  jest.useFakeTimers();
  disk = { readCount: 0 };
  arrivals = { count: 0 };
  queue = new StepQueue(arrivals, disk);
  started = new Map();
});
afterEach(() => jest.useRealTimers());

function ask(ticket = queue.drawTicket()) {
  const step = queue.tryStart();
  if (step === null) return queue.enqueue(ticket, (later) => started.set(ticket, later));
  started.set(ticket, step);
  return null;
}

const askMany = (count) => Array.from({ length: count }, () => ask());

function endAll(bytes) {
  const steps = [...started.values()];
  started.clear();
  for (const step of steps) queue.end(step, bytes);
}

function endNewest() {
  const [ticket, step] = [...started].at(-1);
  started.delete(ticket);
  queue.end(step, 0);
}

const nextTurn = () => jest.advanceTimersByTime(0);

function pass(ms, meanwhile = () => undefined) {
  for (let passed = 0; passed < ms; passed += 10) {
    meanwhile();
    jest.advanceTimersByTime(10);
  }
}

test('sixteen steps run at once, and whole chunks count until the next turn', () => {
  askMany(100);
  expect(started.size).toBe(16);
  endAll(MIB / 4);
  expect(started.size).toBe(0);
  nextTurn();
  expect(started.size).toBe(16);
});

test('small steps follow each other within a turn, up to a bound', () => {
  askMany(1_000);
  let count = 0;
  for (; started.size > 0; endAll(0)) count += started.size;
  expect(count).toBe(512);
});

test('fewer steps run at once after large ones, until small ones have followed', () => {
  askMany(100);
  endAll(2 * MIB);
  const counts = Array.from({ length: 3 }, () => {
    nextTurn();
    const count = started.size;
    endAll(MIB);
    return count;
  });
  expect(counts).toEqual([2, 4, 4]);
  nextTurn();
  for (let round = 0; round < 2; round += 1) endAll(0);
  nextTurn();
  expect(started.size).toBe(16);
});

test('the lowest ticket starts first, and a withdrawn step never starts', () => {
  askMany(16);
  const [, withdraw] = [30, 10, 20, 5].map((ticket) => ask(100 + ticket));
  withdraw();
  endAll(0);
  expect([...started.keys()]).toEqual([105, 120, 130]);
});

test('a yielding ticket lets as many newcomers pass as steps were waiting, and no more', () => {
  askMany(18);
  const yielding = queue.drawYieldingTicket();
  ask(yielding);
  const newcomers = Array.from({ length: 3 }, () => queue.drawTicket());
  for (const ticket of newcomers) ask(ticket);
  endAll(0);
  expect([...started.keys()]).toEqual([17, 18, newcomers[0], yielding, newcomers[2]]);
});

test('the next turn is left to readers that are still connecting', () => {
  askMany(32);
  endAll(MIB / 4);
  arrivals.count += 1;
  const turns = [];
  const look = () => turns.push(started.size) < 2 && setImmediate(look);
  setImmediate(look);
  pass(10);
  expect(turns).toEqual([0, 16]);
});

test('readers that never stop arriving delay the steps only briefly', () => {
  askMany(32);
  endAll(MIB / 4);
  jest.spyOn(performance, 'now').mockImplementation(() => arrivals.count);
  const arrive = () => {
    arrivals.count += 1;
    if (started.size === 0 && arrivals.count < 1_000) setImmediate(arrive);
  };
  arrive();
  pass(200);
  expect(arrivals.count).toBeLessThan(60);
  expect(started.size).toBe(16);
});

test('the steps wait longer each time that connecting readers are left over, up to a limit', () => {
  askMany(200);
  jest.spyOn(performance, 'now').mockImplementation(() => arrivals.count);
  const refills = [];
  const arrive = () => {
    if (started.size > 0) refills.push(arrivals.count);
    endAll(MIB / 4);
    arrivals.count += 1;
    if (refills.length < 8) setImmediate(arrive);
  };
  arrive();
  pass(2_000);
  const delays = refills.slice(1).map((at, before) => Math.round((at - refills[before]) / 20) * 20);
  expect(delays).toEqual([20, 40, 80, 160, 320, 320, 320]);
});

describe('steps that do not end', () => {
  test('are written off when nothing makes progress', () => {
    askMany(40);
    pass(100);
    expect([started.size, queue.writtenOff]).toEqual([40, 32]);
    endAll(0);
    expect(queue.writtenOff).toBe(0);
  });

  test.each([
    ['the disk completes reads', () => (disk.readCount += 1), 16],
    ['other steps end', endNewest, 15],
  ])('get a second while %s', (_, progress, writtenOff) => {
    askMany(1_000);
    pass(990, progress);
    expect(queue.writtenOff).toBe(0);
    pass(100, progress);
    expect(queue.writtenOff).toBe(writtenOff);
  });

  test('are not written off because of one long turn', () => {
    askMany(40);
    jest.spyOn(performance, 'now').mockReturnValue(performance.now() + 500);
    pass(10);
    expect(queue.writtenOff).toBe(0);
  });

  test('are written off although those that were written off before them time out', () => {
    askMany(1_000);
    pass(50);
    const timedOut = [...started.values()];
    pass(100, () => queue.end(timedOut.shift(), 0));
    expect(started.size).toBeGreaterThan(60);
  });
});
