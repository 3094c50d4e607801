/** Runs the rule for slow readers on a fake clock. A reader's link takes each chunk at a fixed rate. */
import { Charge, HeldBytes } from '#http/reading/limits/held-bytes';
import { Holder } from '#http/reading/limits/holder';

const MB = 1_000_000;
const BYTES_MAX = 64 * 2 ** 20;
/** The time that the node takes to read a chunk. */
const READ_MS = 5;
const FAST = 100 * MB;
const SLOW = 200_000;

let held: HeldBytes;
let heldMax = 0;

beforeEach(() => {
  jest.useFakeTimers();
  held = new HeldBytes(BYTES_MAX);
  heldMax = 0;
});
afterEach(() => jest.useRealTimers());

/** A client that reconnects at once when it is displaced, and continues after its last whole chunk. */
class Reader {
  chunks = 0;
  cuts = 0;

  constructor(
    public bytesPerSecond,
    private readonly wanted = Number.POSITIVE_INFINITY,
    private readonly sizeOf = (_at) => MB,
  ) {
    this.connect();
  }

  private connect() {
    let timer = null;
    const holder = new Holder(held, () => {
      clearTimeout(timer);
      this.cuts += 1;
      this.connect();
    });
    const read = () => void setTimeout(send, READ_MS);
    const send = () => {
      const bytes = this.sizeOf(this.chunks);
      if (!holder.tryHold(new Charge(bytes))) return void holder.enqueue(bytes, read);
      heldMax = Math.max(heldMax, held.bytes);
      timer = setTimeout(taken, (1_000 * bytes) / this.bytesPerSecond);
    };
    const taken = () => {
      holder.recordTaken();
      this.chunks += 1;
      if (this.chunks < this.wanted) return read();
      holder.release();
    };
    read();
  }
}

const crowdOf = (count, ...args) => Array.from({ length: count }, () => new Reader(...args));
const total = (readers, field) => readers.reduce((sum, reader) => sum + reader[field], 0);
const runFor = (seconds) => jest.advanceTimersByTime(seconds * 1_000);
const mixedSize = (at) => 100_000 + ((at * 7_919) % 10) * 100_000;

describe.each([
  [90, SLOW],
  [200, SLOW],
  [400, 50_000],
  [1_000, 50_000],
])('among %d readers that take %d bytes a second', (count, rate) => {
  test.each([0, 3, 20])('a fast reader that arrives after %d s gets 60 MB within seconds', (seconds) => {
    crowdOf(count / 2, rate);
    const early = seconds === 0 ? new Reader(FAST, 60) : null;
    crowdOf(count / 2, rate);
    runFor(seconds);
    const fast = early ?? new Reader(FAST, 60);
    runFor(count < 1_000 ? 5 : 11);
    expect([fast.chunks, fast.cuts]).toEqual([60, 0]);
  });

  test('a fast reader keeps its place for chunks of different sizes', () => {
    crowdOf(count, rate, Number.POSITIVE_INFINITY, mixedSize);
    runFor(3);
    const fast = new Reader(FAST, 60, mixedSize);
    runFor(8);
    expect(fast.chunks).toBe(60);
  });

  test('the crowd uses the whole safe pool, and the memory stays bounded', () => {
    const crowd = crowdOf(count, rate);
    runFor(61);
    expect(total(crowd, 'chunks')).toBeGreaterThanOrEqual(Math.floor(BYTES_MAX / MB) * Math.floor((60 * rate) / MB));
    expect(heldMax).toBeLessThanOrEqual(1.375 * BYTES_MAX);
  });

  test('each of them gets its entries in the end, and then nothing is held', () => {
    const crowd = crowdOf(count, rate, 2);
    runFor((1.2 * 2 * count * MB) / rate / 64 + 20);
    expect(total(crowd, 'chunks')).toBe(2 * count);
    expect([held.bytes, held.waitingCount, jest.getTimerCount()]).toEqual([0, 0, 0]);
  });
});

