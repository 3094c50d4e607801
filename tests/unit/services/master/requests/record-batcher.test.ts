import { RecordBatcher } from '#master/requests/record-batcher';
import { entryRecord } from '#protocol/record';
import { countingTurns, mostInOneTurn } from '#tests/support/slices';

test('reads of scattered records begin over many turns', async () => {
  const indexes = Array.from({ length: 1_000 }, (_, at) => 1_000 - at);
  const turns: number[] = [];
  const read = await countingTurns((turn) => {
    const batcher = new RecordBatcher({
      read: async (index) => {
        turns.push(turn());
        return [entryRecord(index, { seq: index, epoch: 1, id: 'id', ts: '', message: '' })];
      },
    });
    return Promise.all(indexes.map((index) => batcher.read(index)));
  });
  expect(read.flat().map(({ index }) => index)).toEqual(indexes);
  expect(mostInOneTurn(turns)).toBeLessThanOrEqual(128);
});
