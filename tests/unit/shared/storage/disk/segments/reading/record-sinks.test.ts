import { JoinedRecords } from '#storage/disk/segments/reading/record-sinks';

test.each([
  ['equal records', 260, 260],
  ['a large first record', 9_000, 150],
  ['a small first record', 10, 900],
])('joined bytes of %s are complete, and hold at most twice their size', (_, first, others) => {
  const records = Array.from({ length: 200 }, (__, at) => Buffer.alloc(at === 0 ? first : others, 97 + (at % 26)));
  const sink = new JoinedRecords(256 * 1024, 10, records.length);
  for (const [at, record] of records.entries()) sink.addStored(at + 1, record, 0, record.length);
  const { bytes } = sink.joined;
  expect(Buffer.from(bytes).toString()).toBe(`${records.join('\n')}\n`);
  expect(bytes.buffer.byteLength).toBeLessThanOrEqual(2 * bytes.length);
});
