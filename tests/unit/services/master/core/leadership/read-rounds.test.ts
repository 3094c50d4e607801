import type { MasterEffect, Reply } from '#master/core/events';
import { ReadRounds } from '#master/core/leadership/read-rounds';

const S1 = { node: 's1', store: 'A' };

let rounds: ReadRounds;
beforeEach(() => {
  rounds = new ReadRounds();
});

const begin = (request: number, since = 0) =>
  rounds.begin({ result: { do: 'reply', to: 'readIndex', request, reply: { outcome: 'confirmed', head: 1 } }, since });

function take(): number[] {
  const out: Reply[] = [];
  rounds.release((round) => rounds.hasAnswered(S1, round), out);
  return out.map(({ request }) => request);
}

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

test('reads that have waited too long are given up, and the others with the leadership', () => {
  begin(1, 100);
  begin(2, 200);
  const out: MasterEffect[] = [];
  rounds.refuseBefore(200, () => ({ outcome: 'refused', problem: 'recovering' }), out);
  expect(out.splice(0)).toMatchObject([{ request: 1, reply: { problem: 'recovering' } }]);
  rounds.end('deposed', out);
  const refused = { outcome: 'refused', problem: 'deposed' };
  expect(out).toMatchObject([{ do: 'reply', to: 'readIndex', request: 2, reply: refused }]);
  expect(rounds.isEmpty).toBe(true);
});
