import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { nodeFileSystem, type OpenFile } from '#storage/disk/io/file-system';
import { Gatherer } from '#storage/disk/io/gathering/gatherer';

const CONTENT = randomBytes(2 ** 21);
let directory: string;
let file: OpenFile;
let gatherer: Gatherer;

beforeEach(async () => {
  directory = fs.mkdtempSync(join(tmpdir(), 'gatherer-'));
  fs.writeFileSync(join(directory, 'file'), CONTENT);
  file = await nodeFileSystem.open(join(directory, 'file'), 'read');
  gatherer = new Gatherer();
});
afterEach(async () => {
  await gatherer.close();
  await file.close();
  fs.rmSync(directory, { recursive: true });
});

async function check(...ranges: readonly (readonly [position: number, length: number])[]) {
  const read: string[] = [];
  await gatherer.read(
    ranges.map(([position, length]) => ({ file, position, length })),
    (_, buffer, start, end) => read.push(buffer.toString('base64', start, end)),
  );
  expect(read).toEqual(ranges.map(([at, length]) => CONTENT.toString('base64', at, at + length)));
}

test('the thread reads the ranges, not the pool', async () => {
  const read = jest.spyOn(file, 'read');
  await check([5, 10], [1_000_000, 3], [0, 1]);
  expect(read).not.toHaveBeenCalled();
});

test('callers that need several batches each get their own ranges', async () => {
  await Promise.all(Array.from({ length: 30 }, (_, at) => check([at, 60_000], [at * 50_000, 40_000 + at])));
});

test('a range that is larger than a batch is read whole', () => check([0, 10], [7, 2 ** 20 + 1]));

test('a range beyond the end is short, and the ranges after it are read', async () => {
  await Promise.all([check([0, 4], [CONTENT.length - 2, 4], [9, 4]), check([1, 2], [3, 4])]);
});

test('a failure reaches its own caller alone', async () => {
  const folder = await nodeFileSystem.open(directory, 'read');
  const twice = (of: OpenFile) => [0, 1].map((position) => ({ file: of, position, length: 1 }));
  const refuse = () => {
    throw new Error('refused');
  };
  await Promise.all([
    expect(gatherer.read(twice(file), refuse)).rejects.toThrow('refused'),
    expect(gatherer.read(twice(folder), () => undefined)).rejects.toMatchObject({ code: 'EISDIR' }),
    check([1, 2], [3, 4]),
  ]);
  await folder.close();
});

test('reads continue when the thread ends during a batch', async () => {
  const reading = check([1, 2], [3, 4]);
  await new Promise(setImmediate);
  await Promise.all([gatherer.close(), reading]);
  await check([5, 6], [7, 8]);
});

test('an answer that arrives during the close does not let the process exit before it has ended', async () => {
  const ref = jest.spyOn(Worker.prototype, 'ref');
  await check([1, 2], [3, 4]);
  const [worker] = ref.mock.contexts;
  ref.mockRestore();
  const unref = jest.spyOn(worker, 'unref');
  const closing = gatherer.close();
  worker.emit('message', 0);
  expect(unref).not.toHaveBeenCalled();
  await closing;
});
