import { deflateSync, inflateSync } from 'node:zlib';
import { type Picture, readPng, writePng } from '#tools/pictures/png';

const [WHITE, RED, BLUE] = [0xffffff, 0xff0000, 0x0000ff];

/** Four pixels by three. */
function picture(...changes: readonly (readonly [at: number, colour: number])[]): Picture {
  const pixels = new Uint32Array(12).fill(WHITE);
  for (const [at, colour] of changes) pixels[at] = colour;
  return { width: 4, height: 3, pixels };
}

function chunksOf(file: Buffer) {
  const chunks: { readonly name: string; readonly content: Buffer }[] = [];
  for (let at = 8; at < file.length; ) {
    const size = file.readUInt32BE(at);
    chunks.push({ name: file.toString('latin1', at + 4, at + 8), content: file.subarray(at + 8, at + 8 + size) });
    at += 12 + size;
  }
  return chunks;
}

/** A file as a browser makes it, whose rows have these filters. The checksums are not read. */
function fileOf(width: number, rows: readonly (readonly number[])[]): Buffer {
  const chunk = (name: string, content: Buffer) => {
    const size = Buffer.alloc(4);
    size.writeUInt32BE(content.length);
    return Buffer.concat([size, Buffer.from(name), content, Buffer.alloc(4)]);
  };
  const head = Buffer.from([0, 0, 0, width, 0, 0, 0, rows.length, 8, 2, 0, 0, 0]);
  return Buffer.concat([Buffer.alloc(8), chunk('IHDR', head), chunk('IDAT', deflateSync(Buffer.from(rows.flat())))]);
}

test('every filter of a row is undone', () => {
  const rows = [
    [0, 10, 20, 30, 40, 50, 60],
    [1, 10, 20, 30, 1, 1, 1],
    [2, 1, 1, 1, 1, 1, 1],
    [3, 1, 1, 1, 1, 1, 1],
    [4, 1, 1, 1, 1, 1, 1],
  ];
  const { pixels } = readPng(fileOf(2, rows));
  expect([...pixels].map((pixel) => pixel.toString(16).padStart(6, '0'))).toEqual([
    ...['0a141e', '28323c'],
    ...['0a141e', '0b151f'],
    ...['0b151f', '0c1620'],
    ...['060b10', '0a1119'],
    ...['070c11', '0b121a'],
  ]);
});

test('a picture has its colours in a palette', () => {
  const chunks = chunksOf(writePng([{ picture: picture([5, RED]), durationMs: 0 }]));
  expect(chunks.map(({ name }) => name)).toEqual(['IHDR', 'PLTE', 'tRNS', 'IDAT', 'IEND']);
  expect([...(chunks[1]?.content ?? [])]).toEqual([0, 0, 0, 255, 255, 255, 255, 0, 0]);
  const rows = inflateSync(chunks[3]?.content ?? Buffer.alloc(0));
  expect([...rows]).toEqual([...[0, 1, 1, 1, 1], ...[0, 1, 2, 1, 1], ...[0, 1, 1, 1, 1]]);
});

test('a film has the changes only, and a picture that is like the last one makes that longer', () => {
  const changed = picture([5, RED], [10, BLUE]);
  const pictures = [picture(), changed, changed];
  const chunks = chunksOf(writePng(pictures.map((each) => ({ picture: each, durationMs: 100 }))));
  expect(chunks.map(({ name }) => name).join(' ')).toBe('IHDR acTL PLTE tRNS fcTL IDAT fcTL fdAT IEND');
  const [frame, data] = chunks.slice(6, 8).map(({ content }) => content);
  // Its number, width, height, x and y.
  expect([0, 4, 8, 12, 16].map((at) => frame?.readUInt32BE(at))).toEqual([1, 2, 2, 1, 1]);
  expect(frame?.readUInt16BE(20)).toBe(200);
  expect(data?.readUInt32BE(0)).toBe(2);
  expect([...inflateSync(data?.subarray(4) ?? Buffer.alloc(0))]).toEqual([...[0, 3, 0], ...[0, 0, 2]]);
});

test('a colour too many becomes the nearest one', () => {
  const pixels = Uint32Array.from({ length: 511 }, (_, at) => (at < 510 ? at >> 1 : 0x400002));
  const file = writePng([{ picture: { width: 511, height: 1, pixels }, durationMs: 0 }]);
  const [, palette, , data] = chunksOf(file).map(({ content }) => content);
  expect(palette).toHaveLength(3 * 256);
  const last = inflateSync(data ?? Buffer.alloc(0)).at(-1) ?? 0;
  expect(palette?.readUIntBE(last * 3, 3)).toBe(0x000002);
});
