import { SeenIds } from '#cli/cluster/seen-ids';

test('every id is new once, and keeps its first seq while the tables grow', () => {
  const ids = new SeenIds();
  const seqs = Array.from({ length: 10_000 }, (_, at) => 2 ** 40 + at);
  expect(seqs.filter((seq) => ids.add(`id-${seq}`, seq) !== null)).toEqual([]);
  expect(seqs.map((seq) => ids.add(`id-${seq}`, 1))).toEqual(seqs);
});
