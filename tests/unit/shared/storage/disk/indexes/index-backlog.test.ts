/** The indexes of a disk store while it takes a unit that is larger than a batch. */
import { BATCH_RECORDS_MAX } from '#protocol/limits';
import { entryRecords } from '#protocol/record';
import { StoreIndexes } from '#storage/disk/indexes/indexes';
import { RecordSource } from '#tests/contract/log-records';
import { countingTurns, mostInOneTurn } from '#tests/support/slices';
import { CrashingFileSystem } from '../crashing-file-system';
import { storeOn } from '../disk-harness';

const COUNT = 2 * BATCH_RECORDS_MAX + 1;

/** Entries after the epoch record, with the ids `${name}${seq}`. */
function named(name: string, first: number, length: number) {
  const entry = (seq: number) => ({ seq, epoch: 1, id: `${name}${seq}`, ts: '', message: '' });
  return entryRecords(
    first + 1,
    Array.from({ length }, (_, at) => entry(first + at)),
  );
}

async function begun() {
  const store = await storeOn(CrashingFileSystem.empty(), { memtableSize: 16_384 });
  await store.append([new RecordSource().epochRecord()]);
  return store;
}

afterEach(() => jest.restoreAllMocks());

test('a large unit is indexed one slice per turn, in log order, before it is durable', async () => {
  const store = await begun();
  const [turns, indexes]: [number[], number[]] = [[], []];
  const { add } = StoreIndexes.prototype;
  await countingTurns(async (turn) => {
    jest.spyOn(StoreIndexes.prototype, 'add').mockImplementation(function (this: StoreIndexes, records, kinds) {
      turns.push(...records.map(turn));
      indexes.push(...records.map(({ index }) => index));
      add.call(this, records, kinds);
    });
    const [unit, next] = [store.append(named('a', 1, COUNT)), store.append(named('b', COUNT + 1, 1))];
    await unit;
    expect([store.seqOfId('a1'), store.seqOfId(`a${COUNT}`)]).toEqual([1, COUNT]);
    await next;
  });
  expect(mostInOneTurn(turns)).toBe(1_024);
  expect(indexes).toEqual(Array.from({ length: COUNT + 1 }, (_, at) => at + 2));
  await store.close();
});

test('records that are truncated while they wait are never indexed', async () => {
  const store = await begun();
  await Promise.all([store.append(named('a', 1, COUNT)), store.truncateAfter(2), store.append(named('b', 2, 1))]);
  expect(['a1', 'a2', 'b2'].map((id) => store.seqOfId(id))).toEqual([1, null, 2]);
  await store.close();
});

test('each slice counts as progress, so that the disk is not taken for stalled', async () => {
  const store = await begun();
  const counts = [];
  jest.spyOn(StoreIndexes.prototype, 'add').mockImplementation(() => void counts.push(store.syncCount));
  await store.append(named('a', 1, COUNT));
  expect(new Set(counts).size).toBe(Math.ceil(COUNT / 1_024));
});
