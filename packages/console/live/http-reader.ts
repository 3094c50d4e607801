/**
 * Implements `LogReader` over a node's HTTP API. Entries are streamed as NDJSON, so that the page never
 * buffers a whole response of them.
 */
import { nodeLabel } from '#protocol/node-label';
import { matchesByReading } from '../model/local-filter';
import {
  type ConsumerInfo,
  type ConsumerList,
  type Entry,
  type EntryFilter,
  type LogReader,
  type ReadQuery,
  readOne,
  type ScanEnd,
  type StreamInfo,
  type StreamsPage,
  type StreamsQuery,
} from '../model/log-reader';
import { Refusal } from '../model/source';
import { answerOf, detailOf, type NodeRequests } from './node-requests';

/** Each request needs a timeout, because a frozen node keeps its connections open. */
const TIMEOUT_MS = 30_000;

export class HttpReader implements LogReader {
  constructor(
    private readonly requests: NodeRequests,
    private readonly node: string,
    private readonly signal: AbortSignal,
  ) {}

  async *read(query: ReadQuery): AsyncIterable<Entry> {
    try {
      const response = await this.send(query);
      yield* response.ok ? entriesOf(response) : this.retainedPart(query, response);
    } catch (error) {
      throw this.refusalOf(error);
    }
  }

  /**
   * Yields the entries that match the filter, and then a `ScanEnd` that says where to continue. With
   * `partial`, the node answers after a bounded scan, even if it has found fewer than `limit` entries.
   */
  async *matches(query: ReadQuery, filter: EntryFilter): AsyncIterable<Entry | ScanEnd> {
    try {
      const response = await this.send({ ...query, ...filter, partial: true });
      const next = response.headers.get('Rlog-Next');
      if (!response.ok || next === null) return yield* this.filterInPage(query, filter, response);
      yield* entriesOf(response);
      // `Rlog-First` is the first retained seq. A descending scan of the whole log stops there without an
      // error, whereas a read that reaches a stream's trimmed entries gets 410.
      const isTrimmed = query.stream === undefined && Number(response.headers.get('Rlog-First')) > 1;
      const endReason = isTrimmed ? 'trimmed' : 'none';
      // `Rlog-Next` is 0 if the scan has no next page.
      yield { next: Number(next) || endReason };
    } catch (error) {
      throw this.refusalOf(error);
    }
  }

  async stream(name: string): Promise<StreamInfo> {
    // A URL's path cannot hold these names, and the request would reach another route.
    if (/^\.\.?$/.test(name)) throw new Refusal(`"${name}" is not a stream: a name begins with a letter or digit.`);
    const path = `/streams/${encodeURIComponent(name)}?committed=true`;
    try {
      return (await this.requests.askOrThrow({ node: this.node, path, signal: this.deadline() })) as StreamInfo;
    } catch (error) {
      throw this.refusalOf(error);
    }
  }

  async streams(query: StreamsQuery): Promise<StreamsPage> {
    const { items, headers } = await this.list<StreamsPage['streams'][number]>('streams', query);
    const from = Number(headers.get('Rlog-Next'));
    // All pages of a listing describe the same commit: `at` is its seq, and `holds` is its resume token.
    const cursor = { at: Number(headers.get('Rlog-Commit')), holds: headers.get('Rlog-Position') ?? '', from };
    return { streams: items, next: from === 0 ? null : cursor };
  }

  async consumers(): Promise<ConsumerList> {
    const { items, headers } = await this.list<ConsumerInfo>('consumers', {});
    return { consumers: items, incomplete: headers.get('Rlog-Incomplete') };
  }

