/**
 * Runs "An attachment by reference" of docs/recipes.md. The listing gets a file system that resolves its
 * relative paths in a temporary folder, and records the steps that make a file durable.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { transformSync } from 'esbuild';
import { RlogClient } from '#client/index';
import { listingOf } from '#tests/integration/guide/listing';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

/** The file is larger than a message may be by default. */
const SCAN = randomBytes(2 ** 21);

let folder: string;
let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;
/** The steps that have completed, and each append as it begins. */
let steps: string[];

const at = (path: string) => join(folder, path);
const files = () => readdirSync(at('files'));
const entriesOf = (stream: string) => Array.fromAsync(log.json().read({ stream }));
const isLoaded = async (stream: string) => SCAN.equals(await load((await entriesOf(stream))[0].value));

const recordingFs = {
  readFile: (path) => fs.readFile(at(path)),
  writeFile: jest.fn(async (path, bytes, options) => {
    await fs.writeFile(at(path), bytes, options);
    steps.push(options?.flush ? 'write and sync' : 'write');
  }),
  async rename(from, to) {
    await fs.rename(at(from), at(to));
    steps.push('rename');
  },
  async open(path) {
    const handle = await fs.open(at(path));
    const sync = () => handle.sync().then(() => steps.push(`sync ${path}`));
    return { sync, [Symbol.asyncDispose]: () => handle.close() };
  },
};

function importListing() {
  const { code } = transformSync(listingOf('docs/recipes.md', 'attachments.ts'), { loader: 'ts', format: 'cjs' });
  const module = { exports: { attach: null, load: null } };
  const requireFor = (name: string) => (name === 'node:fs/promises' ? recordingFs : require(name));
  compileFunction(code, ['module', 'require'])(module, requireFor);
  return module.exports;
}
const { attach, load } = importListing();

beforeAll(async () => {
  master = await startLoneMaster({ SECONDARIES: '' }, { store: await trimmableStore() });
  log = new RlogClient({ urls: [master.url] });
});
afterAll(() => master.stop());

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-attachment-'));
  mkdirSync(at('files'));
  steps = [];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

test('the file and its name are durable before the append begins', async () => {
  const recording: typeof fetch = (url, init) => {
    steps.push(`${url} ${init?.body}`.includes('majority') ? 'append with w=majority' : 'other request');
    return fetch(url, init);
  };
  await attach(new RlogClient({ urls: [master.url], fetch: recording }), 'case-1', 'scan-1', SCAN);
  expect(steps.slice(0, 4)).toEqual(['write and sync', 'rename', 'sync files', 'append with w=majority']);
  expect(await isLoaded('case-1')).toBe(true);
});

test('a failed append leaves an orphan, and its retries leave one file and one entry', async () => {
  const refusing = async () => new Response('', { status: 403 });
  const refused = new RlogClient({ urls: [master.url], fetch: refusing });
  await expect(attach(refused, 'case-2', 'scan-2', SCAN)).rejects.toMatchObject({ status: 403 });
  expect([files().length, await entriesOf('case-2')]).toEqual([1, []]);

  await Promise.all([1, 2].map(() => attach(log, 'case-2', 'scan-2', SCAN)));
  expect([files().length, (await entriesOf('case-2')).length]).toEqual([1, 1]);
  expect(await isLoaded('case-2')).toBe(true);
});

test('a retry that dies in its write, or has other bytes, leaves the stored file intact', async () => {
  await attach(log, 'case-3', 'scan-3', SCAN);
  recordingFs.writeFile.mockImplementationOnce(async (path, bytes) => {
    await fs.writeFile(at(path), bytes.subarray(0, 100));
    throw new Error('the disk is full');
  });
  await expect(attach(log, 'case-3', 'scan-3', SCAN)).rejects.toThrow('the disk is full');
  await expect(attach(log, 'case-3', 'scan-3', Buffer.from('other'))).rejects.toMatchObject({ kind: 'id-conflict' });
  expect(await isLoaded('case-3')).toBe(true);
});

test('a damaged file is refused', async () => {
  await attach(log, 'case-4', 'scan-4', SCAN);
  writeFileSync(at(`files/${files()[0]}`), SCAN.subarray(1));
  await expect(isLoaded('case-4')).rejects.toThrow('is damaged');
});

test("an erasure hides the name but keeps the file, and deleting that file spares another person's", async () => {
  await attach(log, 'ann', 'scan-of-ann', SCAN);
  await attach(log, 'bob', 'scan-of-bob', SCAN);
  const [{ value }] = await entriesOf('ann');
  await log.erase({ stream: 'ann', notice: 'forgotten' });
  const [blank] = await entriesOf('ann');
  expect(() => blank.value).toThrow(expect.objectContaining({ reason: 'erased' }));
  expect(files()).toContain(value.name);

  rmSync(at(`files/${value.name}`));
  expect(await isLoaded('bob')).toBe(true);
});
