import pino from 'pino';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService } from '#tests/support/http/http-service';

const NO_FAULTS = { delayMs: 0, failRate: 0, dropRate: 0, duplicateRate: 0, reorderRate: 0, paused: false };

function serve(secondary: FakeSecondary, faultInjection: boolean): Promise<HttpService> {
  return HttpService.start(({ stopping }) =>
    createSecondaryApp({
      secondary,
      logger: pino({ level: 'silent' }),
      stopping,
      settings: { faultInjection, http: { bodyBytesMax: 1024 } },
    }),
  );
}

describe('a secondary over HTTP', () => {
  let secondary: FakeSecondary;
  let service: HttpService;

  beforeEach(async () => {
    secondary = new FakeSecondary();
    service = await serve(secondary, false);
  });
  afterEach(() => service.stop());

  it('is read like the master', async () => {
    secondary.reader.moveHead(2, 1);
    expect((await service.ask({ path: '/messages' })).json()).toEqual(secondary.reader.entries(1, 2));
    expect((await service.ask({ path: '/messages/2' })).json()).toEqual(secondary.reader.entry(2));
  });

  it('says how it is', async () => {
    secondary.reader.moveHead(2);
    expect((await service.ask({ path: '/health' })).json()).toEqual(secondary.health());
  });

  it('is ready when it has caught up, alive before that', async () => {
    secondary.ready = false;
    expect((await service.ask({ path: '/livez' })).status).toBe(200);
    const answer = await service.ask({ path: '/readyz' });
    expect(answer.status).toBe(503);
    expect(answer.json()).toMatchObject({ type: '/problems/not-ready', detail: '3 entries are missing' });
    secondary.ready = true;
    expect((await service.ask({ path: '/readyz' })).status).toBe(200);
  });

  it('asks the client to retry an append while it hears no master', async () => {
    const answer = await service.send('POST', '/messages', { message: 'm' });
    expect(answer.status).toBe(503);
    expect(answer.headers['retry-after']).toBe('1');
    expect(answer.json()).toMatchObject({ type: '/problems/no-master', stored: false });
  });

  it.each([
    ['POST', '/messages?w=1'],
    ['GET', '/members'],
    ['GET', '/members/secondary-1'],
    ['DELETE', '/members/secondary-1'],
    ['POST', '/members/transfer'],
    ['GET', '/messages/2/replication?w=2&timeoutMs=5'],
    ['GET', '/messages/2/history'],
    ['GET', '/members/what-if?lose=a'],
    ['GET', '/messages?linearizable=true&from=3'],
  ])('sends %s %s to the master', async (method, path) => {
    secondary.master = 'http://127.0.0.1:8000';
    const answer = await service.ask({ method, path });
    expect(answer.status).toBe(307);
    expect(answer.headers.location).toBe(`http://127.0.0.1:8000${path}`);
    expect(answer.json()).toMatchObject({ type: '/problems/not-master', master: secondary.master, stored: false });
  });

  it.each([
    // The address of the master, the host that the client asked, and whether it is sent there.
    ['http://127.0.0.1:8000', 'log-2:8001', 503],
    ['http://localhost:8000', '192.0.2.7:8001', 503],
    ['http://127.0.0.1:8000', 'localhost:9001', 307],
    ['http://log-1:8000', 'log-2:8001', 307],
    ['http://log-1:8000', 'localhost:8001', 307],
  ])('a master at %s, and a client that asks %s: %i', async (master, host, status) => {
    secondary.master = master;
    const answer = await service.ask({ method: 'POST', path: '/messages', headers: { host } });
    expect([answer.status, answer.json().stored]).toEqual([status, false]);
    expect(answer.headers.location).toBe(status === 307 ? `${master}/messages` : undefined);
    if (status === 503) expect(answer.json().detail).toContain('set PUBLIC_URL');
  });

  it('has no faults to set unless it is told to', async () => {
    expect((await service.ask({ path: '/faults' })).status).toBe(404);
    expect((await service.send('PUT', '/faults', { delayMs: 1 })).status).toBe(404);
  });
});

describe('the faults of a secondary', () => {
  let secondary: FakeSecondary;
  let service: HttpService;

  beforeEach(async () => {
    secondary = new FakeSecondary();
    service = await serve(secondary, true);
  });
  afterEach(() => service.stop());

  it('are shown', async () => {
    expect((await service.ask({ path: '/faults' })).json()).toEqual(NO_FAULTS);
  });

  it('change where a PUT names them, and stay where it does not', async () => {
    const first = await service.send('PUT', '/faults', { delayMs: 500, dropRate: 0.5 });
    expect(first.status).toBe(200);
    expect(first.json()).toEqual({ ...NO_FAULTS, delayMs: 500, dropRate: 0.5 });
    const second = await service.send('PUT', '/faults', { paused: true, dropRate: 0 });
    expect(second.json()).toEqual({ ...NO_FAULTS, delayMs: 500, paused: true });
    expect((await service.send('PUT', '/faults', {})).json()).toEqual(second.json());
  });

  it.each([
    [{ delayMs: -1 }, ['delayMs']],
    [{ delayMs: 1.5 }, ['delayMs']],
    [{ delayMs: '5' }, ['delayMs']],
    [{ delayMs: 86_400_001 }, ['delayMs']],
    [{ failRate: 1.1 }, ['failRate']],
    [{ dropRate: -0.1 }, ['dropRate']],
    [{ duplicateRate: false }, ['duplicateRate']],
    [{ reorderRate: true }, ['reorderRate']],
    [{ paused: 'true' }, ['paused']],
    [{ delay: 5 }, ['delay']],
    [{ delay: 5, rate: 1, failRate: 7, paused: 0 }, ['delay', 'failRate', 'paused', 'rate']],
    [[], ['']],
    [null, ['']],
    [5, ['']],
  ])('refuse %j whole, naming %j', async (change, paths) => {
    const answer = await service.send('PUT', '/faults', change);
    expect(answer.status).toBe(400);
    const { type, errors } = answer.json() as { type: string; errors: { path: string }[] };
    expect(type).toBe('/problems/invalid-request');
    expect(errors.map(({ path }) => path).sort()).toEqual(paths);
    expect(secondary.settings).toEqual(NO_FAULTS);
  });

  it('refuse what is no JSON', async () => {
    expect((await service.ask({ method: 'PUT', path: '/faults', body: 'delayMs=5' })).status).toBe(415);
  });
});
