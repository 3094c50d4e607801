import pino from 'pino';
import { createSecondaryApp } from '#secondary/http/app';
import { RecordSource } from '#tests/contract/log-records';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

/** Gives the node a bootstrapped log, so that there is something to back up. */
async function begun<Node extends FakeMaster | FakeSecondary>(node: Node): Promise<Node> {
  await node.backups.append(new RecordSource().epochRecord());
  return node;
}

const serve = {
  master: async () =>
    serveMaster(await begun(new FakeMaster()), { defaultWriteConcern: 1, messageBytesMax: 64, bodyBytesMax: 1024 }),
  secondary: async () => {
    const secondary = Object.assign(await begun(new FakeSecondary()), { master: 'http://127.0.0.1:8000' });
    return HttpService.start(({ stopping }) =>
      createSecondaryApp({
        secondary,
        logger: pino({ level: 'silent' }),
        stopping,
        settings: { faultInjection: false, http: { bodyBytesMax: 1024 } },
      }),
    );
  },
};

describe.each(['master', 'secondary'] as const)('the first page of a %s', (role) => {
  let service: HttpService;

  beforeAll(async () => {
    service = await serve[role]();
  });
  afterAll(() => service.stop());

  it('links to what is there', async () => {
    const answer = await service.ask({ path: '/' });
    const { links, ...rest } = answer.json() as { links: Record<string, string> };
    expect(rest).toEqual({ role });
    expect(links).toMatchObject({ messages: '/messages', health: '/health', problems: '/problems' });
    // What only the master has, a secondary answers with the way to it.
    for (const path of Object.values(links)) expect([200, 307]).toContain((await service.ask({ path })).status);
  });

  it('is a page for a browser, which loads nothing from elsewhere', async () => {
    const answer = await service.ask({ path: '/', headers: { Accept: 'text/html,*/*;q=0.8' } });
    expect(answer.headers['content-type']).toBe('text/html; charset=utf-8');
    expect(answer.headers['content-security-policy']).toContain("default-src 'none'");
    expect(answer.text).toContain('<a href="/health">health</a>');
    expect(answer.text).not.toMatch(/https?:|<script|<link|<img/);
  });
});
