/**
 * Chooses the 255 colours that pictures of a page can do with: those of its areas, and of most edges
 * of its letters. Pure.
 */

/** The index that no colour has. */
export const TRANSPARENT = 0;
const COLOURS_MAX = 255;

export interface Palette {
  /** Three for each index. */
  readonly bytes: Buffer;
  indexesOf(pixels: Uint32Array): Uint8Array;
}

/** @param pictures of 24 bits a pixel */
export function paletteOf(pictures: readonly Uint32Array[]): Palette {
  const counts = new Uint32Array(1 << 24);
  for (const pixels of pictures) for (const colour of pixels) counts[colour] = (counts[colour] ?? 0) + 1;
  const found: number[] = [];
  for (let colour = 0; colour < counts.length; colour += 1) if (counts[colour] !== 0) found.push(colour);
  found.sort((a, b) => (counts[b] ?? 0) - (counts[a] ?? 0));
  const kept = found.slice(0, COLOURS_MAX);
  const indexes = new Uint8Array(counts.length);
  for (const [at, colour] of found.entries()) indexes[colour] = 1 + (at < COLOURS_MAX ? at : nearestOf(kept, colour));
  return {
    bytes: Buffer.from([0, ...kept].flatMap(channels)),
    indexesOf: (pixels) => new Uint8Array(pixels.length).map((_, at) => indexes[pixels[at] ?? 0] ?? TRANSPARENT),
  };
}

function nearestOf(kept: readonly number[], colour: number): number {
  const distances = kept.map((each) => distance(channels(each), channels(colour)));
  return distances.indexOf(Math.min(...distances));
}

function distance(a: readonly number[], b: readonly number[]): number {
  return a.reduce((sum, value, at) => sum + (value - (b[at] ?? 0)) ** 2, 0);
}

function channels(colour: number): number[] {
  return [colour >> 16, (colour >> 8) & 0xff, colour & 0xff];
}
