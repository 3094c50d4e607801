import * as fc from 'fast-check';
import { POSTING_BYTES, readFound, sorted, withIndexes } from '#storage/disk/indexes/runs/postings';

const posting = fc.uint8Array({ minLength: POSTING_BYTES, maxLength: POSTING_BYTES });
/** Hashes that begin alike, so that what sorts them first cannot tell them apart. */
const closePosting = posting.map((bytes) => Uint8Array.from(bytes, (byte, at) => (at < 5 ? 7 : byte % 3)));

const split = (postings: Buffer) =>
  Array.from({ length: postings.length / POSTING_BYTES }, (_, at) =>
    postings.subarray(at * POSTING_BYTES, (at + 1) * POSTING_BYTES).toString('hex'),
  );

test('postings are sorted by their bytes, however alike they begin', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.array(posting), fc.array(closePosting, { maxLength: 60 })), (postings) => {
      const packed = Buffer.concat(postings);
      expect(split(sorted(packed))).toEqual(split(packed).sort());
    }),
  );
});

test('postings with other indexes keep their hashes and values', () => {
  const postings = Buffer.alloc(2 * POSTING_BYTES, 1);
  const moved = withIndexes(postings, (index) => index + 5);
  const { index, value } = readFound(postings, 0);
  expect([0, POSTING_BYTES].map((at) => readFound(moved, at))).toEqual([
    { index: index + 5, value },
    { index: index + 5, value },
  ]);
  expect(moved.subarray(0, 12)).toEqual(postings.subarray(0, 12));
});
