/** Many appends that wait for an absent node, in simulated time. */
import { RlogClient } from '#client/client';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** A client of a master that acknowledges w=1 at once, and answers other lines at their timeout. */
function connect() {
  const sent = [];
  const fetch = async (url, { body, signal }: RequestInit) => {
    if (url.endsWith('/livez')) return new Response();
    const query = Object.fromEntries(new URL(url).searchParams);
    const lines = (body as string).split('\n').map((line) => ({ ...query, ...JSON.parse(line) }));
    sent.push(...lines);
    const start = (stream) => {
      let open = lines.length;
      const answer = (value) => {
        if (signal.aborted) return;
        stream.enqueue(Buffer.from(`${JSON.stringify(value)}\n`));
        if (--open === 0) stream.close();
      };
      for (const { w, timeoutMs } of lines) {
        if (w === '1') answer({ seq: 1, last: 1, status: 201 });
        else if (timeoutMs)
          setTimeout(answer, Number(timeoutMs), { type: '/problems/timeout', status: 504, stored: true });
      }
    };
    return new Response(new ReadableStream({ start }));
  };
  return { log: new RlogClient({ urls: ['http://a'], fetch }), sent };
}

it.each([
  ['bulk appends', (log) => log.appendMany(['a'], { w: 3 })],
  ['appends with different timeouts', (log, at) => log.append('a', { w: 3, timeoutMs: 60_000 - at })],
])('64 blocked %s do not each hold back an append with w=1', async (_, block) => {
  const { log, sent } = connect();
  for (let at = 0; at < 64; at += 1) void block(log, at);
  const end = log.append('b', { w: 1, timeoutMs: 500 }).catch((error) => error);
  await jest.advanceTimersByTimeAsync(500);
  expect(await end).toMatchObject({ seq: 1 });
  expect(sent).toHaveLength(65);
});

it('appends that time out one after another share two copies, and each waits until its deadline', async () => {
  const { log, sent } = connect();
  const ends = [];
  for (let at = 0; at < 200; at += 1) {
    const began = performance.now();
    log
      .append('a', { w: 3, timeoutMs: 3_000 })
      .catch(({ stored }) => ends.push({ stored, ms: performance.now() - began }));
    await jest.advanceTimersByTimeAsync(10);
  }
  await jest.advanceTimersByTimeAsync(3_000);
  expect({ sent: sent.length, ended: ends.length }).toEqual({ sent: 202, ended: 200 });
  expect(ends.filter(({ stored, ms }) => stored !== true || Math.abs(ms - 3_000) > 20)).toEqual([]);
});

it('a queued append keeps the options that it was called with', async () => {
  const { log, sent } = connect();
  const options = { w: 1, expectedSeq: 0 };
  for (; options.expectedSeq < 2; options.expectedSeq += 1) void log.appendMany(['a'], options);
  await jest.advanceTimersByTimeAsync(500);
  expect(sent.map(({ expectedSeq }) => expectedSeq)).toEqual([0, 1]);
});
