/** `rlog upgrade` and its route, against the real HTTP adapter of a fake master. */
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';

let master: FakeMaster;
let service: HttpService;

beforeEach(async () => {
  master = new FakeMaster();
  master.format = 2;
  service = await serveMaster(master, { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 });
});
afterEach(() => service.stop());

const rlog = (line: string) => runRlog(line.split(' '), { environment: { RLOG_URL: service.url } });
const post = (body: string) =>
  service.ask({ method: 'POST', path: '/log/upgrade', headers: { 'content-type': 'application/json' }, body });

it.each([
  ['upgrade', '3\n'],
  ['upgrade --yes', '3\n'],
  ['upgrade --json', '{"format":3}\n'],
])('rlog %s works unattended', async (line, out) => {
  expect(await rlog(line)).toMatchObject({ code: 0, out, questions: [] });
  expect(master.format).toBe(3);
});

it('names the members that prevent the upgrade', async () => {
  master.upgrade = async () => ({ outcome: 'not-known', nodes: ['s2'] });
  expect((await post('{"format":3}')).json()).toMatchObject({
    status: 409,
    type: '/problems/not-upgradable',
    nodes: ['s2'],
  });
  expect(await rlog('upgrade')).toMatchObject({ code: 1, out: '', complaints: expect.stringContaining('s2') });
});

it.each(['', '{}', '{"format":2}', '{"format":4}', '{"format":"3"}', '{"format":3,"force":true}', '[3]'])(
  'rejects the body %j and leaves the log unchanged',
  async (body) => {
    expect([(await post(body)).status, master.format]).toEqual([400, 2]);
  },
);

it('rlog status suggests the upgrade until it is done', async () => {
  const health = master.health();
  master.health = () => ({ ...health, format: master.format, secondaries: [] });
  expect(await rlog('status')).toMatchObject({ code: 0, complaints: expect.stringContaining('rlog upgrade') });
  expect((await rlog('status --json')).complaints).toBe('');
  await rlog('upgrade');
  expect((await rlog('status')).complaints).toBe('');
});
