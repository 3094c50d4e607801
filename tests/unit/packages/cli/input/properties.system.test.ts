/** What is read from an input does not depend on its encoding, its layout or its chunks. */
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { eventTextsIn } from '#cli/input/event-texts';
import { InputError } from '#cli/input/input-error';
import { jsonValuesIn } from '#cli/input/json-values';
import { linesIn } from '#cli/input/lines';

const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });
const lineEnds = fc.constantFrom('\n', '\r\n');
const encodings = fc.constantFrom(
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
);
const texts = fc.string({ unit: fc.constantFrom(...'a \t"\\,:[]{}ї€😀\u2028\u010a\u0a0d\ufffd') });

async function read(split, bytes, chunkSizes) {
  const chunks = [];
  for (let at = 0; at < bytes.length; at += chunks.at(-1).length)
    chunks.push(bytes.subarray(at, at + chunkSizes[chunks.length % chunkSizes.length]));
  const found = [];
  try {
    for await (const batch of split(Readable.from(chunks))) for (const item of batch) found.push(item);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    found.push(error.message);
  }
  return found;
}

test('lines are read as written', () =>
  fc.assert(
    fc.property(fc.array(texts), lineEnds, encodings, sizes, async (lines, end, encode, chunkSizes) => {
      const found = await read(linesIn, encode(lines.map((line) => line + end).join('')), chunkSizes);
      expect(found).toEqual(lines.map((text, at) => ({ line: at + 1, text })));
    }),
  ));

test('JSON values are read as written, with the lines on which they begin', () => {
  const values = fc.array(fc.dictionary(texts, fc.oneof(texts, fc.jsonValue({ maxDepth: 3 })), { maxKeys: 3 }));
  const layouts = fc.record({ indent: fc.nat(2), isArray: fc.boolean(), end: lineEnds });
  return fc.assert(
    fc.property(values, layouts, encodings, sizes, async (objects, { indent, isArray, end }, encode, chunkSizes) => {
      const written = objects.map((value) => JSON.stringify(value, null, indent).replaceAll('\n', end));
      const input = isArray ? `[${written.join(`,${end}`)}]` : written.join(end);
      const lineOf = (at) => 1 + written.slice(0, at).flatMap((text) => text.split('\n')).length;
      expect(await read(jsonValuesIn, encode(input), chunkSizes)).toEqual(
        written.map((text, at) => ({ line: lineOf(at), text })),
      );
    }),
  );
});

const eventsIn = (arrays) => (input) => eventTextsIn(input, arrays);

test('--raw finds the objects of every framing that an export may have', () => {
  const object = fc.tuple(fc.dictionary(texts, fc.jsonValue({ maxDepth: 2 }), { maxKeys: 2 }), fc.nat(1));
  const objects = fc.array(object.map(([value, indent]) => JSON.stringify(value, null, indent)));
  const separators = fc.constantFrom('', ' ', ',', ',\n', '\n', '\r', '\r\n', '\n\n', '\n\ufeff');
  const framed = fc.oneof(
    fc.array(fc.tuple(objects, separators).map(([some, separator]) => some.map((text) => text + separator).join(''))),
    fc.array(fc.tuple(objects, separators).map(([some, separator]) => `[${some.join()}]${separator}`)),
  );
  return fc.assert(
    fc.property(framed, encodings, sizes, async (parts, encode, chunkSizes) => {
      const bytes = encode(parts.join(''));
      const events = await read(eventsIn('lists'), bytes, chunkSizes);
      const trimmed = events.map(({ line, text }) => ({ line, text: text?.trim() }));
      expect(trimmed).toEqual(await read(jsonValuesIn, bytes, chunkSizes));
    }),
  );
});

test('--raw keeps rows whole on request, and otherwise delivers no element of one, in any chunks', () => {
  const rows = fc.array(fc.tuple(texts, fc.jsonValue({ maxDepth: 2 })), { minLength: 2 });
  return fc.assert(
    fc.property(rows, fc.nat(1), lineEnds, sizes, async (values, indent, end, chunkSizes) => {
      const written = values.map((value) => JSON.stringify(value, null, indent));
      const bytes = Buffer.from(written.join(end));
      expect((await read(eventsIn('rows'), bytes, chunkSizes)).map(({ text }) => text)).toEqual(written);
      expect(await read(eventsIn(null), bytes, chunkSizes)).toEqual([expect.stringContaining('--keep-arrays')]);
    }),
  );
});

test.each([linesIn, jsonValuesIn])('%p gives damaged input the same result in any chunks', (split) => {
  // A NUL and invalid UTF-16 are left out, because they refuse a whole chunk.
  const marks = fc.constantFrom('', 'efbbbf');
  const noise = fc.array(fc.constantFrom(...Buffer.from('a\n\r"\\,:[]{}€'), 0xd8, 0xdc), { size: 'medium' });
  return fc.assert(
    fc.property(marks, noise, sizes, async (mark, rest, chunkSizes) => {
      const bytes = Buffer.concat([Buffer.from(mark, 'hex'), Buffer.from(rest)]);
      expect(await read(split, bytes, chunkSizes)).toEqual(await read(split, bytes, [bytes.length]));
    }),
    { numRuns: 500 },
  );
});
