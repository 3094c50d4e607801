import fc from 'fast-check';
import { PLACE_BYTES, readFound, sorted, withIndexes } from '#storage/disk/indexes/runs/places';

const place = fc.uint8Array({ minLength: PLACE_BYTES, maxLength: PLACE_BYTES });
/** Hashes that begin alike, so that what sorts them first cannot tell them apart. */
const closePlace = place.map((bytes) => Uint8Array.from(bytes, (byte, at) => (at < 5 ? 7 : byte % 3)));

const split = (places: Buffer) =>
  Array.from({ length: places.length / PLACE_BYTES }, (_, at) =>
    places.subarray(at * PLACE_BYTES, (at + 1) * PLACE_BYTES).toString('hex'),
  );

test('places are sorted by their bytes, however alike they begin', () => {
  fc.assert(
    fc.property(fc.oneof(fc.array(place), fc.array(closePlace, { maxLength: 60 })), (places) => {
      const packed = Buffer.concat(places);
      expect(split(sorted(packed))).toEqual(split(packed).sort());
    }),
  );
});

test('places with other indexes keep their hashes and values', () => {
  const places = Buffer.alloc(2 * PLACE_BYTES, 1);
  const moved = withIndexes(places, (index) => index + 5);
  const { index, value } = readFound(places, 0);
  expect([0, PLACE_BYTES].map((at) => readFound(moved, at))).toEqual([
    { index: index + 5, value },
    { index: index + 5, value },
  ]);
  expect(moved.subarray(0, 12)).toEqual(places.subarray(0, 12));
});
