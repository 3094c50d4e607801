import * as fc from 'fast-check';
import { entryRecord } from '#protocol/record';
import { movedEntry } from '#storage/backup/moved-entry';
import { anyString } from '#tests/unit/shared/protocol/odd-strings';

test('an entry that is moved is as one that was written there', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1 }),
      fc.integer({ min: 1 }),
      fc.integer({ min: 1 }),
      anyString,
      anyString,
      fc.constantFrom({}, { part: [1, 2] }, { stream: 'a', version: 3, position: 0 }, { headers: { message: 'x' } }),
      (seq, epoch, newEpoch, id, message, fields) => {
        const entry = { seq, epoch, id, ts: '2026-01-01T00:00:00.000Z', message, ...fields };
        const moved = movedEntry(entryRecord(1, entry).bytes, entry, { index: 7, epoch: newEpoch });
        const { bytes, ...expected } = entryRecord(7, { ...entry, epoch: newEpoch });
        const { bytes: movedBytes, ...record } = moved;
        expect(record).toEqual(expected);
        expect(Buffer.from(movedBytes).toString()).toBe(Buffer.from(bytes).toString());
      },
    ),
  );
});
