import { Readable } from 'node:stream';
import { linesIn } from '#cli/lines';

/** In chunks of `size` bytes. */
async function read(bytes: Buffer, size: number): Promise<readonly string[]> {
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => {
    return bytes.subarray(at * size, (at + 1) * size);
  });
  const lines: string[] = [];
  for await (const line of linesIn(Readable.from(chunks))) lines.push(line);
  return lines;
}

test.each([1, 2, 3, 100])('a line ends at its line feed and nowhere else, in chunks of %i bytes', async (size) => {
  const text = 'a\u2028b\u2029c\r\n\n€\rd\nlast';
  expect(await read(Buffer.from(text), size)).toEqual(['a\u2028b\u2029c', '', '€\rd', 'last']);
  expect(await read(Buffer.from('one\n'), size)).toEqual(['one']);
  expect(await read(Buffer.from(''), size)).toEqual([]);
});

test('what is not UTF-8 is refused, and not changed', async () => {
  await expect(read(Buffer.from('one\ntw\xf6\n', 'latin1'), 100)).rejects.toThrow('line 2 is not UTF-8');
});
