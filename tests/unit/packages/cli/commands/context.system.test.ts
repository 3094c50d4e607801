/** Contexts, and which nodes and token a command takes. */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { targetOf } from '#cli/command-line/target';
import { Control } from '#launcher/control';
import { hideFromGit } from '#launcher/data-folder';
import { keepLogId } from '#launcher/kept-log';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { RECORDED } from '#tests/contract/releases/recording';
import { FakeNode } from '#tests/support/fakes/launched-node';
import { runRlog } from '#tests/support/run-rlog';

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'rlog-context-'));
});
afterEach(() => rmSync(home, { recursive: true }));

const context = (...args: string[]) => runRlog(['context', ...args], { environment: { HOME: home } });

const NOTHING = { '--url': null, '--token': null, '--token-file': null, '--context': null };
const target = (values: Partial<Record<keyof typeof NOTHING, unknown>> = {}, retryMs = 0) =>
  targetOf({ ...NOTHING, ...values } as Parameters<typeof targetOf>[0], { HOME: home, RLOG_DATA: home }, retryMs);

it('saves, lists, uses and removes them, in a file for the user alone', async () => {
  const tokenFile = join(home, 'token');
  writeFileSync(tokenFile, 'secret\n');
  expect((await context('add', 'prod', '--url', 'https://a,https://b', '--token-file', tokenFile)).code).toBe(0);
  expect((await context('add', 'test', '--url', 'http://t', '--token', 'open')).out).toBe('test\tis saved\n');
  expect((await target()).urls).toEqual(['http://127.0.0.1:8000']);
  expect((await context('use', 'prod')).code).toBe(0);
  expect((await context()).out).toBe(`*\tprod\thttps://a,https://b\t${tokenFile}\n\ttest\thttp://t\tsaved\n`);
  expect(statSync(join(home, '.config/rlog/contexts.json')).mode & 0o777).toBe(0o600);

  const { urls, token } = await target();
  expect(urls).toEqual(['https://a', 'https://b']);
  const current = token as () => string;
  expect(current()).toBe('secret');
  for (const text of ['\ufeffrotated\r\n', '']) {
    writeFileSync(tokenFile, text, 'utf16le');
    expect(current()).toBe('rotated');
  }
  expect(await target({ '--context': 'test' })).toMatchObject({ urls: ['http://t'], token: 'open' });
  expect((await context('use', 'test')).code).toBe(0);
  expect((await target()).urls).toEqual(['http://t']);
  expect((await context('remove', 'test')).code).toBe(0);
  expect(await target()).toMatchObject({ urls: ['http://127.0.0.1:8000'], token: null });
});

it('where nothing says which nodes, they are those of the cluster that runs here', async () => {
  const urls = ['http://127.0.0.1:1', 'http://127.0.0.1:2'];
  const nodes = urls.map((url, at) => new FakeNode(`node-${at}`, url));
  const control = await Control.open(home, () => nodes);
  try {
    expect((await target()).urls).toEqual(urls);
    const { out } = await runRlog(['status'], { environment: { HOME: home, RLOG_DATA: home } });
    expect(out).toMatch(/^node-0\t-\tunreachable\t.*\nnode-1\t-\tunreachable\t/);
    expect((await target({ '--url': ['http://other'] })).urls).toEqual(['http://other']);
    await context('add', 'prod', '--url', 'https://a');
    expect((await target()).urls).toEqual(urls);
    await context('use', 'prod');
    expect((await target()).urls).toEqual(['https://a']);
    await context('remove', 'prod');
  } finally {
    control.close();
  }
  // A launcher that was killed leaves its file.
  writeFileSync(join(home, 'control.json'), JSON.stringify({ url: control.url }));
  await expect(target()).rejects.toThrow('is not running');
});

it('tells a person at a terminal how to use a new context', async () => {
  const { out } = await runRlog(['context', 'add', 'prod', '--url', 'https://a'], {
    environment: { HOME: home },
    isTerminal: true,
  });
  expect(out).toContain('rlog context use prod');
});

