/** Packs a browser's screenshots into one PNG with a palette; several make a looping animation. */
import UPNG from '@pdf-lib/upng';

export interface Screenshot {
  readonly png: Buffer;
  readonly atMs: number;
}

const COLOURS = 255;
/** An animation shows its last screenshot for this long. */
const REST_MS = 2500;
/** A frame's delay has 16 bits. */
const DELAY_MS_MAX = 0xffff;

/** @param screenshots all of one size; one that equals its predecessor extends that frame */
export function packPng(screenshots: readonly Screenshot[]): Buffer {
  const changes = screenshots.filter(({ png }, at) => screenshots[at - 1]?.png.equals(png) !== true);
  const images = changes.map(({ png }) => UPNG.decode(new Uint8Array(png).buffer));
  const [first, last] = [images[0], screenshots.at(-1)];
  if (first === undefined || last === undefined) throw new Error('there is no picture to write');
  const delays = changes.map(({ atMs }, at) =>
    Math.min(DELAY_MS_MAX, Math.round((changes[at + 1]?.atMs ?? last.atMs + REST_MS) - atMs)),
  );
  const frames = images.flatMap((image) => UPNG.toRGBA8(image));
  return Buffer.from(UPNG.encode(frames, first.width, first.height, COLOURS, delays));
}
