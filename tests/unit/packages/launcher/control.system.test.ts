import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Control } from '#launcher/control';
import { FakeNode } from '#tests/support/fakes/launched-node';

let dataDir: string;
let nodes: readonly [FakeNode, FakeNode];
let control: Control;

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-control-'));
  nodes = [new FakeNode('master'), new FakeNode('secondary-1')];
  control = await Control.open(dataDir, () => nodes);
});
afterEach(() => {
  control.close();
  rmSync(dataDir, { recursive: true });
});

const fileContent = () => JSON.parse(readFileSync(join(dataDir, 'control.json'), 'utf8'));

async function ask(method: string, path: string, token = new URL(control.url).password) {
  const headers = { Authorization: `Bearer ${token}` };
  const response = await fetch(new URL(path, new URL(control.url).origin), { method, headers });
  return { status: response.status, body: (await response.json()) as { readonly state?: string } };
}

it('shows the nodes, and stops, starts, pauses and resumes them', async () => {
  const url = 'http://secondary-1';
  const second = (state: string, pid: number | null) => ({ status: 200, body: { id: 'secondary-1', url, state, pid } });
  expect(await ask('GET', '/nodes')).toEqual({
    status: 200,
    body: [
      { id: 'master', url: 'http://master', state: 'running', pid: 42 },
      { id: 'secondary-1', url, state: 'running', pid: 42 },
    ],
  });
  expect(await ask('POST', '/nodes/secondary-1/pause')).toEqual(second('paused', 42));
  expect(await ask('POST', '/nodes/secondary-1/resume')).toEqual(second('running', 42));
  expect(await ask('POST', '/nodes/secondary-1/stop')).toEqual(second('stopped', null));
  expect(await ask('POST', '/nodes/secondary-1/start')).toEqual(second('running', 42));
  expect(nodes[0].told).toEqual([]);
});

it('a start that comes during a stop waits for its end', async () => {
  const ending = new AbortController();
  nodes[0].ending = new Promise((resolve) => ending.signal.addEventListener('abort', () => resolve()));
  const stopped = ask('POST', '/nodes/master/stop');
  while (nodes[0].told.length === 0) await ask('GET', '/nodes');
  const started = ask('POST', '/nodes/master/start');
  expect((await ask('POST', '/nodes/secondary-1/stop')).body.state).toBe('stopped');
  expect(nodes[0].told).toEqual(['halt']);
  ending.abort();
  expect([(await stopped).status, (await started).body.state]).toEqual([200, 'running']);
});

it('says what is wrong with a request', async () => {
  nodes[1].state = 'stopped';
  nodes[1].isBroken = true;
  expect((await ask('GET', '/nodes', 'guess')).status).toBe(401);
  expect((await ask('GET', '/')).status).toBe(404);
  expect((await ask('POST', '/nodes/master/constructor')).status).toBe(404);
  expect((await ask('GET', '/nodes/master/stop')).status).toBe(405);
  expect(await ask('POST', '/nodes/x/stop')).toMatchObject({
    status: 404,
    body: { detail: 'the nodes are master, secondary-1' },
  });
  expect((await ask('POST', '/nodes/secondary-1/pause')).status).toBe(409);
  expect((await ask('POST', '/nodes/secondary-1/start')).status).toBe(500);
});

it('its file is for its user alone, names what is paused, and goes with it', async () => {
  const file = join(dataDir, 'control.json');
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(fileContent()).toEqual({ url: control.url, pid: process.pid, paused: [] });
  await ask('POST', '/nodes/master/pause');
  expect(fileContent().paused).toEqual([42]);
  control.close();
  expect(existsSync(file)).toBe(false);
});

it('refuses to pause a node on Windows, and names the alternative', async () => {
  const { platform } = process;
  const runOn = (value: string) => Object.defineProperty(process, 'platform', { value });
  runOn('win32');
  const answer = await ask('POST', '/nodes/master/pause').finally(() => runOn(platform));
  expect(answer).toMatchObject({ status: 409, body: { detail: expect.stringContaining('stop master') } });
});
