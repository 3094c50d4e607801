import { once } from 'node:events';
import { createServer } from 'node:net';
import { freePortRow } from '#testing/free-port-row';

it('passes over a row with a port in use, and gives no port twice', async () => {
  const rowFrom = (first: number) => [first, first + 1, first + 2];
  const used = (await freePortRow(3)) + 4;
  const server = createServer().listen(used, '127.0.0.1');
  await once(server, 'listening');
  const ports = [...rowFrom(await freePortRow(3)), ...rowFrom(await freePortRow(3))];
  server.close();
  expect(new Set([...ports, used]).size).toBe(7);
});
