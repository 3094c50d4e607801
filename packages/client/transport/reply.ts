/**
 * Reads the body of a response as bytes, text, lines or JSON. Every failure of the body becomes an
 * `RlogError`: a lost connection, a node that freezes halfway, or truncated JSON that a proxy passes on as a
 * complete body.
 */
import { cutOffError, RlogError, refusalIn } from '../errors';
import { Clock } from './clock';
import type { ResponseHeaders, TransportResponse } from './transport';

/**
 * Has the failover policy (failover.ts) watch the node while the client waits for the next bytes of a body.
 * The policy calls `onLost` if it gives up on the node.
 * @returns a function that ends the watch
 */
export type Watch = (onLost: (error: RlogError) => void) => () => void;

/**
 * The default limit on the wait for the next bytes of a body. A node that has begun a response waits only for
 * its disk.
 */
const SILENT_MS_MAX = 10_000;

export class Reply {
  constructor(
    /** The address that has answered, after any redirects. */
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
   * Yields the bytes as they arrive. Ending the iteration early cancels the body.
   * @param silentMs the longest wait for the next bytes. With null, only the failover policy ends the wait.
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

  /** Yields the body as it arrives, decoded as UTF-8. `silentMs` limits each wait, as in `chunks`. */
  async *texts(silentMs: number | null = SILENT_MS_MAX): AsyncGenerator<string, void> {
    const decoder = new TextDecoder();
    for await (const chunk of this.chunks(silentMs)) yield decoder.decode(chunk, { stream: true });
  }

  /**
   * Yields the lines of an NDJSON body, as many at a time as have arrived. The caller checks that none is
   * missing.
   */
  async *lines(silentMs: number | null = SILENT_MS_MAX): AsyncGenerator<string[], void> {
    // `takeArrived` consumes the body if all of it has arrived, and otherwise returns null.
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

  /**
   * Passes the lines of an NDJSON body to `take`, until `take` returns false. A body that has fully arrived
   * is split directly, without the cost of a stream.
   */
  async eachLine(take: (line: string) => boolean): Promise<void> {
    const arrived = this.response.takeArrived?.() ?? null;
    if (arrived !== null) arrived.split('\n').every((line) => line === '' || take(line));
    else for await (const lines of this.lines(null)) if (!lines.every(take)) return;
  }

  /** Resolves with the value of a JSON body, or with null for status 204. */
  async json<Value>(): Promise<Value> {
    return this.parse<Value>(this.status === 204 ? 'null' : await this.text());
  }

  /** Resolves with the error that a refusal describes. Rejects if the body is cut off. */
  async refusal(): Promise<RlogError> {
    const text = await this.text();
    // `parse` throws if the JSON is truncated. `refusalIn` would take such a body for a proxy's error page.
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

  /** Waits for `read`, but rejects if the failover policy gives up on the node or `silentMs` passes. */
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
