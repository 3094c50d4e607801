/** The file of a backup or export, written by real processes that race or are killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/**
 * Writes its text to the file. It stops before each call that changes or looks up a name, until it gets a
 * message. Without `hasLinks`, `link` fails as on FAT.
 */
const WRITER = `
  const [module, path, text, hasLinks] = process.argv.slice(1);
  const { promises } = require('node:fs');
  const { once } = require('node:events');
  if (hasLinks === 'false') promises.link = async () => { throw Object.assign(new Error('no links'), { code: 'EPERM' }); };
  const write = async ({ file }) => {
    await file.writeFile(text);
    for (const name of ['link', 'rename', 'rm', 'lstat']) {
      const real = promises[name];
      promises[name] = async (...args) => {
        process.send(name);
        await once(process, 'message');
        return real(...args);
      };
    }
  };
  require(module).writeNewFile({ path, overwrite: false }, write)
    .then(() => 'written', (error) => error.message)
    .then((outcome) => process.send({ outcome }, () => process.disconnect()));`;
const MODULE = resolve(__dirname, '../../../../../dist/packages/cli/io/new-file.js');

let folder: string;
let path: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rlog-new-file-'));
  path = join(folder, 'log.backup');
});
afterEach(() => rm(folder, { recursive: true }));

/** Starts a writer, and resolves at its first stop. `outcome` is set once it has ended. */
async function start(text: string, hasLinks: boolean) {
  const child = spawn(process.execPath, ['-e', WRITER, MODULE, path, text, `${hasLinks}`], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const exited = once(child, 'exit');
  const writer = {
    outcome: (await once(child, 'message'))[0].outcome,
    async advance(steps: number) {
      for (let step = 0; step < steps && writer.outcome === undefined; step += 1) {
        child.send('go');
        writer.outcome = (await once(child, 'message'))[0].outcome;
      }
      if (writer.outcome !== undefined) await exited;
      return writer.outcome;
    },
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
  };
  return writer;
}

const content = () => readFile(path, 'utf8').catch(() => null);
const TAKEN = expect.stringContaining('log.backup exists');

describe.each([
  ['with hard links', true],
  ['without hard links', false],
])('%s', (_, hasLinks) => {
  it('a kill at any step leaves the whole file, or a name that the next run can use', async () => {
    const found = new Set();
    for (let steps = 0, isDone = false; !isDone; steps += 1) {
      const killed = await start('first', hasLinks);
      isDone = (await killed.advance(steps)) !== undefined;
      await killed.kill();
      const left = await content();
      found.add(left);
      if (left === null) {
        expect(await (await start('second', hasLinks)).advance(Infinity)).toBe('written');
        expect(await content()).toBe('second');
      }
      await rm(path);
    }
    expect([...found]).toEqual([null, 'first']);
  });

  it('a writer that began while the name was free does not replace the file of a faster one', async () => {
    const [slow, fast] = await Promise.all([start('slow', hasLinks), start('fast', hasLinks)]);
    await slow.advance(hasLinks ? 0 : 1);
    expect([await fast.advance(Infinity), await slow.advance(Infinity)]).toEqual(['written', TAKEN]);
    expect([await content(), await readdir(folder)]).toEqual(['fast', ['log.backup']]);
  });
});
