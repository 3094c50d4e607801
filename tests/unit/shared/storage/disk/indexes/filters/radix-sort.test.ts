import * as fc from 'fast-check';
import { radixSort } from '#storage/disk/indexes/filters/radix-sort';

test('sorts as a stable comparison sort does', async () => {
  const bytes = fc.array(fc.constantFrom(0, 1, 97, 255), { maxLength: 5 }).map((each) => Buffer.from(each));
  await fc.assert(
    fc.property(fc.array(bytes, { maxLength: 400, size: 'max' }), (strings) => {
      const starts = new Uint32Array(strings.length + 1);
      for (const [at, { length }] of strings.entries()) starts[at + 1] = starts[at] + length;
      const { value } = radixSort(Buffer.concat(strings), starts, strings.length).next();
      expect([...value]).toEqual([...strings.keys()].sort((a, b) => Buffer.compare(strings[a], strings[b])));
    }),
  );
});
