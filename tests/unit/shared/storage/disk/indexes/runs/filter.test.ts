import * as fc from 'fast-check';
import { BloomFilter } from '#storage/disk/indexes/runs/filter';

const half = fc.integer({ min: 0, max: 2 ** 48 - 1 });

test('a hash has the seven bits that stored filters were written with, and needs each of them', async () => {
  await fc.assert(
    fc.property(half, half, fc.integer({ min: 1, max: 300 }), (high, low, length) => {
      const bits = Array.from({ length: 7 }, (_, probe) => (high + probe * low) % (8 * length));
      const withBits = (set) => {
        const bytes = new Uint8Array(length);
        for (const bit of set) bytes[bit >> 3] |= 1 << (bit & 7);
        return new BloomFilter(bytes);
      };
      const filter = withBits([]);
      filter.add(high, low);
      expect(filter.bytes).toEqual(withBits(bits).bytes);
      expect(filter.mayHold({ high, low })).toBe(true);
      for (const missing of bits)
        expect(withBits(bits.filter((bit) => bit !== missing)).mayHold({ high, low })).toBe(false);
    }),
  );
});
