/**
 * Reads all entries that match a filter, or fails. `RangeRead` (read.ts) delegates filtered reads to this
 * file.
 *
 * The seqs of the matches have gaps, so a lost line can be detected only by counting a response's entries.
 * The read therefore asks for bounded pages (`partial=true`), and yields only complete ones. The first page
 * fixes the end of the read. Each later page may come from any node whose log holds what was scanned before.
 */
import type { Entry } from '../answers';
import { cutOffError, RlogError, TimeoutError, UnreachableError } from '../errors';
import type { ReadGuards } from '../transport/call';
import type { Exchange, Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import type { RequestSpec } from '../transport/request-spec';
import type { Iteration } from './abandon';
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

interface Page {
  readonly entries: readonly Entry[];
  readonly window: Window;
  /** The seq at which the read continues; 0 when it is complete. */
  readonly next: number;
  /** The resume token of the highest seq that was scanned so far. */
  readonly token: string | null;
}

export class FilteredRead {
  /** The last complete page, or null before the first. */
  private page: Page | null = null;
  /** The number of entries that the caller still wants. */
  private left: number;
  /**
   * The maximum number of entries in the next page. It shrinks after an incomplete page, so that the read
   * advances even if every connection breaks early. It doubles after each complete page.
   */
  private pageLimit = Number.POSITIVE_INFINITY;

  constructor(
    private readonly source: PageSource,
    private readonly options: Options,
  ) {
    this.left = options.limit ?? Number.POSITIVE_INFINITY;
  }

  /** @throws RlogError */
  async *batches(iteration?: Iteration): AsyncGenerator<readonly Entry[], void> {
    do {
      const page = await this.nextPage(iteration);
      this.page = page;
      this.left -= page.entries.length;
      this.pageLimit *= 2;
      if (page.entries.length > 0) yield page.entries;
    } while (this.left > 0 && this.page.next > 0);
  }

  private async nextPage(iteration: Iteration | undefined): Promise<Page> {
    const { page, source } = this;
    const { signal, timeoutMs, confirmMs, explain } = this.options;
    const call =
      page === null
        ? { timeoutMs, confirmMs, explain, exchange: source.firstExchange }
        : { exchange: this.resuming(page) };
    const read = (reply: Reply): AsyncIterable<Page> => this.pageOf(reply);
    const pages = source.nodes.stream(() => this.spec(), read, { ...call, signal, iteration, wait: 'bounded' });
    for await (const next of pages) return next;
    throw new Error('an answer has one page');
  }

  private spec(): RequestSpec {
    const { page, source } = this;
    const spec = page === null ? source.firstSpec : source.specFrom(page.next, page.window.end);
    const limit = Math.min(this.left, this.pageLimit);
    const paging = { limit: limit === Number.POSITIVE_INFINITY ? undefined : limit, partial: true };
    return { ...spec, query: { ...spec.query, ...filterQuery(this.options), ...paging } };
  }

  /**
   * Returns the exchange for the page after this one, which only a node that holds this page's token can
   * serve.
   */
  private resuming({ token, next }: Page): Exchange {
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

  private async *pageOf(reply: Reply): AsyncGenerator<Page, void> {
    const { headers } = reply;
    if (!['Rlog-Next', 'Rlog-Count', 'Rlog-First'].every((name) => headers.has(name)))
      throw ignoredError(reply.baseUrl, Object.keys(filterQuery(this.options)));
    const first = Number(headers.get('Rlog-First'));
    const window = this.page?.window ?? { first, end: this.source.begin(reply) };
    const entries = await this.entriesOf(reply, Number(headers.get('Rlog-Count')));
    const next = Number(headers.get('Rlog-Next'));
    const token = headers.get('Rlog-Position');
    if (this.options.order !== 'desc') {
      const within = entries.filter(({ seq }) => seq <= window.end);
      yield { entries: within, window, next: next > window.end ? 0 : next, token };
      return;
    }
    // If a trim has moved the log's start since the first page, a descending scan ends too early without an
    // error. So the read asks once more, for the original first seq. The node then refuses with `trimmed`,
    // unless the trim has removed only positions and fences that the filter omits anyway.
    //
    // A read of one stream needs no such request. The node knows whether that stream has lost entries, and
    // refuses by itself when the scan reaches them.
    const isTrimmed = first > window.first && this.options.stream === undefined;
    const hasEndedEarly = isTrimmed && next === 0 && this.page?.next !== window.first;
    // A descending read scans its highest seq first, so it keeps the token of its first page.
    yield { entries, window, next: hasEndedEarly ? window.first : next, token: this.page?.token ?? token };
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
      if (error instanceof RlogError) this.pageLimit = Math.max(1, Math.min(entries.length, Math.floor(count / 2)));
      throw error;
    }
  }
}
