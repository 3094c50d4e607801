import pino from 'pino';
import { ReplicationLog } from '#node/replication-log';

let lines: Record<string, unknown>[];
let log: ReplicationLog;

beforeEach(() => {
  jest.useFakeTimers();
  lines = [];
  const destination = { write: (line: string) => lines.push(JSON.parse(line)) };
  log = new ReplicationLog(pino({ base: null, timestamp: false }, destination));
});
afterEach(() => jest.useRealTimers());

/** The lines of one second in which these entries are stored one by one. */
function second(first: number, count: number) {
  for (let seq = first; seq < first + count; seq += 1) log.write('replication.stored', { first: seq, seq });
  jest.advanceTimersByTime(1_000);
  return lines.splice(0);
}

test('a line names one entry by its seq, and several by the first too', () => {
  log.write('replication.acknowledged', { first: 3, seq: 3 }, { peer: 'a' });
  log.write('replication.gap', { first: 4, seq: 6 });
  expect(lines).toEqual([
    { level: 30, event: 'replication.acknowledged', seq: 3, peer: 'a', msg: expect.any(String) },
    { level: 30, event: 'replication.gap', first: 4, seq: 6, msg: expect.any(String) },
  ]);
});

test('beyond 30 lines of a kind a second, one summary a second replaces them until the load has passed', () => {
  expect(second(1, 30)).toHaveLength(30);
  const burst = second(11, 35);
  expect(burst).toHaveLength(31);
  expect(burst.at(-1)).toMatchObject({ event: 'replication.summary', first: 41, seq: 45, counts: { stored: 5 } });
  expect(second(46, 1_000)).toMatchObject([{ first: 46, seq: 1_045, counts: { stored: 1_000 } }]);
  expect(second(1_046, 2)).toMatchObject([{ counts: { stored: 2 } }]);
  expect(second(1_048, 1)).toMatchObject([{ event: 'replication.stored', seq: 1_048 }]);
  expect(jest.getTimerCount()).toBe(0);
});

test('a burst of twenty appends with six secondaries is logged whole', () => {
  for (let seq = 1; seq <= 20; seq += 1) {
    const seqs = { first: seq, seq };
    for (const step of ['appended', 'published', 'answered'] as const) log.write(`replication.${step}`, seqs);
    for (const peer of 'abcdef') log.write('replication.acknowledged', seqs, { peer });
  }
  log.flush();
  expect(lines).toHaveLength(20 * 9);
});

test('a node that stops writes its last summary', () => {
  for (let count = 0; count < 32; count += 1) log.write('replication.answered', null);
  log.flush();
  expect(lines.at(-1)).toEqual({
    level: 30,
    event: 'replication.summary',
    counts: { answered: 2 },
    msg: expect.any(String),
  });
});
