/** What released versions have written can be read (docs/compatibility.md). */
import { decodeWire } from '#protocol/wire/codec';
import { plain, readAll } from '../log-store';
import { openRecorded, RECORDED_VERSIONS, recordedMessages, storedRecords, VOTE, WITH_MESSAGES } from './recording';

test.each(RECORDED_VERSIONS)('a store of %s opens with its records and its vote, and takes more', async (version) => {
  const { store, report, close } = await openRecorded(version);
  const { records, next } = storedRecords();
  expect(report).toMatchObject({ replaced: null, tornBytes: 0 });
  expect(store.hardState).toMatchObject(VOTE);
  await store.append([next]);
  expect(plain(await readAll(store))).toEqual(plain([...records, next]));
  await close();
});

test.each(WITH_MESSAGES)('messages of %s are understood', (version) => {
  for (const { type, body } of recordedMessages(version)) {
    // Records are decoded into another shape.
    const { records: _, ...fields } = JSON.parse(body);
    expect(decodeWire(type, Buffer.from(body))).toMatchObject({ type, ...fields });
  }
});