describe('a command in a folder whose cluster is stopped', () => {
  const append = (RLOG_DATA) => runRlog(['append', 'm', '--retry', '0'], { environment: { HOME: home, RLOG_DATA } });
  const NOT_RUNNING = {
    code: 4,
    complaints: expect.stringMatching(/is not running: start it with rlog up --data .*--url\n$/),
  };

  it.each([
    ['has a log', () => keepLogId(home, '0123456789abcdef')],
    ['is being started for the first time', () => hideFromGit(home, () => undefined)],
  ])('says so if the folder %s', async (_, prepare) => {
    await prepare();
    expect(await append(home)).toMatchObject(NOT_RUNNING);
    expect((await target({ '--url': ['http://other'] })).urls).toEqual(['http://other']);
  });

  it('waits for --retry while the cluster starts', async () => {
    await keepLogId(home, '0123456789abcdef');
    const waiting = target({}, 60_000);
    // A command that does not wait has had its answer by then.
    expect(await append(home)).toMatchObject(NOT_RUNNING);
    const node = new FakeNode('master');
    const control = await Control.open(home, () => [node]);
    expect((await waiting.finally(() => control.close())).urls).toEqual([node.url]);
  });

  it('still verifies a backup, which needs no node', async () => {
    await keepLogId(home, '0123456789abcdef');
    const command = ['verify', join(RECORDED, '0.9.0/whole.backup')];
    expect(await runRlog(command, { environment: { HOME: home, RLOG_DATA: home } })).toMatchObject({ code: 0 });
  });

  it('says so if another launcher has taken the port of the killed one', async () => {
    const other = await Control.open(home, () => [new FakeNode('other')]);
    try {
      writeFileSync(join(home, 'control.json'), JSON.stringify({ url: other.url.replace(/:\w+@/, ':former@') }));
      expect(await append(home)).toMatchObject(NOT_RUNNING);
    } finally {
      other.close();
    }
  });

  it('does not take a mistyped RLOG_DATA for port 8000', async () => {
    expect(await append(join(home, 'dta'))).toMatchObject(NOT_RUNNING);
  });
});

it('a folder of nodes that were started by hand leaves the default address in force', async () => {
  await writeBeginPermission(join(home, 'master'));
  writeFileSync(join(home, 'control.json'), '{"of": "another program"}');
  expect((await target()).urls).toEqual(['http://127.0.0.1:8000']);
});

it('a token of a context goes to no other node', async () => {
  await context('add', 'prod', '--url', 'https://a', '--token', 'secret');
  expect(await target({ '--url': ['http://other'] })).toMatchObject({ urls: ['http://other'], token: null });
  await expect(target({ '--url': ['http://other'], '--context': 'prod' })).rejects.toThrow('mutually exclusive');
});

it('a context that is named goes before the variables, and --url before all', async () => {
  await context('add', 'prod', '--url', 'http://127.0.0.1:1');
  const environment = { HOME: home, RLOG_URL: 'http://127.0.0.1:2', RLOG_CONTEXT: 'none' };
  const asked = async (...args: string[]) =>
    (await runRlog(['get', '1', '--retry', '0', ...args], { environment })).complaints;
  expect(await asked('--context', 'prod')).toContain('http://127.0.0.1:1 ');
  expect(await asked('--url', 'http://127.0.0.1:3')).toContain('http://127.0.0.1:3 ');
});

it('says what is wrong', async () => {
  const complaint = async (...args: string[]) => {
    const { code, complaints } = await context(...args);
    return [code, complaints.split('\n')[0]];
  };
  expect(await complaint('use', 'x')).toEqual([2, 'there is no context x']);
  expect(await complaint('add', 'x')).toEqual([2, '--url is needed: the nodes of the log']);
  expect(await complaint('add', 'a b', '--url', 'http://a')).toEqual([
    2,
    expect.stringContaining('is not a valid name'),
  ]);
  await context('add', 'prod', '--url', 'http://a');
  await expect(target({ '--context': 'prd' })).rejects.toThrow('there is no context prd; see rlog context');
  writeFileSync(join(home, '.config/rlog/contexts.json'), '{');
  expect(await complaint()).toEqual([2, expect.stringContaining('fix or delete the file')]);
});
