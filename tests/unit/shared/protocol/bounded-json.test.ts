import * as fc from 'fast-check';
import { JSON_DEPTH_MAX, JSON_UNCHECKED_LENGTH_MAX, JsonLimitError, parseBoundedJson } from '#protocol/bounded-json';
import { decodeRecord } from '#protocol/record';
import { decodeWire } from '#protocol/wire/codec';

const PADDING = ' '.repeat(JSON_UNCHECKED_LENGTH_MAX);
const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);

function membersOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, member) => sum + 1 + membersOf(member), 0);
}

test('members are counted exactly, whatever the strings contain', async () => {
  const values = fc.jsonValue({ maxDepth: 4, stringUnit: fc.constantFrom(...'"\\[]{},a\n😀') });
  await fc.assert(
    fc.property(values, fc.nat(2), (value, indent) => {
      const text = JSON.stringify([value], null, indent) + PADDING;
      expect(parseBoundedJson(text, membersOf([value]))).toEqual(JSON.parse(text));
      expect(() => parseBoundedJson(text, membersOf(value))).toThrow(JsonLimitError);
    }),
  );
});

test('nesting is accepted up to the limit', () => {
  expect(parseBoundedJson(nested(JSON_DEPTH_MAX) + PADDING)).toHaveLength(1);
  expect(() => parseBoundedJson(nested(JSON_DEPTH_MAX + 1) + PADDING)).toThrow('nested deeper than 64 levels');
});

test.each([
  ['nested deeper', nested(10_000)],
  ['16384 members', `[${'{},'.repeat(20_000)}0]`],
])('records and wire messages name the limit: %s', (cause, json) => {
  const line = `{"seq":1,"epoch":1,"id":"a","ts":"t","headers":${json},"message":"m"}`;
  const header = '{"epoch":1,"reign":"","log":null,"prevIndex":0,"prevEpoch":0,"prevReign":"","commit":0,"records":[';
  expect(() => decodeRecord(1, Buffer.from(line))).toThrow(cause);
  expect(() => decodeWire('ack', Buffer.from(line))).toThrow(cause);
  expect(() => decodeWire('entries', Buffer.from(`${header}\n${line}\n]}`))).toThrow(cause);
});

test('an oversized wire message is not decoded', () => {
  expect(() => decodeWire('entries', new Uint8Array(2 ** 25 + 1))).toThrow('larger than 33554432 bytes');
});
