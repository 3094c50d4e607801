/**
 * An unreliable reverse proxy between the callers and one node. The node advertises it as its PUBLIC_URL, so
 * redirects lead through it too, and its address outlives the node's restarts.
 *
 * It works on HTTP, unlike the proxy in front of the broker, so that each request gets its own faults and can
 * overtake another. It serializes the response itself, so that it can cut the headers too.
 */
import { once, setMaxListeners } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import type { SeededRandom } from '#simulator/seeded-random';

/** Larger requests get a 413, as from nginx. */
export const BODY_BYTES_MAX = 128 * 1024;
/** Longer than any deadline that an actor sets, plus the slack that the journal allows. */
const SILENCE_MS = 8_000;
const PIECE_BYTES = 4_096;
const HOP_HEADERS = ['connection', 'keep-alive', 'transfer-encoding'];

/** The faults of one request and its response. An empty object means no fault. */
export interface Fate {
  /** The request arrives this much later, even if the caller has hung up by then. */
  readonly delayMs?: number;
  readonly bytesPerSecond?: number;
  /** Bytes of the response, headers included, after which the connection is closed. */
  readonly cutAt?: number;
  /** Time for which a cut connection stays open. */
  readonly silenceMs?: number;
  /** A streamed response is not chunked, as in HTTP/1.0, and is cut at the end of a line. */
  readonly isUnframed?: boolean;
}

export function drawFate(random: SeededRandom): Fate {
  const speed = {
    ...(random.chance(0.2) && { delayMs: random.below(random.pick([50, 400, 1_500])) }),
    ...(random.chance(0.2) && { bytesPerSecond: random.between(50_000, 1_000_000) }),
  };
  if (random.chance(0.04)) return { ...speed, cutAt: 0, silenceMs: random.chance(0.2) ? SILENCE_MS : 0 };
  if (!random.chance(0.2)) return speed;
  // Several scales, because a receipt has some hundred bytes and an export some hundred thousand.
  return { ...speed, cutAt: random.below(random.pick([800, 8_000, 80_000])), isUnframed: random.chance(0.4) };
}

interface LinkParts {
  /** The node's own address; null while it does not listen. */
  readonly target: () => string | null;
  readonly nextFate: () => Fate;
}

export class Link {
  /** Set once it listens. */
  url = '';
  readonly counts = { requests: 0, delayed: 0, throttled: 0, lost: 0, cut: 0, oversized: 0 };
  private readonly healed = new AbortController();
  private readonly server = createServer((asked, response) => {
    // The caller sees a failure of either side as a lost connection.
    this.relay(asked, response).catch(() => response.destroy());
  });

  private constructor(private readonly parts: LinkParts) {
    setMaxListeners(0, this.healed.signal);
  }

  static async open(parts: LinkParts): Promise<Link> {
    const link = new Link(parts);
    await once(link.server.listen(0, '127.0.0.1'), 'listening');
    link.url = `http://127.0.0.1:${(link.server.address() as AddressInfo).port}`;
    return link;
  }

  /** Delivers the delayed bytes now, and later requests without faults. */
  heal(): void {
    this.healed.abort();
  }

  async close(): Promise<void> {
    this.heal();
    this.server.close().closeAllConnections();
    await once(this.server, 'close');
  }

  private async relay(asked: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = asked;
    const fate = this.healed.signal.aborted ? {} : this.parts.nextFate();
    const body = await buffer(asked);
    this.counts.requests += 1;
    if (body.length > BODY_BYTES_MAX) {
      this.counts.oversized += 1;
      response.writeHead(413, { Connection: 'close' }).end('Request Entity Too Large');
      return;
    }
    if (fate.delayMs !== undefined) this.counts.delayed += 1;
    if (fate.bytesPerSecond !== undefined) this.counts.throttled += 1;
    await this.wait((fate.delayMs ?? 0) + transferMs(body, fate));
    const answer = await this.forward(asked, body, socket);
    await this.deliver(answer, socket, fate).finally(() => answer.destroy());
    socket.end();
  }

  private forward({ method, url, headers }: IncomingMessage, body: Buffer, caller: Socket): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const target = this.parts.target();
      if (target === null) throw new Error('the node is down');
      const outgoing = request(target, { method, path: url, headers, agent: false }, resolve);
      caller.once('close', () => outgoing.destroy());
      outgoing.on('error', reject).end(body);
    });
  }

  private async deliver(answer: IncomingMessage, caller: Socket, fate: Fate): Promise<void> {
    let left = fate.cutAt ?? Number.POSITIVE_INFINITY;
    for await (const piece of serialize(answer, fate)) {
      await this.wait(transferMs(piece, fate));
      if (piece.length > left) {
        const lineEnd = fate.isUnframed ? piece.indexOf('\n', left) : -1;
        await write(caller, piece.subarray(0, lineEnd < 0 ? left : lineEnd + 1));
        this.counts[fate.cutAt === 0 ? 'lost' : 'cut'] += 1;
        return this.wait(fate.silenceMs ?? 0);
      }
      await write(caller, piece);
      left -= piece.length;
    }
  }

  private async wait(ms: number): Promise<void> {
    if (ms > 0) await pause(ms, null, { signal: this.healed.signal }).catch(() => undefined);
  }
}

async function* serialize(answer: IncomingMessage, { isUnframed = false }: Fate): AsyncGenerator<Buffer> {
  const isChunked = answer.headers['transfer-encoding'] === 'chunked' && !isUnframed;
  const headers = Object.entries(answer.headers).filter(([name]) => !HOP_HEADERS.includes(name));
  headers.push(['connection', 'close']);
  if (isChunked) headers.push(['transfer-encoding', 'chunked']);
  const lines = headers.map(([name, value]) => `${name}: ${String(value)}\r\n`);
  yield Buffer.from(`HTTP/1.1 ${answer.statusCode} ${answer.statusMessage}\r\n${lines.join('')}\r\n`, 'latin1');
  for await (const bytes of answer as AsyncIterable<Buffer>)
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      yield isChunked ? chunkOf(piece) : piece;
    }
  if (isChunked) yield chunkOf(Buffer.alloc(0));
}

function chunkOf(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from(`${bytes.length.toString(16)}\r\n`), bytes, Buffer.from('\r\n')]);
}

function transferMs({ length }: Buffer, { bytesPerSecond = Number.POSITIVE_INFINITY }: Fate): number {
  return (1_000 * length) / bytesPerSecond;
}

function write(socket: Socket, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) => socket.write(bytes, (error) => (error ? reject(error) : resolve())));
}