test('an endless crowd starves none of its readers, and stops being disconnected', () => {
  const crowd = crowdOf(400, SLOW);
  runFor(90);
  expect(Math.min(...crowd.map(({ chunks }) => chunks))).toBeGreaterThan(0);
  const cuts = total(crowd, 'cuts');
  runFor(60);
  expect(total(crowd, 'cuts')).toBe(cuts);
});

test('an endless stream of slow newcomers does not starve a reader that is known to be slow', () => {
  const known = new Reader(SLOW);
  for (let second = 0; second < 60; second += 1) {
    crowdOf(30, SLOW, 1);
    runFor(1);
  }
  expect([known.chunks >= 5, known.cuts]).toEqual([true, 0]);
});

test('a crowd on fast links takes turns, and nobody is disconnected', () => {
  const crowd = crowdOf(300, 10 * MB);
  runFor(10);
  expect(total(crowd, 'cuts')).toBe(0);
  expect(Math.min(...crowd.map(({ chunks }) => chunks))).toBeGreaterThan(20);
});

test('a reader that was slow once waits once, and is fast again', () => {
  const reader = new Reader(SLOW, 61);
  crowdOf(90, SLOW);
  runFor(1);
  reader.bytesPerSecond = FAST;
  runFor(11);
  expect(reader.chunks).toBe(61);
});

test('a fast reader that pauses once does not queue behind the slow ones', () => {
  const reader = new Reader(FAST, 200);
  crowdOf(90, 50_000);
  runFor(0.5);
  reader.bytesPerSecond = SLOW;
  runFor(1);
  reader.bytesPerSecond = FAST;
  runFor(8);
  expect(reader.chunks).toBe(200);
});

test.each([
  ['is slow after one late chunk', ['late'], false],
  ['is forgiven one late chunk after a prompt one', ['prompt', 'late'], true],
  ['is not forgiven twice', ['prompt', 'late', 'prompt', 'late'], false],
  ['is not slow any more once it has caught up', ['late', 'caught up'], true],
])('a reader %s', (_, history, mayUseTrial) => {
  held = new HeldBytes(MB);
  const [reader, other] = [1, 2].map(() => new Holder(held, () => undefined));
  for (const event of history) {
    reader.tryHold(new Charge(MB));
    runFor(event === 'prompt' ? 0.1 : 2);
    reader.recordTaken();
    if (event === 'caught up') reader.release();
  }
  other.tryHold(new Charge(MB));
  expect(reader.tryHold(new Charge(MB))).toBe(mayUseTrial);
});

test('a slow reader passes a chunk that is larger than the pools', () => {
  crowdOf(90, SLOW);
  const reader = new Reader(10 * MB, 2, () => 3 * BYTES_MAX);
  runFor(90);
  expect(reader.chunks).toBe(2);
});

test('a small chunk needs no place', () => {
  crowdOf(200, SLOW);
  runFor(1);
  const small = new Reader(SLOW, 3, () => 60_000);
  runFor(1);
  expect([small.chunks, small.cuts]).toEqual([3, 0]);
});

test('a kept place is given up at the end of its turn, if the next chunk does not come', () => {
  held = new HeldBytes(MB);
  const [first, second, third] = [1, 2, 3].map(() => new Holder(held, () => undefined));
  const wake = jest.fn();
  expect([first, second, third].map((holder) => holder.tryHold(new Charge(MB)))).toEqual([true, true, false]);
  third.enqueue(MB, wake);
  first.recordTaken();
  runFor(0.9);
  expect(wake).not.toHaveBeenCalled();
  runFor(0.1);
  expect(wake).toHaveBeenCalledTimes(1);
});

test('a waiter is served when the larger one before it has left', () => {
  held = new HeldBytes(2 * MB);
  const [first, second, large, small] = [1, 2, 3, 4].map(() => new Holder(held, () => undefined));
  const wake = jest.fn();
  first.tryHold(new Charge(1.5 * MB));
  second.tryHold(new Charge(MB));
  const leave = large.enqueue(MB, () => undefined);
  expect(small.tryHold(new Charge(100_000))).toBe(false);
  small.enqueue(100_000, wake);
  leave();
  runFor(0.1);
  expect(wake).toHaveBeenCalledTimes(1);
});
