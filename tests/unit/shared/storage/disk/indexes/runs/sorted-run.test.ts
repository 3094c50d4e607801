import { hashKey } from '#storage/disk/indexes/runs/hash';
import { POSTING_BYTES, writePosting } from '#storage/disk/indexes/runs/postings';
import { writeRun } from '#storage/disk/indexes/runs/run-writer';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';

const SALT = 'fedcba9876543210';
const FOUND = { index: 7, value: 1 };

async function* onePosting() {
  const posting = Buffer.alloc(POSTING_BYTES);
  writePosting(posting, 0, hashKey(SALT, 'kept'), FOUND);
  yield posting;
}

// A merge sizes the filter for all its inputs, before it leaves out the postings of trimmed records.
test('a run of one posting rules out other keys without a read, however large its filter was planned', async () => {
  const fileSystem = CrashingFileSystem.empty();
  await fileSystem.makeDirectory('/ids');
  const plan = { storeId: '0123456789abcdef', salt: SALT, from: 1, to: 7, level: 1, postingsMax: 12_000_001 };
  const run = await writeRun(fileSystem, '/ids', plan, onePosting());
  expect(run.blockOf(hashKey(SALT, 'absent'))).toBeNull();
  expect(run.find(hashKey(SALT, 'kept'), 7)).toEqual(FOUND);
  await run.close();
});
