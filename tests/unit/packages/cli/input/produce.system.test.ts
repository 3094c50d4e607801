/** `rlog append` and `rlog import` of many lines, against the real HTTP adapter of a master. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog, type World } from '#tests/support/run-rlog';

const MESSAGES = Array.from({ length: 2_500 }, (_, at) => `message ${at + 1}`);
const TOO_LARGE = 'x'.repeat(65);
const exported = (message: string) => JSON.stringify({ id: message, message });

let master: FakeMaster;
let service: HttpService;

beforeEach(async () => {
  master = new FakeMaster();
  service = await serveMaster(master, { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 32 * 1024 });
});
afterEach(() => service.stop());

const run = (args: string[], world: World) => runRlog([...args, '--url', service.url, '--retry', '0'], world);
const stored = () => master.requests.map(({ message }) => message);

describe.each([
  ['append', (message: string) => message],
  ['import', exported],
])('rlog %s', (command, lineOf) => {
  it('stores all lines in order, in requests below the body limit', async () => {
    expect(await run([command], { input: MESSAGES.map(lineOf) })).toMatchObject({ code: 0, complaints: '' });
    expect(stored()).toEqual(MESSAGES);
  });

  it('sets no timer for each line', async () => {
    const timers = jest.spyOn(globalThis, 'setTimeout');
    try {
      await run([command], { input: MESSAGES.map(lineOf) });
      expect(stored()).toEqual(MESSAGES);
      expect(timers.mock.calls.length).toBeLessThan(MESSAGES.length / 10);
    } finally {
      timers.mockRestore();
    }
  });

  it('stops at a refused line, and names it, the cause and the count', async () => {
    const { code, complaints } = await run([command], { input: MESSAGES.with(76, TOO_LARGE).map(lineOf) });
    expect(complaints).toMatch(/^rlog: line 77: .*\(413\); 76 entries were stored, and the input stopped there.*\n$/);
    expect([code, stored()]).toEqual([1, MESSAGES.slice(0, 76)]);
  });

  it('stores the lines before an unreadable one', async () => {
    const input = new PassThrough().end(Buffer.from(['a', 'b', '\xf6', 'd'].map(lineOf).join('\n'), 'latin1'));
    const { code, complaints } = await run([command, '--json'], { input });
    expect(JSON.parse(complaints)).toMatchObject({ line: 3, acknowledged: 2, error: expect.stringContaining('UTF-8') });
    expect([code, stored()]).toEqual([1, ['a', 'b']]);
  });

  it.each([
    ['lines 1 to 2', ['a', 'b']],
    ['line 1', ['a']],
  ])('names %s as in doubt when it is interrupted', async (lines, messages) => {
    const interrupt = new AbortController();
    master.onAppend = () => new Promise(() => interrupt.abort());
    const { code, complaints } = await run([command], { input: messages.map(lineOf), signal: interrupt.signal });
    expect([code, complaints]).toEqual([3, expect.stringContaining(`and ${lines} may be in the log`)]);
  });

  it('exits with 4 only if it stored nothing', async () => {
    const input = new PassThrough();
    const progress = jest.fn();
    const running = run([command], { input, progress });
    input.write(`${lineOf('a')}\n`);
    await eventually('a line is stored', () => expect(progress).toHaveBeenCalledWith('1 entry stored'));
    await service.stop();
    input.write(`${lineOf('b')}\n`);
    expect(await running).toMatchObject({ code: 3, complaints: expect.stringContaining('1 entry was stored') });
    expect(await run([command], { input: MESSAGES.map(lineOf) })).toMatchObject({
      code: 4,
      complaints: expect.stringMatching(/^rlog: .*\n$/),
    });
  });
});

it.each([
  ['{"id":"b","message":"b",}', 'is not JSON'],
  ['{"id":"b","message":"b","part":[3,2]}', 'is not an exported entry: "part" must be [number, count]'],
  ['{"id":"b","message":"b","stream":"s","version":"1"}', 'is not an exported entry: "version" must be a positive'],
  ['{"id":"b","message":"b","stream":"s","position":0}', 'holds a position of the consumer "s"'],
  ['null', 'is null, not an object'],
  ['{"id":7,"message":"b"}', 'is not an exported entry: "id" must be a string'],
  [
    '{"message":"b"}',
    'is not an exported entry: "id" must be given; 1 entry was stored, and the input stopped there. Fix',
  ],
])('rlog import says why %s is no entry', async (line, cause) => {
  const { code, complaints } = await run(['import'], { input: [exported('a'), '', line, exported('c')] });
  expect([code, complaints, stored()]).toEqual([1, expect.stringContaining(`line 3 ${cause}`), ['a']]);
});

it.each([
  ['append x --stream a/b', '--stream must have 1 to 128 characters'],
  ['append x --expect-version 0', '--expect-version needs --stream'],
  ['append x --header k', '--header must be NAME=VALUE'],
  ['append x --header k=1 --header k=2', '--header sets "k" twice'],
  ['append x --header Trace=1', '--header has the invalid name "Trace"'],
  ['append -100', 'unknown option -100 (if it is not an option, move it to the end and put -- before it)\n--help'],
  ['append -hi', 'put -- before it'],
  ['append a -- b', 'one message at most'],
  ['append caf\ufffd', 'an argument is not UTF-8'],
  ['append x --header k=\ufffd', 'an argument is not UTF-8'],
  ['verify - -', 'only one backup'],
  ['stream ..', 'the name of a stream must'],
])('rlog %s is a usage error', async (command, cause) => {
  const { code, complaints } = await run(command.split(' '), {});
  expect([code, complaints, stored()]).toEqual([2, expect.stringContaining(cause), []]);
});

it('rlog import names the settings that limit its requests', async () => {
  expect((await run(['import'], { input: [exported(TOO_LARGE)] })).complaints).toContain(
    'takes 153 bytes. It must fit MAX_BODY_BYTES',
  );
});

it('rlog append reads standard input for -, and takes a dash after --', async () => {
  await run(['append', '-'], { input: ['hello'] });
  await runRlog(['append', '--url', service.url, '--', '-'], {});
  expect(stored()).toEqual(['hello', '-']);
});

it.each([
  ['levels', `${'['.repeat(1e5)}${']'.repeat(1e5)}`],
  ['members', `[${'[],'.repeat(1e5)}0]`],
])('rlog import limits the %s of a value', async (cause, extra) => {
  const { code, complaints } = await run(['import'], { input: [`{"id":"a","message":"a","extra":${extra}}`] });
  expect([code, complaints, stored()]).toEqual([1, expect.stringMatching(`line 1 .*${cause}`), []]);
});

it.each([
  ['rlog append < /dev/zero', 'a NUL on line 1'],
  ['tr "\\0" x < /dev/zero 2>&- | rlog append', 'line 1 is too long'],
  ['tr "\\0" x < /dev/zero 2>&- | rlog import', 'line 1 is too long'],
  ['ulimit -f 1; rlog --help > "$FILE"', 'cannot write to standard output'],
  ['rlog import http://ann:secret@log/file', 'ann:***@log'],
])('under a 256 MB heap, %s fails with one line', async (command, cause) => {
  const folder = mkdtempSync(join(tmpdir(), 'rlog-shell-'));
  const rlog = 'rlog() { "$0" --max-old-space-size=256 --import tsx packages/cli/main.ts "$@"; }';
  const env = { ...process.env, RLOG_URL: service.url, FILE: join(folder, 'out') };
  const child = spawn('sh', ['-c', `${rlog}; ${command}`, process.execPath], {
    env,
    cwd: join(__dirname, '../../../../..'),
  });
  const [complaints, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  rmSync(folder, { recursive: true });
  expect([code, ...complaints.split('\n')]).toEqual([1, expect.stringContaining(cause), '']);
});

describe('the process of rlog append', () => {
  const start = () =>
    spawn(process.execPath, [
      '--import',
      'tsx',
      join(__dirname, '../../../../../packages/cli/main.ts'),
      'append',
      '--url',
      service.url,
    ]);

  it('stores all lines although its output is closed', async () => {
    const child = start();
    child.stdout.destroy();
    child.stdin.end(MESSAGES.join('\n'));
    expect(await once(child, 'close')).toEqual([0, null]);
    expect(stored()).toEqual(MESSAGES);
  });

  it('exits after a failure although its input stays open', async () => {
    const child = start();
    child.stdin.write(`one\n${TOO_LARGE}\n`);
    expect(await Promise.all([text(child.stdout), once(child, 'close')])).toEqual(['1\tmaster\n', [1, null]]);
  });
});
