/** A command that a signal ends says what it may have changed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const PROGRAM = join(__dirname, '../../../../../packages/cli/main.ts');

let master: FakeMaster;
let service: HttpService;

beforeEach(async () => {
  master = new FakeMaster();
  service = await serveMaster(master, { defaultWriteConcern: 'all', messageBytesMax: 999, bodyBytesMax: 9_999 });
});
afterEach(() => service.stop());

/** Makes every change wait for ever, and calls `onChange` when one arrives. */
function stallChanges(onChange: () => void): void {
  const stall = (): Promise<never> => new Promise(() => onChange());
  Object.assign(master, {
    onAppend: stall,
    appendAll: stall,
    onTrim: stall,
    admitMember: stall,
    removeMember: stall,
    transfer: stall,
  });
}

it.each([
  ['append --bulk', /all 2 lines may be in the log. This command would append the lines again.*rlog tail/],
  ['append --bulk --expect 0', /all 2 lines may be in the log. Repeating this command is safe/],
  ['trim 5 --yes', /the entries before 5 may be trimmed/],
  ['members add b', /b.* may be added/],
  ['members remove b --yes', /b.* may be removed/],
  ['members transfer', /may be transferred/],
  ['bench --yes --clients 1', /0 entries stored, and 1 more may be in the log/],
])('rlog %s exits with 3', async (command, report) => {
  const interrupt = new AbortController();
  stallChanges(() => interrupt.abort());
  const ran = await runRlog([...command.split(' '), '--url', service.url], {
    input: ['a', 'b'],
    signal: interrupt.signal,
  });
  expect(ran).toMatchObject({ code: 3, complaints: expect.stringMatching(report) });
});

it.each(['append', 'append --bulk', 'import'])('rlog %s that waits for input has stored nothing', async (command) => {
  const interrupt = new AbortController();
  const input = new PassThrough().once('newListener', () => setImmediate(() => interrupt.abort()));
  const ran = await runRlog([...command.split(' '), '--url', service.url], { input, signal: interrupt.signal });
  expect(ran).toMatchObject({ code: 1, complaints: 'rlog: interrupted: nothing was stored\n' });
});

needing('POSIX signals', describe)('a real process', () => {
  it.each<[NodeJS.Signals, string]>([
    ['SIGINT', 'append --bulk'],
    ['SIGHUP', 'append x'],
    ['SIGQUIT', 'append'],
    ['SIGUSR2', 'trim 5 --yes'],
    ['SIGALRM', 'import --raw'],
  ])('reports %s, which arrives twice, in rlog %s', async (signal, command) => {
    const child = spawn(process.execPath, [
      '--import',
      'tsx',
      PROGRAM,
      ...command.split(' '),
      '--url',
      service.url,
      '--json',
    ]);
    stallChanges(() => child.kill(signal) && child.kill(signal));
    child.stdin.end('1\n2\n');
    const [said, ended] = await Promise.all([text(child.stderr), once(child, 'close')]);
    expect([ended, JSON.parse(said)]).toMatchObject([[3, null], { stored: 'unknown' }]);
  });
});
