/**
 * A client of a replicated log for Node 20 and browsers. It needs `fetch` and nothing else.
 *
 *     const log = new RlogClient({ urls: ['http://127.0.0.1:8000', 'http://127.0.0.1:8001'] });
 *     const { seq } = await log.append('hello', { w: 'majority' });
 *     for await (const { message } of log.read()) console.log(message);
 *
 * Any node will do: what only the master does finds its way there. Every method rejects with an
 * `RlogError` (errors.ts), which says whether an entry is stored; with a `TypeError` before anything is
 * sent if it does not know an option.
 */
import { basesOf } from './address';
import type { BulkReceipt, Entry, Health, History, Member, Receipt, Replication, WriteConcern } from './answers';
import { Appender } from './appender';
import { RefusedError, TimeoutError } from './errors';
import { linesOf } from './lines';
import { type Ask, Nodes } from './nodes';
import { checked, type Names } from './options';
import type { AppendOptions } from './pending-append';
import { Session } from './session';
import { type TailEvent, type TailOptions, tailOf } from './tail';

export interface ClientOptions {
  /** Addresses of nodes, in the order in which to try them. One without a scheme is `http://`. */
  readonly urls: readonly string[];
  /** For nodes with a token. */
  readonly token?: string | undefined;
  /** How long failures in a row are tried again, in ms; 30,000 when left out. */
  readonly retryMs?: number | undefined;
  /** Left out: the global one. */
  readonly fetch?: typeof fetch | undefined;
}

export interface CallOptions {
  /** For the whole call, retries included. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** First seq; 1 when left out. */
  readonly from?: number | undefined;
  /** Maximum number of entries. */
  readonly limit?: number | undefined;
  /** Only entries that are known to be committed. */
  readonly committed?: boolean | undefined;
  /** Every entry that was acknowledged before the read, and only committed ones; asks the master. */
  readonly linearizable?: boolean | undefined;
  /** Wait until this seq is visible at the node. */
  readonly minSeq?: number | undefined;
  /** Limit of that wait, in ms. */
  readonly timeoutMs?: number | undefined;
}

const CLIENT: Names<ClientOptions> = { urls: true, token: true, retryMs: true, fetch: true };
const CALL: Names<CallOptions> = { signal: true };
const WAIT: Names<WaitOptions> = { ...CALL, w: true, timeoutMs: true };
const BULK: Names<BulkOptions> = { ...WAIT, expectedSeq: true };
const APPEND: Names<AppendOptions> = { ...BULK, id: true };
const READ: Names<ReadOptions> = {
  ...CALL,
  from: true,
  limit: true,
  committed: true,
  linearizable: true,
  minSeq: true,
  timeoutMs: true,
};

const RETRY_MS = 30_000;
const JSON_TYPE = { 'Content-Type': 'application/json' };

type WaitOptions = Pick<AppendOptions, 'w' | 'timeoutMs' | 'signal'>;
type BulkOptions = Omit<AppendOptions, 'id'>;

export class RlogClient {
  private readonly nodes: Nodes;
  private readonly appender: Appender;
  /** Makes the ids of this client's appends unique. */
  private readonly name = `c_${randomName()}`;
  private ids = 0;

  /** @throws TypeError for an address that is none, and for an option that it does not know */
  constructor(options: ClientOptions) {
    const { urls, token = '', retryMs = RETRY_MS, fetch = globalThis.fetch } = checked('RlogClient', options, CLIENT);
    this.nodes = new Nodes({ urls: basesOf(urls), token: token === '' ? null : token, retryMs, fetch });
    this.appender = new Appender(this.nodes);
  }

  /**
   * Appends a message; resolves once `w` nodes hold it. Concurrent appends share a request and keep
   * the order of the calls. Repeated with its id until it is answered: it is one entry.
   */
  async append(message: string, options: AppendOptions = {}): Promise<Receipt> {
    const { timeoutMs = 0 } = checked('append', options, APPEND);
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw new TypeError(`timeoutMs must be a number of milliseconds, not ${timeoutMs}`);
    return this.appender.append(message, options.id ?? this.newId(), options);
  }

  /** Appends all messages or none, one behind the other. */
  async appendMany(
    messages: readonly (string | { readonly message: string; readonly id?: string | undefined })[],
    options: BulkOptions = {},
  ): Promise<BulkReceipt> {
    const { w, timeoutMs, expectedSeq, signal } = checked('appendMany', options, BULK);
    if (!Array.isArray(messages)) throw new TypeError('appendMany takes a list of messages; append takes one');
    const lines = messages.map((each) => (typeof each === 'string' ? { message: each } : each));
    const receipt = await this.json<BulkReceipt>({
      method: 'POST',
      path: `/messages${queryOf({ w, timeoutMs, expectedSeq })}`,
      headers: { 'Content-Type': 'application/x-ndjson' },
      body: lines.map((line) => JSON.stringify({ id: this.newId(), ...line })).join('\n'),
      signal,
      isForMaster: true,
      isRepeatable: true,
    });
    return { ...receipt, acks: receipt.acks ?? [] };
  }

