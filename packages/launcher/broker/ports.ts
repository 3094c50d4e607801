/**
 * Finds free TCP ports, and checks given ports, before the servers that need them are started. Another
 * program can still take a port in between, and the server then reports the conflict itself.
 *
 * Free ports are drawn at random from `RANGE`. Listening on port 0 would yield an ephemeral port instead,
 * from the range of outgoing connections. A client that reconnects while the broker is down could then get
 * the broker's port as its source port. It would connect to itself (TCP simultaneous open), and keep the
 * broker from ever coming back.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once, setMaxListeners } from 'node:events';
import { createServer } from 'node:net';

export const LOOPBACK = '127.0.0.1';
const RANGE = { from: 20_000, to: 30_000 };
const DRAWS_MAX = 200;
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use',
  EACCES: 'needs more rights than this process has',
  EADDRNOTAVAIL: 'not an address of this machine (HTTP_HOST)',
  ENOTFOUND: 'not an address of this machine (HTTP_HOST)',
};

/**
 * Returns distinct free ports on loopback, one for each preference. A preference that is undefined or
 * unavailable yields a random port.
 */
export async function freePorts(preferences: readonly (number | undefined)[]): Promise<number[]> {
  const taken: number[] = [];
  for (const preferred of preferences) {
    const isUsable =
      preferred !== undefined && !taken.includes(preferred) && (await whyNotFree(LOOPBACK, preferred)) === null;
    taken.push(isUsable ? preferred : await drawPort(taken));
  }
  return taken;
}

async function drawPort(taken: readonly number[]): Promise<number> {
  let code: string | null = null;
  for (let draws = 0; draws < DRAWS_MAX; draws += 1) {
    const port = randomInt(RANGE.from, RANGE.to);
    code = taken.includes(port) ? 'EADDRINUSE' : await reservePorts([port]);
    if (code === null) return port;
  }
  throw new Error(`found no free port from ${RANGE.from} to ${RANGE.to - 1} on ${LOOPBACK}: ${code}`);
}

/**
 * Reserves all of the ports on loopback against other callers of this module, or none of them. Returns null,
 * or else the error code of the first port that is reserved or not free.
 * @param until ends the reservation. Without it, the ports stay reserved until this thread exits.
 */
export async function reservePorts(ports: readonly number[], until?: AbortSignal): Promise<string | null> {
  const release = new AbortController();
  setMaxListeners(0, release.signal);
  for (const port of ports) {
    // The lock comes first, so that the check never binds a port that another caller is about to use.
    const code = (await tryLock(port, release.signal)) ? await whyNotFree(LOOPBACK, port) : 'EADDRINUSE';
    if (code === null) continue;
    release.abort();
    return code;
  }
  until?.addEventListener('abort', () => release.abort());
  return null;
}

/**
 * Locks a TCP port until `signal` aborts, and returns false if it is locked already.
 *
 * The TCP port is unbound while its server starts or restarts, so the UDP port of the same number serves as
 * the lock. Where UDP is forbidden, the port is used without a lock.
 */
async function tryLock(port: number, signal: AbortSignal): Promise<boolean> {
  const lock = createSocket({ type: 'udp4', signal }).bind({ address: LOOPBACK, port, exclusive: true });
  try {
    await once(lock, 'listening');
    lock.unref();
    return true;
  } catch (error) {
    lock.close();
    return (error as NodeJS.ErrnoException).code !== 'EADDRINUSE';
  }
}

/**
 * Returns a line of text for each wanted port that is unavailable, with its purpose and the reason. An empty
 * list means that all are free.
 */
export async function findRefused(host: string, wanted: readonly { name: string; port: number }[]): Promise<string[]> {
  const refused: string[] = [];
  for (const { name, port } of wanted) {
    const code = await whyNotFree(host, port);
    if (code !== null) refused.push(`  port ${port} on ${host}, for ${name}: ${REASONS[code] ?? code}`);
  }
  return refused;
}

/** Tries to listen on the port. Returns the error code, or null if the port is free. */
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
