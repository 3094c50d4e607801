import { encodeGroup, FRAME_HEADER_BYTES, Frame, FrameKind, readFrameHeader } from '#storage/disk/format/frame';
import { scanBuffer } from '#storage/disk/format/frame-scan';
import { RecordSource } from '#tests/contract/log-records';
import { checksumOf } from '#tests/contract/log-store';

function groupOf(count: number) {
  const source = new RecordSource();
  const records = [source.epochRecord(), ...source.entries(count - 1)];
  const kinds = records.map(({ id }) => (id === null ? FrameKind.control : FrameKind.entry));
  const group = encodeGroup(
    [
      { records: records.slice(0, 1), kinds },
      { records: records.slice(1), kinds: kinds.slice(1) },
    ],
    0,
  );
  if (group === null) throw new Error('an empty group');
  return { records, group };
}

test('frames of a group are found one after the other, with everything that was put in', () => {
  const { records, group } = groupOf(5);
  const seen: unknown[] = [];
  const end = scanBuffer(group.bytes, { offset: 100, index: 0, running: 0 }, (frame) => {
    const { index, epoch, seq, kind, groupPosition } = frame;
    seen.push({
      index,
      epoch,
      seq,
      isControl: kind === FrameKind.control,
      groupPosition,
      text: frame.bytes.toString(),
    });
    return true;
  });
  expect(seen).toEqual(
    records.map(({ index, epoch, seq, control, bytes }) => {
      return {
        index,
        epoch,
        seq,
        isControl: control !== null,
        groupPosition: index - 1,
        text: Buffer.from(bytes).toString(),
      };
    }),
  );
  expect(end).toMatchObject({ stop: 'end', offset: 100 + group.bytes.length, index: 5, running: checksumOf(records) });
});

test('no flipped bit of a frame is taken for a good one', () => {
  const { group } = groupOf(2);
  for (let bit = 0; bit < group.bytes.length * 8; bit += 1) {
    const bytes = Buffer.from(group.bytes);
    bytes[bit >>> 3] = (bytes[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
    expect(scanBuffer(bytes, { offset: 0, index: 0, running: 0 }, () => true).stop).toBe('bad');
  }
});

test('a group truncated anywhere ends short, behind the last whole frame', () => {
  const { group } = groupOf(3);
  for (let length = 1; length < group.bytes.length; length += 1) {
    const end = scanBuffer(group.bytes.subarray(0, length), { offset: 0, index: 0, running: 0 }, () => true);
    expect(end.stop === 'short' || (end.stop === 'end' && end.offset === length)).toBe(true);
  }
});

test('large numbers survive', () => {
  const record = {
    index: 2 ** 47 + 5,
    epoch: 2 ** 40 + 1,
    seq: 2 ** 46 + 3,
    id: null,
    control: null,
    bytes: new Uint8Array(3),
  };
  const group = encodeGroup([{ records: [record], kinds: [1] }], 0);
  const frame = new Frame();
  expect(readFrameHeader(group?.bytes ?? Buffer.alloc(FRAME_HEADER_BYTES), 0, frame)).toBe(true);
  expect(frame).toMatchObject({ index: record.index, epoch: record.epoch, seq: record.seq, length: 3 });
});

test('a group has a point at its start and one for each 2 KiB', () => {
  const source = new RecordSource();
  const records = source.entries(3_000);
  const group = encodeGroup([{ records, kinds: [] }], 0);
  const offsets = group?.points.map(({ offset }) => offset) ?? [];
  expect(offsets[0]).toBe(0);
  const gaps = [...offsets.slice(1), group?.bytes.length ?? 0].map((end, at) => end - (offsets[at] ?? 0));
  const frameBytesMax = FRAME_HEADER_BYTES + Math.max(...records.map(({ bytes }) => bytes.length));
  expect(Math.min(...gaps.slice(0, -1))).toBeGreaterThanOrEqual(2 * 1024);
  expect(Math.max(...gaps)).toBeLessThan(2 * 1024 + frameBytesMax);
  expect(encodeGroup([{ records: [], kinds: [] }], 7)).toBeNull();
});
