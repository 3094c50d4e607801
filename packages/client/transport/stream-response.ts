/**
 * Adapts a response of node:http or undici, whose body is a Node stream, to the interface of a `fetch`
 * response.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import type { BodyReader, ResponseHeaders, TransportResponse } from './transport';

/** The stream is paused while at least this much of the body is buffered and unread. */
const UNREAD_BYTES_MAX = 256 * 1024;

/**
 * One object serves as the response, its headers, its body and the body's reader. It listens for `data` from
 * the start, because instrumentation may put the stream into flowing mode, and chunks would then be lost.
 */
export class StreamResponse implements TransportResponse, ResponseHeaders, BodyReader {
  readonly type = 'basic';
  readonly headers: ResponseHeaders = this;
  readonly body: TransportResponse['body'] = this;
  readonly ok: boolean;
  private chunks: Uint8Array[] = [];
  private unreadBytes = 0;
  private outcome: 'open' | 'ended' | Error = 'open';
  private wake: (() => void) | null = null;

  constructor(
    readonly url: string,
    readonly status: number,
    private readonly fields: IncomingHttpHeaders,
    /** The body. node:http sets `complete` once it has received the whole body. */
    private readonly incoming: Readable & { readonly complete?: boolean },
  ) {
    this.ok = this.status >= 200 && this.status < 300;
    incoming.on('data', (chunk: Uint8Array) => {
      this.chunks.push(chunk);
      this.unreadBytes += chunk.length;
      if (this.unreadBytes >= UNREAD_BYTES_MAX) incoming.pause();
      this.wake?.();
    });
    incoming.on('end', () => this.settle('ended'));
    incoming.on('error', (error) => this.settle(error));
    incoming.on('close', () => this.outcome === 'open' && this.settle(new Error('the body was cancelled')));
  }

  get(name: string): string | null {
    return this.fields[name.toLowerCase()]?.toString() ?? null;
  }

  has(name: string): boolean {
    return this.get(name) !== null;
  }

  /** Consumes the body and returns it as text if all of it has arrived. Otherwise returns null. */
  takeArrived(): string | null {
    return this.outcome === 'ended' ? String(this.take()) : null;
  }

  getReader(): BodyReader {
    return this;
  }

  async read(): ReturnType<BodyReader['read']> {
    for (;;) {
      if (this.chunks.length > 0) return { done: false, value: this.take() };
      if (this.outcome === 'ended') return { done: true };
      if (this.outcome !== 'open') throw this.outcome;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  /** Discards the body. The connection is closed, unless the whole body has already arrived. */
  async cancel(): Promise<void> {
    if (this.outcome === 'open' && !this.incoming.complete) this.incoming.destroy();
    else this.take();
  }

  private take(): Uint8Array {
    const { chunks } = this;
    if (this.unreadBytes >= UNREAD_BYTES_MAX) this.incoming.resume();
    this.chunks = [];
    this.unreadBytes = 0;
    return chunks.length === 1 ? (chunks[0] as Uint8Array) : globalThis.Buffer.concat(chunks);
  }

  private settle(outcome: 'ended' | Error): void {
    if (this.outcome === 'open') this.outcome = outcome;
    this.wake?.();
  }
}