  /**
   * Yields the entries that are there, in order. A connection that is lost after the first entry ends
   * it with an error: a later read could show another history. `tail` goes on by itself.
   */
  async *read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    const { signal, ...query } = checked('read', options, READ);
    const response = await this.nodes.request({
      path: `/messages${queryOf(query)}`,
      headers: { Accept: 'application/x-ndjson' },
      signal,
      isForMaster: query.linearizable === true,
    });
    for await (const line of linesOf(response)) yield JSON.parse(line) as Entry;
  }

  /** Yields the entries that are there, then each new one, until the signal aborts. */
  tail(options: TailOptions = {}): AsyncGenerator<TailEvent, void> {
    return tailOf(this.nodes, options);
  }

  /** The entry with this seq; null when the node shows none. */
  async get(seq: number, options: CallOptions = {}): Promise<Entry | null> {
    const { signal } = checked('get', options, CALL);
    return this.orNull({ path: `/messages/${seq}`, signal });
  }

  /** Resolves once `w` nodes hold the entry. Without `timeoutMs` it waits as long as it takes. */
  async waitFor(seq: number, options: WaitOptions = {}): Promise<Replication> {
    const { w = 'majority', timeoutMs, signal } = checked('waitFor', options, WAIT);
    for (;;) {
      try {
        const path = `/messages/${seq}/replication${queryOf({ w, timeoutMs })}`;
        return await this.json({ path, signal, isForMaster: true });
      } catch (error) {
        // The longest wait of a node is over.
        if (!(error instanceof TimeoutError) || error.problem === null || timeoutMs !== undefined) throw error;
      }
    }
  }

  /** What happened to an entry, and when; null when there is no entry or its history is gone. */
  async history(seq: number, options: CallOptions = {}): Promise<History | null> {
    const { signal } = checked('history', options, CALL);
    return this.orNull({ path: `/messages/${seq}/history`, signal, isForMaster: true });
  }

  /** The state of one node: the first that answers. */
  async health(options: CallOptions = {}): Promise<Health> {
    const { signal } = checked('health', options, CALL);
    return this.json({ path: '/health', signal });
  }

  /** The members as the master sees them, which is none of them. */
  async members(options: CallOptions = {}): Promise<readonly Member[]> {
    const { signal } = checked('members', options, CALL);
    return this.json({ path: '/members', signal, isForMaster: true });
  }

  /** Hands the leadership to a node; left out: to the most up-to-date one. */
  async transfer(
    to?: string,
    options: CallOptions = {},
  ): Promise<{ readonly master: string; readonly url: string | null }> {
    checked('transfer', options, CALL);
    return this.call('POST', '/members/transfer', to === undefined ? {} : { to }, options);
  }

  /** Any other request that only the master serves: `call('POST', '/members', { id: 'secondary-3' })`. */
  async call<Answer>(
    method: 'GET' | 'POST' | 'PUT' | 'DELETE',
    path: string,
    body?: unknown,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<Answer> {
    const { signal } = checked('call', options, CALL);
    if (!path.startsWith('/')) throw new TypeError(`a path begins with "/", and "${path}" does not`);
    const content = body === undefined ? {} : { headers: JSON_TYPE, body: JSON.stringify(body) };
    return this.json({ method, path, ...content, signal, isForMaster: true });
  }

  /** Reads that show at least what was appended and read through the session, at any node. */
  session(): Session {
    return new Session(this);
  }

  private newId(): string {
    this.ids += 1;
    return `${this.name}_${this.ids}`;
  }

  private async json<Answer>(ask: Ask): Promise<Answer> {
    const text = await (await this.nodes.request(ask)).text();
    return (text === '' ? null : JSON.parse(text)) as Answer;
  }

  private async orNull<Answer>(ask: Ask): Promise<Answer | null> {
    try {
      return await this.json<Answer>(ask);
    } catch (error) {
      if (error instanceof RefusedError && error.status === 404) return null;
      throw error;
    }
  }
}

type Query = Readonly<Record<string, WriteConcern | boolean | string | undefined>>;

function queryOf(query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  return given.length === 0 ? '' : `?${given.map(([name, value]) => `${name}=${value}`).join('&')}`;
}

/** 24 hex digits. `crypto.randomUUID` is missing on pages without TLS. */
function randomName(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(12));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
