/**
 * Reads all entries that match a filter, or fails. `RangeRead` (read.ts) delegates filtered reads to this
 * file.
 *
 * The seqs of the matches have gaps, so a lost line can be detected only by counting a response's entries.
 * The read therefore asks for bounded pages (`partial=true`), and yields only complete ones. The first page
 * fixes the end of the read. Each later page may come from any node whose log holds what was scanned before.
 *
 * The headers of a page say where the next one begins. After a large page, the next one is requested at once,
 * so that the node searches while the client parses.
 */
import type { Entry } from '../answers';
import { AbortedError, cutOffError, RlogError, TimeoutError, UnreachableError } from '../errors';
import type { ReadGuards } from '../transport/call';
import type { Exchange, Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import { Iteration } from './abandon';
import { type Filter, filterQuery, ignoredError } from './filter';

/** The parts of `RangeRead` that a filtered read uses. */
export interface PageSource {
  readonly nodes: Nodes;
  /** The request for the first page, without the filter. */
  readonly firstSpec: RequestSpec;
  readonly firstExchange: Exchange;
  /** Records the headers of the first page, and returns the last seq that the read covers. */
  begin(reply: Reply): number;
  /**
   * Returns the request for the entries from seq `from` on. The node waits until it has the seq `highest`.
   */
  specFrom(from: number, highest: number): RequestSpec;
  /** Returns an exchange that only a node whose log holds the resume token can serve. */
  exchangeHolding(token: string | null): Exchange;
}

interface Options extends Filter, ReadGuards {
  readonly stream?: string | undefined;
  readonly order?: 'asc' | 'desc' | undefined;
  readonly limit?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The log's first seq and the last seq that the read covers, as of the first page. */
interface Window {
  readonly first: number;
  readonly end: number;
}

/** The rest of the read, as the headers of a page describe it. */
interface Rest {
  readonly window: Window;
  /** The seq at which the read continues; 0 when it is complete. */
  readonly next: number;
  /** The resume token of the highest seq that was scanned so far. */
  readonly token: string | null;
  /** The number of entries that the caller still wants. */
  readonly left: number;
}

interface Page {
  readonly entries: readonly Entry[];
  readonly rest: Rest;
}

/** The request for one page, with its retries. */
interface PageRequest {
  readonly page: Promise<Page>;
  /** Resolves when the first large answer begins. A retry may still replace that answer. */
  readonly begun: Promise<Rest>;
  readonly iteration: Iteration;
  hasFailed: boolean;
}

/** Parsing this many entries takes longer than a request. */
const LARGE_PAGE_ENTRIES = 500;

export class FilteredRead {
  /**
   * The maximum number of entries in the next page. It shrinks after an incomplete page, so that the read
   * advances even if every connection breaks early. It doubles after each complete page.
   */
  private pageLimit = Number.POSITIVE_INFINITY;

  constructor(
    private readonly source: PageSource,
    private readonly options: Options,
  ) {}

  /** @throws RlogError */
  async *batches(iteration?: Iteration): AsyncGenerator<readonly Entry[], void> {
    let rest: Rest | null = null;
    let ahead: PageRequest | null = null;
    try {
      do {
        // A request that has failed while the caller was busy is made again, because its outage may be over.
        const current: PageRequest = ahead === null || ahead.hasFailed ? this.request(rest) : ahead;
        iteration?.watch(() => current.iteration.abandon());
        const begun = await Promise.race([current.page.then(() => null), current.begun]);
        ahead = begun !== null && hasMore(begun) ? this.request(begun) : null;
        const page: Page = await current.page;
        if (page.rest !== begun) {
          ahead?.iteration.abandon();
          ahead = null;
        }
        ({ rest } = page);
        this.pageLimit *= 2;
        if (page.entries.length > 0) yield page.entries;
      } while (hasMore(rest));
    } finally {
      ahead?.iteration.abandon();
    }
  }

  /** @param rest is null for the first page */
  private request(rest: Rest | null): PageRequest {
    const { source } = this;
    const { signal, timeoutMs, confirmMs, explain } = this.options;
    const call =
      rest === null
        ? { timeoutMs, confirmMs, explain, exchange: source.firstExchange }
        : { exchange: this.resuming(rest) };
    const iteration = new Iteration();
    let onLarge: (rest: Rest) => void;
    const begun = new Promise<Rest>((resolve) => {
      onLarge = resolve;
    });
    const read = (reply: Reply): AsyncIterable<Page> => this.pageOf(reply, rest, onLarge);
    const page = onlyOne(
      source.nodes.stream(() => this.spec(rest), read, { ...call, signal, iteration, wait: 'bounded' }),
    );
    const request = { page, begun, iteration, hasFailed: false };
    page.catch(() => {
      request.hasFailed = true;
    });
    return request;
  }

  private spec(rest: Rest | null): RequestSpec {
    const { source } = this;
    const spec = rest === null ? source.firstSpec : source.specFrom(rest.next, rest.window.end);
    const limit = Math.min(this.leftAfter(rest), this.pageLimit);
    const paging = { limit: limit === Number.POSITIVE_INFINITY ? undefined : limit, partial: true };
    return { ...spec, query: { ...spec.query, ...filterQuery(this.options), ...paging } };
  }

  private leftAfter(rest: Rest | null): number {
    return rest?.left ?? this.options.limit ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the exchange for the page after this one, which only a node that holds this page's token can
   * serve.
   */
  private resuming({ token, next }: Rest): Exchange {
    const exchange = this.source.exchangeHolding(token);
    return (spec, attempt) =>
      exchange(spec, attempt).catch((error: unknown) => {
        // A timeout means that the node has not caught up in time. It becomes an `UnreachableError`, so that
        // the page is retried.
        if (!(error instanceof TimeoutError)) throw error;
        const message = `the read cannot resume at entry ${next}: ${error.message}`;
        throw new UnreachableError(message, false, { cause: error });
      });
  }

  private async *pageOf(reply: Reply, before: Rest | null, onLarge: (rest: Rest) => void): AsyncGenerator<Page, void> {
    const { headers } = reply;
    if (!['Rlog-Next', 'Rlog-Count', 'Rlog-First'].every((name) => headers.has(name)))
      throw ignoredError(reply.baseUrl, Object.keys(filterQuery(this.options)));
    const count = Number(headers.get('Rlog-Count'));
    const rest = this.restOf(reply, before, this.leftAfter(before) - count);
    if (count >= LARGE_PAGE_ENTRIES) onLarge(rest);
    const entries = await this.entriesOf(reply, count);
    const isAscending = this.options.order !== 'desc';
    yield { entries: isAscending ? entries.filter(({ seq }) => seq <= rest.window.end) : entries, rest };
  }

  private restOf(reply: Reply, before: Rest | null, left: number): Rest {
    const { headers } = reply;
    const first = Number(headers.get('Rlog-First'));
    const window = before?.window ?? { first, end: this.source.begin(reply) };
    const next = Number(headers.get('Rlog-Next'));
    const token = headers.get('Rlog-Position');
    if (this.options.order !== 'desc') return { window, next: next > window.end ? 0 : next, token, left };
    // If a trim has moved the log's start since the first page, a descending scan ends too early without an
    // error. So the read asks once more, for the original first seq. The node then refuses with `trimmed`,
    // unless the trim has removed only positions and fences that the filter omits anyway.
    //
    // A read of one stream needs no such request. The node knows whether that stream has lost entries, and
    // refuses by itself when the scan reaches them.
    const isTrimmed = first > window.first && this.options.stream === undefined;
    const hasEndedEarly = isTrimmed && next === 0 && before?.next !== window.first;
    // A descending read scans its highest seq first, so it keeps the token of its first page.
    return { window, next: hasEndedEarly ? window.first : next, token: before?.token ?? token, left };
  }

  /**
   * Reads the entries of a page.
   * @throws UnreachableError unless the body has `count` entries in order
   */
  private async entriesOf(reply: Reply, count: number): Promise<readonly Entry[]> {
    const entries: Entry[] = [];
    try {
      for await (const lines of reply.lines()) for (const line of lines) entries.push(reply.parse<Entry>(line));
      const step = this.options.order === 'desc' ? -1 : 1;
      const isInOrder = entries.every(({ seq }, at) => at === 0 || (seq - (entries[at - 1] as Entry).seq) * step > 0);
      if (entries.length === count && isInOrder) return entries;
      throw cutOffError(reply.baseUrl, new Error(`the answer does not have its ${count} entries in order`));
    } catch (error) {
      if (error instanceof RlogError && !(error instanceof AbortedError))
        this.pageLimit = Math.max(1, Math.min(entries.length, Math.floor(count / 2)));
      throw error;
    }
  }
}

function hasMore({ next, left }: Rest): boolean {
  return left > 0 && next > 0;
}

async function onlyOne(pages: AsyncIterable<Page>): Promise<Page> {
  for await (const page of pages) return page;
  throw new Error('an answer has one page');
}
