import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

describe('a master over HTTP', () => {
  let master: FakeMaster;
  let service: HttpService;

  beforeEach(async () => {
    master = new FakeMaster();
    service = await serveMaster(master, { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 });
  });
  afterEach(() => service.stop());

  it('is read', async () => {
    master.reader.moveHead(3);
    expect((await service.ask({ path: '/messages' })).json()).toEqual(master.reader.entries(1, 3));
    expect((await service.ask({ path: '/messages/3' })).json()).toEqual(master.reader.entry(3));
  });

  describe('asked for a linearizable read', () => {
    const read = () => service.ask({ path: '/messages?linearizable=true&timeoutMs=20' });

    it('shows what is committed, once it is confirmed to lead', async () => {
      master.reader.moveHead(5, 3);
      master.onRead = () => ({ outcome: 'confirmed', head: 2 });
      expect((await read()).json()).toEqual(master.reader.entries(1, 3));
    });

    it('shows nothing of a log that was trimmed to its end', async () => {
      master.reader.moveHead(5);
      master.reader.first = 6;
      master.onRead = () => ({ outcome: 'confirmed', head: 5 });
      expect((await read()).json()).toEqual([]);
    });

    it('waits until what was there is committed', async () => {
      master.reader.moveHead(5, 3);
      const answer = await read();
      expect([answer.status, answer.json()]).toMatchObject([504, { type: '/problems/not-yet-visible', minSeq: 5 }]);
    });

    it.each(['standby', 'deposed', 'recovering'] as const)('and %s: 503', async (problem) => {
      const quorum = { required: 2, alive: 1 };
      master.onRead = () => ({ outcome: 'refused', problem, detail: 'why', retryAfterS: 1, quorum, missing: [] });
      const answer = await read();
      expect([answer.status, answer.headers['retry-after']]).toEqual([503, '1']);
      expect(answer.json()).toMatchObject({ type: `/problems/${problem}`, detail: 'why' });
    });

    it('and a standby that knows who leads: sent there', async () => {
      const quorum = { required: 2, alive: 1 };
      const refusal = { detail: 'why', retryAfterS: 1, quorum, missing: [] };
      master.onRead = () => ({ outcome: 'refused', problem: 'standby', ...refusal });
      master.leader = 'http://other:8000/';
      const answer = await read();
      expect(answer.status).toBe(307);
      expect(answer.headers.location).toBe('http://other:8000/messages?linearizable=true&timeoutMs=20');
      expect(answer.json()).toMatchObject({ type: '/problems/not-master', master: 'http://other:8000/' });
    });

    it('refuses to follow the log', async () => {
      const headers = { Accept: 'text/event-stream' };
      const answer = await service.ask({ path: '/messages?linearizable=true', headers });
      expect(answer.json()).toMatchObject({ status: 400, errors: [{ path: 'linearizable' }] });
    });
  });

  it('says who holds an entry', async () => {
    master.reader.moveHead(3, 2);
    const answer = await service.ask({ path: '/messages/3/replication' });
    expect(answer.json()).toEqual({ seq: 3, acks: ['master', 'secondary-1'], committed: false, w: 2 });
    expect((await service.ask({ path: '/messages/4/replication' })).status).toBe(404);
    expect((await service.ask({ path: '/messages/x/replication' })).status).toBe(400);
  });

  it.each(['/members', '/members/b', '/members/what-if?lose=b', '/messages/1/replication?w=2', '/messages/1/history'])(
    'as a standby sends %s to the master that leads',
    async (path) => {
      master.leader = 'http://other:8000';
      const answer = await service.ask({ path });
      expect([answer.status, answer.headers.location]).toEqual([307, `http://other:8000${path}`]);
      master.leader = null;
      expect((await service.ask({ path })).status).not.toBe(307);
    },
  );

  it('says what happened to an entry, while that is kept', async () => {
    master.reader.moveHead(3);
    const gone = await service.ask({ path: '/messages/3/history' });
    expect([gone.status, gone.json().type]).toEqual([404, '/problems/history-gone']);
    const life = { requestId: 'r', storedMs: 1, publishedMs: 1, confirmedMs: null, acks: [], committedMs: null };
    master.biography = life;
    const { ts } = master.reader.entry(3);
    expect((await service.ask({ path: '/messages/3/history' })).json()).toEqual({ seq: 3, receivedAt: ts, ...life });
    expect((await service.ask({ path: '/messages/4/history' })).json().type).toBe('/problems/not-found');
  });

  it('says how it is, also when it takes no appends', async () => {
    master.ready = false;
    master.reader.moveHead(3, 2);
    const exposure = { masterOnly: 0, belowMajority: 1, oldestMs: 0 };
    expect((await service.ask({ path: '/health' })).json()).toEqual({ ...master.health(), exposure });
    master.exposure = async () => null;
    expect((await service.ask({ path: '/health' })).json()).toEqual(master.health());
    expect((await service.ask({ path: '/livez' })).status).toBe(200);
    const answer = await service.ask({ path: '/readyz' });
    expect(answer.status).toBe(503);
    expect(answer.json()).toMatchObject({ type: '/problems/not-ready', detail: 'too few nodes are alive' });
  });

  it.each(['PUT', 'DELETE', 'PATCH'])('knows no %s of messages', async (method) => {
    const answer = await service.ask({ method, path: '/messages' });
    expect(answer.status).toBe(405);
    expect(answer.headers.allow).toBe('GET, HEAD, POST, OPTIONS');
  });

  it.each(['/message', '/faults', '/messages/1/2/3'])('has nothing at %s', async (path) => {
    expect((await service.ask({ path })).status).toBe(404);
  });
});
