import * as fc from 'fast-check';
import { stampedEntry } from '#protocol/entry';
import { scanEntry } from '#protocol/line/scanner';
import { encodeLines } from '#protocol/line/writer';
import { anyString, ODD_STRINGS } from './odd-strings';

const count = fc.oneof(fc.nat(120), fc.nat(), fc.maxSafeNat());
const text = fc.oneof(anyString, fc.string({ maxLength: 140, size: 'max' }), fc.constantFrom(...ODD_STRINGS));
const anyEntry = fc.record(
  {
    seq: count,
    epoch: count,
    id: text,
    ts: text,
    part: fc.tuple(count, count),
    stream: text,
    version: count,
    type: text,
    headers: fc.dictionary(anyString, text, { maxKeys: 3 }),
    position: count,
    message: text,
  },
  { requiredKeys: ['seq', 'epoch', 'id', 'ts', 'message'] },
);
const PLAIN = { seq: 10, epoch: 3, id: 'a', ts: 't', message: '' };
const FULL = {
  ...PLAIN,
  part: [1, 2],
  stream: 's',
  version: 4,
  type: 'y',
  headers: { k: 'v', l: '' },
  position: 0,
  message: '"\u0001ї€😀',
};

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const jsonOf = (entry) => JSON.stringify(stampedEntry(entry, entry));
const headOf = ({ seq, epoch, id, part, stream, version, position }) => ({
  seq,
  epoch,
  id,
  part,
  stream,
  version,
  position,
});

function parsedHead(line) {
  try {
    return headOf(JSON.parse(strict.decode(line)));
  } catch {
    return null;
  }
}

function expectRoundTrip(entries) {
  const lines = encodeLines(entries);
  expect(lines.map((line) => strict.decode(line))).toEqual(entries.map(jsonOf));
  expect(lines.map(scanEntry)).toEqual(entries.map(parsedHeadOf));
}

const parsedHeadOf = (entry) => headOf(JSON.parse(jsonOf(entry)));

describe('lines are what JSON.stringify writes, and are scanned back', () => {
  test('for any entries', async () => {
    await fc.assert(fc.property(fc.array(anyEntry, { maxLength: 5 }), expectRoundTrip), { numRuns: 300 });
  });

  test('for every UTF-16 unit and the last code point', () => {
    const units = Array.from({ length: 0x10000 }, (_, unit) => String.fromCharCode(unit));
    expectRoundTrip([{ ...PLAIN, message: `${units.join('')}\u{10000}\u{10ffff}\ud800` }]);
  });

  test('for batches of the widest characters around the size of the scratch buffer', () => {
    for (const length of [87_000, 87_300, 87_400, 300_000])
      expectRoundTrip([PLAIN, { ...PLAIN, message: '€'.repeat(length) }]);
  });

  test('also after later lines were encoded', () => {
    const [first] = encodeLines([PLAIN]);
    encodeLines([{ ...PLAIN, seq: 99 }]);
    expect(strict.decode(first)).toBe(jsonOf(PLAIN));
  });
});

test('a line has the bytes that every release stores, whatever the order of the fields', () => {
  const entry = Object.fromEntries(Object.entries({ ...FULL, message: `${FULL.message}\ud800\u2028/` }).reverse());
  expect(strict.decode(encodeLines([entry])[0])).toBe(
    '{"seq":10,"epoch":3,"id":"a","ts":"t","part":[1,2],"stream":"s","version":4,"type":"y","headers":{"k":"v","l":""},"position":0,"message":"\\"\\u0001ї€😀\\ud800\u2028/"}',
  );
});

describe('the scanner accepts nothing that the parser refuses or reads differently', () => {
  const line = Buffer.from(jsonOf(FULL));
  const isMisread = (bytes) =>
    scanEntry(bytes) !== null && JSON.stringify(scanEntry(bytes)) !== JSON.stringify(parsedHead(bytes));

  test.each([
    ['replaced', 1],
    ['inserted', 0],
  ])('with any byte %s anywhere', (_, removed) => {
    for (let at = 0; at <= line.length; at += 1) {
      const changed = Array.from({ length: 256 }, (_, byte) =>
        Buffer.concat([line.subarray(0, at), Buffer.of(byte), line.subarray(at + removed)]),
      );
      expect(changed.filter(isMisread)).toEqual([]);
    }
  });

  test('with any byte removed, or cut off anywhere', () => {
    for (let at = 0; at < line.length; at += 1) {
      expect(isMisread(Buffer.concat([line.subarray(0, at), line.subarray(at + 1)]))).toBe(false);
      expect(scanEntry(line.subarray(0, at))).toBeNull();
    }
  });

  test.each(['c080', 'e09fbf', 'eda080', 'f08fbfbf', 'f4908080', '80'])('with the invalid UTF-8 %s', (hex) => {
    const parts = [Buffer.from(jsonOf(PLAIN).slice(0, -2)), Buffer.from(hex, 'hex'), Buffer.from('"}')];
    expect(scanEntry(Buffer.concat(parts))).toBeNull();
  });

  test('with a number that is not exact', () => {
    expect(scanEntry(Buffer.from(jsonOf(PLAIN).replace('10', '9007199254740993')))).toBeNull();
  });
});
