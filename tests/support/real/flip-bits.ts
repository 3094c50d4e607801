/** Flips bits in the data folder of a node, which may be running. */
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

function flip(path: string, find: (bytes: Buffer) => number): void {
  const bytes = readFileSync(path);
  const at = find(bytes);
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.of(bytes.readUInt8(at) ^ 1), 0, 1, at);
  closeSync(file);
}

/** In the first segment, where the entry's message has `<SEQ>`. */
export function flipEntry(directory: string, seq: number): void {
  flip(join(directory, '0000000000000001.log'), (bytes) => bytes.indexOf(`<${seq}>`));
}

export function flipStreamIndex(directory: string): void {
  const [run = ''] = readdirSync(join(directory, 'streams'));
  flip(join(directory, 'streams', run), () => 3);
}
