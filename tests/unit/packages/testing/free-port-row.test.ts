import { once } from 'node:events';
import { createServer } from 'node:net';
import { reservePorts } from '#launcher/broker/ports';
import { freePortRow } from '#testing/free-port-row';
import { eventually } from '#tests/support/eventually';

it('passes over a row with a port in use, and gives no port twice', async () => {
  const rowFrom = (first: number) => [first, first + 1, first + 2];
  const used = (await freePortRow(3)) + 4;
  const server = createServer().listen(used, '127.0.0.1');
  await once(server, 'listening');
  const ports = [...rowFrom(await freePortRow(3)), ...rowFrom(await freePortRow(3))];
  server.close();
  expect(new Set([...ports, used]).size).toBe(7);
});

it('gives threads of one process different rows, until a row is released', async () => {
  // Each thread has its own copy of the module, and the same pid.
  const ofNewThread = (until) => {
    jest.resetModules();
    return require('#testing/free-port-row').freePortRow(3, until);
  };
  const release = new AbortController();
  const firsts = await Promise.all([1, 2, 3].map(() => ofNewThread(release.signal)));
  const ports = firsts.flatMap((first) => [first, first + 1, first + 2]);
  expect(new Set(ports).size).toBe(9);
  expect(await reservePorts([firsts[0]])).toBe('EADDRINUSE');
  release.abort();
  await eventually('the row is free', async () => expect(await reservePorts([firsts[0]])).toBeNull());
});

it('keeps the rows of 16 workers with consecutive pids at least 200 ports apart', async () => {
  const firsts: number[] = [];
  for (let pid = 1_000; pid < 1_016; pid += 1) {
    Object.defineProperty(process, 'pid', { value: pid });
    jest.resetModules();
    // An empty row binds no port that another worker may be about to use.
    firsts.push(await require('#testing/free-port-row').freePortRow(0));
  }
  firsts.sort((a, b) => a - b);
  expect(Math.min(...firsts.slice(1).map((port, at) => port - firsts[at]))).toBeGreaterThanOrEqual(200);
});
