import { HttpReader } from '#console/live/http-reader';
import { NodeRequests } from '#console/live/node-requests';

afterEach(() => jest.restoreAllMocks());

const line = (version: number) => `${JSON.stringify({ seq: version * 10, version, ts: '2026-01-01', message: 'm' })}\n`;
const trimmed = () => Response.json({ first: 35, firstVersion: 4 }, { status: 410 });

async function seqsFrom(answer: (limit: string | null) => Response) {
  jest
    .spyOn(globalThis, 'fetch')
    .mockImplementation(async (url) => answer(new URL(`${url}`).searchParams.get('limit')));
  const reader = new HttpReader(new NodeRequests('http://127.0.0.1/'), 'master', new AbortController().signal);
  const seqs = [];
  for await (const { seq } of reader.read({ stream: 's', order: 'desc', limit: 50 })) seqs.push(seq);
  return seqs;
}

test('a partly trimmed stream yields its retained entries', async () => {
  const answer = (limit: string | null) =>
    Number(limit) > 2 ? trimmed() : new Response([5, 4].slice(0, Number(limit)).map(line).join(''));
  expect(await seqsFrom(answer)).toEqual([50, 40]);
});

test.each([
  ['trimmed', 'starts at seq 35', trimmed],
  ['token', 'does not accept it', () => Response.json({ detail: 'wrong token' }, { status: 401 })],
  ['refused', 'Cannot read from node "master"', () => new Response('', { status: 502 })],
  ['unreachable', 'incomplete', () => new Response(line(5), { headers: { 'Rlog-Count': '2' } })],
])('a failed read is a refusal of the kind %s', async (kind, text, answer) => {
  await expect(seqsFrom(answer)).rejects.toMatchObject({ kind, message: expect.stringContaining(text) });
});

describe('a filter', () => {
  const lines = [{ seq: 2, position: 1 }, { seq: 1 }].map((entry) => `${JSON.stringify({ ...entry, message: '' })}\n`);
  const plain = () => new Response(lines.join(''));
  const refusing = () => Response.json({ detail: 'prefix: must be a name' }, { status: 400 });

  async function matchesFrom(filtered: () => Response, filter: object, query = {}) {
    jest
      .spyOn(globalThis, 'fetch')
      .mockImplementation(async (url) => (/partial/.test(`${url}`) ? filtered() : plain()));
    const reader = new HttpReader(new NodeRequests('http://127.0.0.1/'), 'master', new AbortController().signal);
    const items = [];
    for await (const item of reader.matches({ order: 'desc', limit: 50, ...query }, filter))
      items.push(item.seq ?? item);
    return items;
  }

  test.each([
    [{ 'Rlog-Next': '7' }, 7],
    [{ 'Rlog-Next': '0', 'Rlog-First': '1' }, 'none'],
    [{ 'Rlog-Next': '0', 'Rlog-First': '3' }, 'trimmed'],
  ])('ends as the node says in %j', async (headers, next) => {
    expect(await matchesFrom(() => new Response(line(1), { headers }), { type: 't' })).toEqual([10, { next }]);
  });

  test('is applied in the page if a proxy drops Rlog-Next', async () => {
    expect(await matchesFrom(plain, { positions: false })).toEqual([1, { next: 'none' }]);
    expect(await matchesFrom(plain, { prefix: 'a' })).toEqual([{ next: 'none' }]);
  });

  test('that the node refuses fails with its reason', async () => {
    await expect(matchesFrom(refusing, { prefix: 'a b' })).rejects.toThrow('prefix: must be a name');
  });

  test('of a partly trimmed stream is applied to its retained entries', async () => {
    expect(await matchesFrom(trimmed, { type: 't' }, { stream: 's' })).toEqual([{ next: 'none' }]);
  });
});
