/**
 * Reads the body of an answer. Every way in which a body can fail ends in an `RlogError`: a lost
 * connection, a node that hangs in the middle, or a cut that a proxy passes on as the end.
 */
import { cutOffError, RlogError, refusalIn } from '../errors';
import { Clock } from './clock';
import type { ResponseHeaders, TransportResponse } from './transport';

/** Watches the node while bytes are awaited. @returns a function that ends the watch */
export type Watch = (onLost: (error: RlogError) => void) => () => void;

/** A node that has begun an answer continues it without waiting for anything but its disk. */
const SILENT_MS_MAX = 10_000;

export class Reply {
  constructor(
    /** Address of the node. */
    readonly baseUrl: string,
    private readonly response: TransportResponse,
    private readonly watch: Watch = () => () => undefined,
    private readonly clock: Clock = new Clock(),
  ) {}

  get status(): number {
    return this.response.status;
  }

  get headers(): ResponseHeaders {
    return this.response.headers;
  }

  /**
   * Yields the bytes as they arrive. Ending the iteration closes the connection.
   * @param silentMs longest wait for a byte; null: as long as the node answers probes
   */
  async *chunks(silentMs: number | null = SILENT_MS_MAX): AsyncGenerator<Uint8Array, void> {
    const reader = this.response.body?.getReader();
    if (reader === undefined) return;
    try {
      for (;;) {
        const { done, value } = await this.whileAlive(reader.read(), silentMs);
        if (done) return;
        yield value;
      }
    } catch (error) {
      throw error instanceof RlogError ? error : cutOffError(this.baseUrl, error);
    } finally {
      // The connection may be gone already.
      void reader.cancel().catch(() => undefined);
    }
  }

  /** Like `chunks`, decoded as UTF-8. */
  async *texts(silentMs: number | null = SILENT_MS_MAX): AsyncGenerator<string, void> {
    const decoder = new TextDecoder();
    for await (const chunk of this.chunks(silentMs)) yield decoder.decode(chunk, { stream: true });
  }

  /** Yields the lines of an NDJSON body, as many at a time as have arrived. The caller checks that none is missing. */
  async *lines(silentMs: number | null = SILENT_MS_MAX): AsyncGenerator<string[], void> {
    const arrived = this.response.takeArrived?.() ?? null;
    let rest = '';
    for await (const text of arrived === null ? this.texts(silentMs) : [arrived]) {
      const lines = text.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? '';
      yield lines;
    }
    if (rest !== '') yield [rest];
  }

  /** Passes the lines of an NDJSON body to `take` until it returns false. A body that has arrived needs no stream. */
  async eachLine(take: (line: string) => boolean): Promise<void> {
    const arrived = this.response.takeArrived?.() ?? null;
    if (arrived !== null) arrived.split('\n').every((line) => line === '' || take(line));
    else for await (const lines of this.lines(null)) if (!lines.every(take)) return;
  }

  /** The value of a JSON body; null for 204. */
  async json<Value>(): Promise<Value> {
    return this.parse<Value>(this.status === 204 ? 'null' : await this.text());
  }

  /** The error for an answer that is not 2xx. Rejects when the body is cut off. */
  async refusal(): Promise<RlogError> {
    const text = await this.text();
    if (this.headers.get('Content-Type')?.includes('problem+json')) this.parse(text);
    return refusalIn(this.response, text);
  }

  async discard(): Promise<void> {
    // The connection may be gone already.
    await this.response.body?.cancel().catch(() => undefined);
  }

  private async text(): Promise<string> {
    const arrived = this.response.takeArrived?.() ?? null;
    if (arrived !== null) return arrived;
    let all = '';
    for await (const text of this.texts()) all += text;
    return all;
  }

  /** @throws UnreachableError for a text that is not complete JSON */
  parse<Value>(text: string): Value {
    try {
      return JSON.parse(text) as Value;
    } catch {
      throw cutOffError(this.baseUrl, new Error('the answer is not complete JSON'));
    }
  }

  private whileAlive<Result>(read: Promise<Result>, silentMs: number | null): Promise<Result> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        unwatch();
        this.clock.clearTimer(timer);
      };
      const fail = (error: Error): void => {
        end();
        reject(error);
      };
      const unwatch = this.watch(fail);
      const expire = (): void => fail(new Error(`no byte for ${silentMs} ms`));
      const timer = silentMs === null ? undefined : this.clock.setTimer(expire, silentMs);
      read.then((result) => {
        end();
        resolve(result);
      }, fail);
    });
  }
}
