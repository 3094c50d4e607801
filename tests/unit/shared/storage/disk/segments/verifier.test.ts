import { SEGMENT_HEADER_BYTES, Segment } from '#storage/disk/format/segment';
import type { OpenFile } from '#storage/disk/io/file-system';
import { type VerifiedLog, verifyFrames } from '#storage/disk/segments/verifier';

/** A file that has been truncated to its header. */
const CUT_FILE = { read: async () => 0 } as Partial<OpenFile> as OpenFile;

function verified(waitForChangeToEnd: (segment: Segment) => void): Promise<boolean> {
  const segment = new Segment({ firstIndex: 1, running: 0 });
  segment.endAt({ index: 3, offset: 500, running: 9 });
  const log: VerifiedLog = {
    has: () => true,
    pathOf: () => 'file',
    withSegment: (_, read) => read(CUT_FILE),
    waitForChangeToEnd: async () => waitForChangeToEnd(segment),
  };
  return verifyFrames(
    log,
    segment,
    [segment.positionBefore(1), { index: 3, offset: 500, running: 9 }],
    async () => true,
  );
}

test('a file that a truncation under way has shortened already is judged after the truncation', async () => {
  const cut = (segment: Segment) => segment.endAt({ index: 0, offset: SEGMENT_HEADER_BYTES, running: 0 });
  await expect(verified(cut)).resolves.toBe(true);
});

test('a file that is too short without a truncation is damaged', async () => {
  await expect(verified(() => undefined)).rejects.toMatchObject({
    code: 'damaged',
    message: expect.stringContaining('record 1'),
  });
});
