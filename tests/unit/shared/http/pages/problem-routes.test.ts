import { PROBLEM_ROWS } from '#http/problem-kinds';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const BROWSER = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';

let service: HttpService;

beforeAll(async () => {
  service = await serveMaster(new FakeMaster(), { defaultWriteConcern: 1, messageBytesMax: 64, bodyBytesMax: 1024 });
});
afterAll(() => service.stop());

describe('the type of a problem', () => {
  it('can be opened: JSON for a program', async () => {
    const { type } = (await service.ask({ path: '/nothing' })).json();
    const answer = await service.ask({ path: String(type) });
    expect(answer).toMatchObject({
      status: 200,
      headers: { 'content-type': 'application/json; charset=utf-8', vary: 'Accept' },
    });
    expect(answer.json()).toMatchObject({
      type,
      name: 'not-found',
      status: 404,
      stored: 'Nothing is stored or changed.',
    });
  });

  it.each(PROBLEM_ROWS)('$name can be opened: a page for a browser', async ({ name, title, remedy }) => {
    const answer = await service.ask({ path: `/problems/${name}`, headers: { Accept: BROWSER } });
    expect(answer).toMatchObject({ status: 200, headers: { 'content-type': 'text/html; charset=utf-8' } });
    expect(answer.text).toContain(`<h1>${title}</h1>`);
    expect(answer.text).toContain(remedy.slice(0, 20).replaceAll('"', '&#34;'));
  });

  it.each(['application/problem+json', 'application/json', '*/*', 'text/plain'])('is JSON for %s', async (accept) => {
    const answer = await service.ask({ path: '/problems/too-large', headers: { Accept: accept } });
    expect(answer.json()).toMatchObject({ name: 'too-large' });
  });

  it.each(['/problems/nothing', '/problems/toString', '/problems/%3Cscript%3E'])('is none at %s', async (path) => {
    const answer = await service.ask({ path, headers: { Accept: BROWSER } });
    expect(answer).toMatchObject({ status: 404, headers: { 'content-type': 'application/problem+json' } });
  });
});

test('all problems are listed', async () => {
  const problems = (await service.ask({ path: '/problems' })).json() as unknown as { name: string }[];
  expect(problems.map(({ name }) => name)).toEqual(PROBLEM_ROWS.map(({ name }) => name));
  const page = await service.ask({ path: '/problems', headers: { Accept: BROWSER } });
  for (const { name } of PROBLEM_ROWS) expect(page.text).toContain(`href="/problems/${name}"`);
});
