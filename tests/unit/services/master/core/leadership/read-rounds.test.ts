import type { MasterEffect } from '#master/core/events';
import { ReadRounds } from '#master/core/leadership/read-rounds';

const S1 = { node: 's1', store: 'A' };

let rounds: ReadRounds;
beforeEach(() => {
  rounds = new ReadRounds();
});

const begin = (request: number, since = 0) => rounds.begin({ request, head: 10 + request, since });
const take = () => rounds.take((round) => rounds.hasAnswered(S1, round)).map(({ request }) => request);

test('announcements ask for nothing while no read waits', () => {
  expect([rounds.isDue, rounds.nextRound()]).toEqual([false, null]);
});

test('a read is confirmed by an answer to a round that began after it', () => {
  begin(1);
  expect(rounds.isDue).toBe(true);
  const round = rounds.nextRound() ?? 0;
  expect(rounds.isDue).toBe(false);
  expect(take()).toEqual([]);
  rounds.recordAnswer(S1, round);
  expect(take()).toEqual([1]);
  expect(rounds.isEmpty).toBe(true);
});

test('a read that begins while a round is on its way waits for the next one', () => {
  begin(1);
  const first = rounds.nextRound() ?? 0;
  begin(2);
  begin(3);
  expect(rounds.isDue).toBe(false);
  rounds.recordAnswer(S1, first);
  expect(take()).toEqual([1]);
  expect(rounds.isDue).toBe(true);
  rounds.recordAnswer(S1, rounds.nextRound() ?? 0);
  expect(take()).toEqual([2, 3]);
});

test('a later round counts for the reads of a lost one', () => {
  begin(1);
  rounds.nextRound();
  rounds.recordAnswer(S1, rounds.nextRound() ?? 0);
  expect(take()).toEqual([1]);
});

test('the answer of a former store is none of the voter', () => {
  begin(1);
  rounds.recordAnswer({ ...S1, store: 'B' }, rounds.nextRound() ?? 0);
  expect(take()).toEqual([]);
});

test('reads that have waited too long are given up, and the others with the reign', () => {
  begin(1, 100);
  begin(2, 200);
  expect(rounds.takeBefore(200)).toMatchObject([{ request: 1, head: 11 }]);
  const out: MasterEffect[] = [];
  rounds.end('deposed', out);
  const refused = { outcome: 'refused', problem: 'deposed' };
  expect(out).toMatchObject([{ do: 'reply', to: 'readIndex', request: 2, reply: refused }]);
  expect(rounds.isEmpty).toBe(true);
});
