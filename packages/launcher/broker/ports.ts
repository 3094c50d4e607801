/**
 * Free TCP ports, looked for before anything is started. Another program may still take a port
 * before it is used; then the one that wanted to listen says so.
 *
 * Ports are drawn from 20000–29999. Listening on 0 would give one of the range for outgoing
 * connections: a client that reconnects while the broker is down could get the very port it calls,
 * connect to itself (TCP's simultaneous open), and keep the broker from ever coming back.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

export const LOOPBACK = '127.0.0.1';
const RANGE = { from: 20_000, to: 30_000 };
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use',
  EACCES: 'needs more rights than this process has',
  EADDRNOTAVAIL: 'not an address of this machine (HTTP_HOST)',
  ENOTFOUND: 'not an address of this machine (HTTP_HOST)',
};

/** Distinct free ports on loopback, one per preference (undefined: any). */
export async function freePorts(preferences: readonly (number | undefined)[]): Promise<number[]> {
  const taken: number[] = [];
  for (const preferred of preferences) {
    let port = preferred ?? (await draw());
    while (taken.includes(port) || (await whyNotFree(LOOPBACK, port)) !== null) port = await draw();
    taken.push(port);
  }
  return taken;
}

/**
 * A random port that no other caller on this machine has drawn. It is unbound while its server starts or restarts,
 * so the UDP port of the same number serves as a lock, until this process exits.
 */
async function draw(): Promise<number> {
  for (;;) {
    const port = randomInt(RANGE.from, RANGE.to);
    const lock = createSocket('udp4').bind({ address: LOOPBACK, port, exclusive: true });
    try {
      await once(lock, 'listening');
      lock.unref();
      return port;
    } catch (error) {
      lock.close();
      // Where UDP is forbidden, the port is used without a lock.
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') return port;
    }
  }
}

/** Each of the ports that cannot be had, for whom, and why; empty: all are free. */
export async function findRefused(host: string, wanted: readonly { name: string; port: number }[]): Promise<string[]> {
  const refused: string[] = [];
  for (const { name, port } of wanted) {
    const code = await whyNotFree(host, port);
    if (code !== null) refused.push(`  port ${port} on ${host}, for ${name}: ${REASONS[code] ?? code}`);
  }
  return refused;
}

/** null: it is free. */
async function whyNotFree(host: string, port: number): Promise<string | null> {
  const server = createServer().listen({ host, port, exclusive: true });
  try {
    await once(server, 'listening');
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? String(error);
  }
  server.close();
  await once(server, 'close');
  return null;
}
