/**
 * Reads the PNG of a browser, and writes smaller ones: with a palette, and for a film with several
 * frames, of which each has only what differs from the one before (https://www.w3.org/TR/png-3/).
 */
import { crc32, deflateSync, inflateSync } from 'node:zlib';
import { type Palette, paletteOf, TRANSPARENT } from './palette';

export interface Picture {
  readonly width: number;
  readonly height: number;
  /** A number of 24 bits for each pixel: red, green, blue; row by row. */
  readonly pixels: Uint32Array;
}

export interface Shot {
  readonly picture: Picture;
  readonly durationMs: number;
}

/** A part of a picture. */
interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

interface Frame extends Box {
  /** In the palette, one byte a pixel. */
  readonly indexes: Uint8Array;
  readonly durationMs: number;
}

const SIGNATURE = Buffer.from('\x89PNG\r\n\x1a\n', 'latin1');
const BYTES_BY_COLOUR_TYPE: Readonly<Record<number, number>> = { 2: 3, 6: 4 };
const INDEXED = 3;

/** @param file with 8 bits a channel, not interlaced; transparency is ignored */
export function readPng(file: Buffer): Picture {
  const data: Buffer[] = [];
  let head: Buffer = Buffer.alloc(0);
  for (let at = SIGNATURE.length; at < file.length; ) {
    const [size, name] = [file.readUInt32BE(at), file.toString('latin1', at + 4, at + 8)];
    const content = file.subarray(at + 8, at + 8 + size);
    if (name === 'IHDR') head = content;
    if (name === 'IDAT') data.push(content);
    at += 12 + size;
  }
  const [width, height] = [head.readUInt32BE(0), head.readUInt32BE(4)];
  const size = BYTES_BY_COLOUR_TYPE[head.readUInt8(9)];
  if (size === undefined) throw new Error(`a PNG of colour type ${head.readUInt8(9)} cannot be read`);
  const rows = unfiltered(inflateSync(Buffer.concat(data)), width * size, size);
  const pixels = new Uint32Array(width * height);
  for (let at = 0; at < pixels.length; at += 1) pixels[at] = rows.readUIntBE(at * size, 3);
  return { width, height, pixels };
}

/** Each row begins with the number of its filter: how its bytes were foretold. @param size of a pixel */
function unfiltered(bytes: Buffer, rowSize: number, size: number): Buffer {
  const rows = Buffer.alloc((bytes.length / (rowSize + 1)) * rowSize);
  for (let at = 0; at < rows.length; at += 1) {
    const [row, column] = [Math.floor(at / rowSize), at % rowSize];
    const left = column < size ? 0 : (rows[at - size] ?? 0);
    const above = rows[at - rowSize] ?? 0;
    const corner = column < size ? 0 : (rows[at - rowSize - size] ?? 0);
    const filter = bytes[row * (rowSize + 1)] ?? 0;
    rows[at] = (bytes[at + row + 1] ?? 0) + foretold(filter, left, above, corner);
  }
  return rows;
}

function foretold(filter: number, left: number, above: number, corner: number): number {
  if (filter === 4) return paeth(left, above, corner);
  if (filter === 3) return (left + above) >> 1;
  return filter === 2 ? above : filter * left;
}

/** The neighbour that is nearest to what their slope lets expect. */
function paeth(left: number, above: number, corner: number): number {
  const guess = left + above - corner;
  const [toLeft, toAbove, toCorner] = [Math.abs(guess - left), Math.abs(guess - above), Math.abs(guess - corner)];
  if (toLeft <= toAbove && toLeft <= toCorner) return left;
  return toAbove <= toCorner ? above : corner;
}

/** All of one size. More than one are a film, which is repeated for ever. */
export function writePng(shots: readonly Shot[]): Buffer {
  const [first] = shots;
  if (first === undefined) throw new Error('there is no picture to write');
  const palette = paletteOf(shots.map(({ picture }) => picture.pixels));
  const frames = framesOf(shots, palette);
  const head = Buffer.from([...u32(first.picture.width), ...u32(first.picture.height), 8, INDEXED, 0, 0, 0]);
  const chunks = [chunk('IHDR', head), chunk('PLTE', palette.bytes), chunk('tRNS', Buffer.from([0]))];
  if (frames.length > 1) chunks.splice(1, 0, chunk('acTL', Buffer.from([...u32(frames.length), ...u32(0)])));
  // Of the chunks that a film has more.
  let number = 0;
  for (const [at, frame] of frames.entries()) {
    if (frames.length > 1) chunks.push(chunk('fcTL', control(frame, number++)));
    const data = compressed(frame);
    chunks.push(at === 0 ? chunk('IDAT', data) : chunk('fdAT', Buffer.concat([Buffer.from(u32(number++)), data])));
  }
  return Buffer.concat([SIGNATURE, ...chunks, chunk('IEND', Buffer.alloc(0))]);
}

function framesOf(shots: readonly Shot[], palette: Palette): readonly Frame[] {
  const frames: Frame[] = [];
  let last: Uint8Array | null = null;
  for (const { picture, durationMs } of shots) {
    const indexes = palette.indexesOf(picture.pixels);
    const before = frames.at(-1);
    const box = last === null ? { x: 0, y: 0, ...picture } : changed(indexes, last, picture.width);
    if (box !== null) frames.push({ ...box, indexes: part(indexes, last, box, picture.width), durationMs });
    else if (before !== undefined)
      frames[frames.length - 1] = { ...before, durationMs: before.durationMs + durationMs };
    last = indexes;
  }
  return frames;
}

/** The smallest part that has all changes; null: there are none. */
function changed(indexes: Uint8Array, last: Uint8Array, width: number): Box | null {
  let [left, top, right, bottom] = [width, -1, -1, -1];
  for (let at = 0; at < indexes.length; at += 1) {
    if (indexes[at] === last[at]) continue;
    bottom = Math.floor(at / width);
    if (top < 0) top = bottom;
    left = Math.min(left, at % width);
    right = Math.max(right, at % width);
  }
  return top < 0 ? null : { x: left, y: top, width: right + 1 - left, height: bottom + 1 - top };
}

/** What has not changed is transparent. */
function part(indexes: Uint8Array, last: Uint8Array | null, { x, y, width, height }: Box, rowSize: number): Uint8Array {
  return new Uint8Array(width * height).map((_, at) => {
    const from = (y + Math.floor(at / width)) * rowSize + x + (at % width);
    return indexes[from] === last?.[from] ? TRANSPARENT : (indexes[from] ?? TRANSPARENT);
  });
}

/** Where and how long a frame is shown: over the one before, which stays. */
function control({ x, y, width, height, durationMs }: Frame, number: number): Buffer {
  const delay = Buffer.alloc(6);
  delay.writeUInt16BE(Math.min(durationMs, 0xffff), 0);
  delay.writeUInt16BE(1000, 2);
  delay.writeUInt8(1, 5);
  return Buffer.concat([Buffer.from([number, width, height, x, y].flatMap(u32)), delay]);
}

function compressed({ indexes, width, height }: Frame): Buffer {
  const rows = Buffer.alloc((width + 1) * height);
  for (let y = 0; y < height; y += 1) rows.set(indexes.subarray(y * width, (y + 1) * width), y * (width + 1) + 1);
  return deflateSync(rows, { level: 9, memLevel: 9 });
}

function chunk(name: string, content: Buffer): Buffer {
  const named = Buffer.concat([Buffer.from(name, 'latin1'), content]);
  return Buffer.concat([Buffer.from(u32(content.length)), named, Buffer.from(u32(crc32(named)))]);
}

function u32(value: number): number[] {
  return [value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff];
}
