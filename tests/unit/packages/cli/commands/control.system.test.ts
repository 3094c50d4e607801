/** `rlog stop` and its like, against the launcher's own control. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Control } from '#launcher/control';
import { FakeNode } from '#tests/support/fakes/launched-node';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-control-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

const run = (...args: string[]) => runRlog([...args, '--data', dataDir], {});

it('stops, pauses and starts nodes; without a name all that are down', async () => {
  const nodes = ['a', 'b', 'c'].map((name) => new FakeNode(name));
  const control = await Control.open(dataDir, () => nodes);
  try {
    expect(await run('stop', 'a', 'b')).toMatchObject({ code: 0, out: 'a\tstopped\nb\tstopped\n' });
    expect((await run('pause', 'c')).out).toBe('c\tpaused\tpid 42\n');
    expect((await run('start')).out).toBe('a\trunning\tpid 42\nb\trunning\tpid 42\n');
    expect((await run('start')).out).toBe('No node is down.\n');
    expect((await run('resume', '--json')).out).toBe('{"id":"c","url":"http://c","state":"running","pid":42}\n');
    expect(await run('stop', 'd')).toMatchObject({
      code: 1,
      complaints: 'rlog: There is no such node: the nodes are a, b, c (404)\n',
    });
  } finally {
    control.close();
  }
});

it('shows what it did although another node failed', async () => {
  const nodes = ['a', 'b'].map((name) => new FakeNode(name));
  const control = await Control.open(dataDir, () => nodes);
  try {
    expect(await run('pause', 'x', 'a')).toMatchObject({
      code: 1,
      out: 'a\tpaused\tpid 42\n',
      complaints: 'rlog: There is no such node: the nodes are a, b (404)\n',
    });
  } finally {
    control.close();
  }
});

it('says in one line that no cluster runs, and how to start one in that folder or name another', async () => {
  const { code, complaints } = await run('stop', 'a');
  expect([code, complaints]).toEqual([4, expect.stringMatching(/^rlog: no cluster runs here with .*--data\n$/)]);
  const [, advised] = /start one with rlog up --data (\S+),/.exec(complaints) ?? [];
  expect(advised).toBe(dataDir);
  const control = await Control.open(advised, () => [new FakeNode('a')]);
  try {
    const elsewhere = await runRlog(['stop', 'a'], { environment: { RLOG_DATA: join(dataDir, 'other') } });
    expect(elsewhere.complaints).toContain('name its folder with --data');
    expect(await run('stop', 'a')).toMatchObject({ code: 0, out: 'a\tstopped\n' });
  } finally {
    control.close();
  }
});

needing('root')('tells another user to run it as the user who started the cluster', async () => {
  const nobody = 65_534;
  const control = await Control.open(dataDir, () => [new FakeNode('a')]);
  try {
    // This run loads the modules, which the other user may be unable to read.
    await run('start');
    process.seteuid(nobody);
    const refused = await run('stop', 'a').finally(() => process.seteuid(0));
    expect(refused).toMatchObject({
      code: 1,
      complaints: expect.stringContaining('as the user who started the cluster'),
    });
    expect(await run('stop', 'a')).toMatchObject({ code: 0, out: 'a\tstopped\n' });
  } finally {
    control.close();
  }
});