  private async list<Item>(what: string, query: object): Promise<{ items: Item[]; headers: Headers }> {
    try {
      const request = {
        node: this.node,
        path: `/${what}?${searchOf({ committed: true, ...query })}`,
        signal: this.deadline(),
      };
      const response = await this.requests.send(request, 'application/json');
      if (response.ok) return { items: (await response.json()) as Item[], headers: response.headers };
      const answer = answerOf(response, await response.text());
      if (answer.status === 410) throw Refusal.trimmed((answer.body as { readonly first: number }).first);
      throw new Refusal(`Cannot list the ${what} of ${nodeLabel(this.node)}: ${detailOf(answer)}`);
    } catch (error) {
      throw this.refusalOf(error);
    }
  }

  private send(query: ReadQuery & { readonly partial?: true }): Promise<Response> {
    // The console shows what each node holds, which a query without `committed` would not.
    const path = `/messages?${searchOf({ committed: false, ...query })}`;
    return this.requests.send({ node: this.node, path, signal: this.deadline() }, 'application/x-ndjson');
  }

  /**
   * Handles a filtered read that the node has not served, by filtering in the browser instead. That is needed
   * if the read reaches the trimmed part of a stream (410), or if a proxy has dropped `Rlog-Next`. Any other
   * error response is thrown as a `Refusal`.
   */
  private async *filterInPage(
    query: ReadQuery,
    filter: EntryFilter,
    response: Response,
  ): AsyncIterable<Entry | ScanEnd> {
    if (!response.ok && response.status !== 410) {
      const answer = answerOf(response, await response.text());
      throw new Refusal(`Cannot read from ${nodeLabel(this.node)}: ${detailOf(answer)}`);
    }
    await response.body?.cancel();
    yield* matchesByReading(this, query, filter);
  }

  /**
   * Handles a refused read. A node answers 410 if a page would reach a stream's trimmed versions. A
   * descending read of several entries is then repeated with a smaller limit, so that it ends at the first
   * retained version. Any other refusal is thrown.
   */
  private async *retainedPart(query: ReadQuery, refused: Response): AsyncIterable<Entry> {
    const answer = answerOf(refused, await refused.text());
    if (answer.status !== 410) throw new Refusal(`Cannot read from ${nodeLabel(this.node)}: ${detailOf(answer)}`);
    const { first, firstVersion, lastInput } = answer.body as {
      readonly first: number;
      readonly firstVersion?: number;
      readonly lastInput?: number;
    };
    const canShorten = firstVersion !== undefined && query.order === 'desc' && query.limit !== 1;
    if (!canShorten) throw Refusal.trimmed(first, lastInput);
    const newest = await readOne(this, query);
    if (newest?.version === undefined) return;
    const retainedCount = newest.version - firstVersion + 1;
    yield* this.read({ ...query, from: newest.seq, limit: Math.min(query.limit, retainedCount) });
  }

  private deadline(): AbortSignal {
    return AbortSignal.any([this.signal, AbortSignal.timeout(TIMEOUT_MS)]);
  }

  private refusalOf(error: unknown): Refusal {
    if (error instanceof Refusal) return error;
    const cause = error instanceof Error ? error.message : String(error);
    return new Refusal(`Cannot read from ${nodeLabel(this.node)}: ${cause}`, 'unreachable');
  }
}

function searchOf(query: object): URLSearchParams {
  return new URLSearchParams(
    Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, `${value}`]])),
  );
}

/** Yields the entries of an NDJSON response as they arrive. Throws if the body was cut short. */
async function* entriesOf({ body, headers }: Response): AsyncIterable<Entry> {
  if (body === null) throw new Error('the response has no body');
  const chunks = body.pipeThrough(new TextDecoderStream()).getReader();
  let missing = Number(headers.get('Rlog-Count'));
  let rest = '';
  try {
    for (let chunk = await chunks.read(); !chunk.done; chunk = await chunks.read()) {
      const lines = chunk.value.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? '';
      missing -= lines.length;
      for (const line of lines) {
        const entry = JSON.parse(line) as Omit<Entry, 'ts'> & { readonly ts: string };
        yield { ...entry, ts: Date.parse(entry.ts) };
      }
    }
  } finally {
    await chunks.cancel();
  }
  if (rest !== '' || missing > 0) throw new Error('the response is incomplete');
}
