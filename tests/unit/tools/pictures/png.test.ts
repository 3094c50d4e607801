import UPNG from '@pdf-lib/upng';
import { packPng } from '#tools/pictures/png';

const white = new Uint8Array(16 * 16 * 4).fill(255);
const dotted = white.slice().fill(0, 80, 83);

test('an animation keeps its pixels, and a repeated screenshot extends its frame', () => {
  const shots = [white, white, dotted, dotted].map(({ buffer }, at) => ({
    png: Buffer.from(UPNG.encode([buffer], 16, 16, 0)),
    atMs: 100 * at,
  }));
  const film = UPNG.decode(new Uint8Array(packPng(shots)).buffer);
  expect(film.frames.map(({ delay }) => delay)).toEqual([200, 2_600]);
  expect(UPNG.toRGBA8(film).map((frame) => new Uint8Array(frame))).toEqual([white, dotted]);
});
