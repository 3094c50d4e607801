/** Readers that take a response at a given rate, as if they were behind a link of that speed. */
import { type ClientRequest, get, type IncomingMessage } from 'node:http';

const TICK_MS = 50;
const LINE_FEED = 0x0a;
/** The pause before a reader whose request was refused asks again. */
const REFUSED_PAUSE_MS = 250;

export interface Pace {
  /** `Infinity` stands for a fast link, and 0 for a reader that takes nothing. */
  readonly bytesPerSecond: number;
  /** Whether the reader asks for server-sent events. Otherwise it asks for NDJSON. */
  readonly isTail: boolean;
}

/**
 * Reads the entries from the seq `from` on, and counts the whole ones. If the response is cut off, the reader
 * reconnects at once, and continues after its last whole entry. The query must select every entry.
 */
export class PacedReader {
  entries = 0;
  /** The number of responses that were cut off. */
  cuts = 0;
  private request: ClientRequest | null = null;
  private wanted: { readonly entries: number; readonly done: () => void } | null = null;

  /** @param url the URL of the read, whose query lacks only `from` */
  constructor(
    private readonly url: string,
    private readonly from: number,
    private readonly pace: Pace,
  ) {
    this.connect();
  }

  /** Resolves once the reader has this many entries. */
  until(entries: number): Promise<void> {
    return new Promise((done) => {
      this.wanted = { entries, done };
      if (this.entries >= entries) done();
    });
  }

  /** Leaves the response, as a client does after its timeout, and asks again. */
  reconnect(): void {
    this.close();
    this.connect();
  }

  close(): void {
    const { request } = this;
    this.request = null;
    request?.destroy();
  }

  private connect(): void {
    const headers = { Accept: this.pace.isTail ? 'text/event-stream' : 'application/x-ndjson' };
    const request = get(`${this.url}&from=${this.from + this.entries}`, { headers, agent: false });
    this.request = request;
    const reconnect = (): void => {
      if (this.request === request) this.connect();
    };
    request.once('error', reconnect);
    request.once('response', (response) => {
      if (response.statusCode !== 200)
        return void response.resume().once('end', () => setTimeout(reconnect, REFUSED_PAUSE_MS));
      takeAtPace(response, this.pace.bytesPerSecond, this.counter());
      response.once('close', () => {
        if (response.complete && !this.pace.isTail) return;
        if (this.request === request) this.cuts += 1;
        reconnect();
      });
    });
  }

  /** Returns a function that counts the entries in the successive pieces of one response. */
  private counter(): (piece: Buffer) => void {
    const entryStart = this.pace.isTail ? 'data: {"seq":' : '{"seq":';
    // A progress event begins like an entry, but ends within this many characters.
    const keptLength = 80;
    let line = '';
    return (piece) => {
      for (let at = 0; at < piece.length;) {
        const end = piece.indexOf(LINE_FEED, at);
        line += piece.toString('latin1', at, Math.min(end < 0 ? piece.length : end, at + keptLength - line.length));
        if (end < 0) break;
        if (line.length === keptLength && line.startsWith(entryStart)) this.entries += 1;
        line = '';
        at = end + 1;
      }
      if (this.wanted !== null && this.entries >= this.wanted.entries) this.wanted.done();
    };
  }
}

/** Hands the body to `take` at this rate, until the response closes. */
export function takeAtPace(response: IncomingMessage, bytesPerSecond: number, take: (piece: Buffer) => void): void {
  // A body that is cut off ends with an error. The caller sees that as `complete` being false.
  response.on('error', () => undefined);
  let credit = 0;
  response.on('data', (piece: Buffer) => {
    take(piece);
    credit -= piece.length;
    if (credit <= 0 && Number.isFinite(bytesPerSecond)) response.pause();
  });
  if (!Number.isFinite(bytesPerSecond)) return;
  const bytesPerTick = (bytesPerSecond * TICK_MS) / 1_000;
  const timer = setInterval(() => {
    credit = Math.min(credit + bytesPerTick, bytesPerTick);
    if (credit > 0) response.resume();
  }, TICK_MS);
  response.once('close', () => clearInterval(timer));
}
