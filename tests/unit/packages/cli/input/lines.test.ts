import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { jsonValuesIn } from '#cli/input/json-values';
import { linesIn } from '#cli/input/lines';

const utf16 = (text: string) => Buffer.from(text, 'utf16le');

describe.each([1, 2, 3, 1_000])('in chunks of %i bytes', (size) => {
  /** "LINE TEXT" for each item, then the error. */
  async function read(split: typeof linesIn, input: Buffer | string) {
    const bytes = Buffer.from(input);
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
      bytes.subarray(at * size, (at + 1) * size),
    );
    const found: string[] = [];
    try {
      for await (const batch of split(Readable.from(chunks)))
        for (const { line, text } of batch) found.push(`${line} ${text}`);
    } catch (error) {
      found.push((error as Error).message);
    }
    return found;
  }

  const TEXT = 'a\u2028b\u2029c\r\n\n€\r😀\nlast';
  test.each([
    ['UTF-8', TEXT],
    ['UTF-8 with a byte order mark', `\ufeff${TEXT}`],
    ['UTF-16LE', utf16(`\ufeff${TEXT}`)],
    ['UTF-16BE', utf16(`\ufeff${TEXT}`).swap16()],
  ])('a line of %s ends at its line feed and nowhere else', async (_, input) => {
    expect(await read(linesIn, input)).toEqual(['1 a\u2028b\u2029c', '2 ', '3 €\r😀', '4 last']);
  });

  test('no line follows the last line feed', async () => {
    expect(await read(linesIn, 'one\n')).toEqual(['1 one']);
    expect(await read(linesIn, '')).toEqual([]);
    expect(await read(linesIn, '\ufeff')).toEqual([]);
  });

  test.each([
    ['Latin-1', Buffer.from('one\ntw\xf6\nthree', 'latin1'), ['1 one'], 'line 2 is not UTF-8'],
    ['a lone surrogate', utf16('\ufeff\ud800x\ntwo'), [], 'line 1 or a later line is not valid UTF-16'],
    ['a lone surrogate in the first line', utf16('\ufefftea \ud83c\ntwo'), [], 'half of a character'],
    ['truncated UTF-16', utf16('\ufeffone\ntwo').subarray(0, -1), ['1 one'], 'line 2 or a later line is not valid'],
    ['unmarked UTF-16BE', utf16('one\ntwo\n').swap16(), [], 'a NUL on line 1'],
    ['CR line ends', 'a\rb\r', [], 'CR alone'],
  ])('%s is refused, not altered', async (_, input, before, cause) => {
    expect(await read(linesIn, input)).toEqual([...before, expect.stringContaining(cause)]);
  });

  const TRICKY = JSON.stringify({ a: '"}],\\', b: [{}, { c: '€' }] });
  test.each([
    ['NDJSON', `${TRICKY}\r\n\r\n{}`, [`1 ${TRICKY}`, '3 {}']],
    ['an array', `[${TRICKY},{}]\n`, [`1 ${TRICKY}`, '1 {}']],
    ['a pretty-printed array', '[\n {\n "a":\n{}\n },\n null\n]', ['2 {\n "a":\n{}\n }', '6 null']],
    ['an empty array', '[]', []],
    ['a truncated array', '[{},\n', ['1 {}', expect.stringContaining('truncated')]],
  ])('the values of %s are found', async (_, input, values) => {
    expect(await read(jsonValuesIn, input)).toEqual(values);
  });

  test.each(['{"a":"b', '{"a":"b"'])('the truncated line %s does not swallow the next one', async (line) => {
    const [first] = await read(jsonValuesIn, `${line}\n{"next":1}\n`);
    expect(first?.replace('\n{', '')).toBe(`1 ${line}`);
  });
});

test.each([
  ['unmarked UTF-16LE', utf16('привіт\n'), 2],
  ['UTF-16 after UTF-8', Buffer.concat([Buffer.from('one\ntwo\n'), utf16('three')]), 3],
  ['UTF-32 with its mark', Buffer.from('fffe000061000000', 'hex'), 1],
  ['gzip', gzipSync('one\n'), 1],
])('%s is refused for its NUL before any line is delivered', async (_, bytes, line) => {
  const batches = linesIn(Readable.from([bytes]))[Symbol.asyncIterator]();
  await expect(batches.next()).rejects.toMatchObject({
    line: 1,
    message: expect.stringContaining(`NUL on line ${line}`),
  });
});

test('UTF-16 that was appended to a long UTF-8 file is refused at its first line', async () => {
  const delivered: string[] = [];
  const reading = async () => {
    for await (const batch of linesIn(Readable.from([Buffer.from('one\n'), utf16('two\r\n')])))
      for (const { text } of batch) delivered.push(text);
  };
  await expect(reading()).rejects.toMatchObject({ line: 2, message: expect.stringContaining('has a NUL') });
  expect(delivered).toEqual(['one']);
});

test('an endless line is refused', async () => {
  const chunk = Buffer.alloc(2 ** 20, 'x');
  async function* endless() {
    for (;;) yield chunk;
  }
  const first = async () => {
    for await (const batch of linesIn(endless())) for (const line of batch) return line;
    return null;
  };
  await expect(first()).rejects.toThrow('line 1 is too long');
});
