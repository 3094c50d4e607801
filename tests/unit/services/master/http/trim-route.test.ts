import { FakeMaster } from '#tests/support/fakes/master';
import { type HttpService, LogLines } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

let master: FakeMaster;
let service: HttpService;

beforeEach(async () => {
  master = new FakeMaster();
  const settings = { defaultWriteConcern: 'all', messageBytesMax: 100, bodyBytesMax: 1_000 } as const;
  service = await serveMaster(master, settings, new LogLines().logger);
});

afterEach(() => service.stop());

function trim(body: string) {
  return service.ask({ method: 'POST', path: '/log/trim', headers: { 'content-type': 'application/json' }, body });
}

test('a trim answers the first entry that is kept', async () => {
  const answer = await trim('{"before":7}');
  expect([answer.status, answer.json()]).toEqual([200, { first: 7 }]);
  expect((await service.ask({ path: '/messages/3' })).status).toBe(410);
  expect((await service.ask({ path: '/messages/3/replication' })).status).toBe(410);
});

test.each([
  '{}',
  '{"before":0}',
  '{"before":"7"}',
  '{"before":1.5}',
  '{"before":7,"after":1}',
  '{"before":7,"purge":"yes"}',
  '[7]',
])('%s is no request', async (body) => {
  expect((await trim(body)).status).toBe(400);
});

test('what cannot be trimmed is 409, and says why', async () => {
  master.onTrim = async () => ({ outcome: 'not-committed', commit: 5 });
  const early = await trim('{"before":7}');
  expect([early.status, early.json()]).toEqual([409, expect.objectContaining({ commit: 5 })]);
  master.onTrim = async () => ({ outcome: 'not-published', published: 4 });
  expect((await trim('{"before":7}')).json()).toMatchObject({ detail: expect.stringContaining('entry 6') });
  master.onTrim = async () => ({ outcome: 'not-known', nodes: ['secondary-1'] });
  const unknown = await trim('{"before":7}');
  expect(unknown.json()).toMatchObject({ type: '/problems/not-trimmable', nodes: ['secondary-1'] });
});

test('a member that blocks the first trim because it is down is named as down', async () => {
  master.memberList = [{ id: 'former', status: 'Unhealthy' }];
  master.onTrim = async () => ({ outcome: 'not-known', nodes: ['former'] });
  const { detail } = (await trim('{"before":7}')).json();
  expect(detail).toMatch(/^former is down.*start it, or remove it/);
  expect(detail).not.toContain('release');
});

test('a purge succeeds only when every node has confirmed it, and otherwise names the others', async () => {
  master.onTrim = jest.fn(async () => ({ outcome: 'done', first: 7 }) as const);
  expect((await trim('{"before":7,"purge":true}')).json()).toEqual({ first: 7, purged: true });
  expect(master.onTrim).toHaveBeenCalledWith(7, { purge: true });
  master.onTrim = async () => ({ outcome: 'not-purged', first: 7, nodes: ['secondary-2'] });
  const answer = await trim('{"before":7,"purge":true}');
  expect(answer.status).toBe(504);
  expect(answer.json()).toMatchObject({ type: '/problems/not-purged', first: 7, nodes: ['secondary-2'] });
});

test('a master that takes no appends takes no trim', async () => {
  const quorum = { required: 2, alive: 1 };
  const detail = 'waiting for a vote';
  master.onTrim = async () => {
    return { outcome: 'refused', problem: 'recovering', detail, retryAfterS: 1, quorum, missing: [] };
  };
  const answer = await trim('{"before":7}');
  expect([answer.status, answer.headers['retry-after']]).toEqual([503, '1']);
});

test('a repeated append whose entry was trimmed is answered with what is left of it', async () => {
  master.onAppend = async () => ({ outcome: 'trimmed', seq: 3, id: 'a', compared: true });
  const headers = { 'content-type': 'application/json' };
  const answer = await service.ask({ method: 'POST', path: '/messages', headers, body: '{"message":"m","id":"a"}' });
  expect([answer.status, answer.json()]).toEqual([200, { seq: 3, id: 'a', trimmed: true, compared: true }]);
});
