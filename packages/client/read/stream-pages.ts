/**
 * Builds one `GET /stream-pages` request, and validates its response. The route returns a page of entries for
 * each of several streams, all at one commit. gathered-reads.ts decides which reads share a request.
 */
import type { Entry } from '../answers';
import { type RequestSpec, withTimeout } from '../transport/request-spec';

/** A node accepts this many streams in a request, and as many resume tokens. */
const NAMES_MAX = 32;
/** The limit on the length of a query, in characters. Some proxies refuse more than 2,048. */
const QUERY_LENGTH_MAX = 1_900;
/** Names are checked here, because one invalid name would fail the request for all its callers. */
const STREAM_NAME = /^[A-Za-z0-9][\w.:@-]{0,127}$/;

export interface StreamStart {
  readonly stream: string;
  readonly fromVersion: number;
  /** Resume tokens that the node must hold. */
  readonly holds?: readonly string[];
}

/** Reads with equal parameters can share a request. */
export interface PageParams {
  /**
   * The node that must answer. `master` is the node that the client believes to be the master. Unlike with
   * `linearizable`, that node does not confirm with a majority that it still leads.
   */
  readonly source: 'any' | 'master' | 'linearizable';
  /**
   * The commit at which to read, taken from an earlier response. The default is the node's current commit.
   */
  readonly at?: number | undefined;
  /**
   * The timeout of the reads. It bounds their search for a current node, or the master's wait for the commit
   * if they are linearizable.
   */
  readonly timeoutMs?: number | undefined;
  /** The bearer token, if the client's `token` option is a function. */
  readonly token?: string | undefined;
}

export interface StreamPage {
  /** The stream's version at the commit. The page is complete if its entries reach this version. */
  readonly version: number;
  /** The resume token of the stream's last entry at the commit. */
  readonly token: string | null;
  readonly entries: readonly Entry[];
}

export class PagesRequest {
  readonly starts: StreamStart[] = [];
  private readonly holds: string[] = [];
  private length = 0;

  constructor(readonly params: PageParams) {}

  /** Returns how many of `starts`, counted from the first, are valid and fit into this request. */
  roomFor(starts: readonly StreamStart[]): number {
    let length = this.length;
    let holds = this.holds.length;
    const end = starts.findIndex((start, at) => {
      if (typeof start.stream !== 'string' || !STREAM_NAME.test(start.stream)) return true;
      length += lengthOf(start);
      holds += start.holds?.length ?? 0;
      return this.starts.length + at === NAMES_MAX || holds > NAMES_MAX || length > QUERY_LENGTH_MAX;
    });
    return end < 0 ? starts.length : end;
  }

  add(start: StreamStart): void {
    this.starts.push(start);
    this.holds.push(...(start.holds ?? []));
    this.length += lengthOf(start);
  }

  get spec(): RequestSpec {
    const { source, at, token } = this.params;
    const linearizable = source === 'linearizable' || undefined;
    // With the source `master`, the node may have been deposed. If it lacks a resume token or the commit
    // `at`, it must fail at once instead of waiting. The caller then reads linearizably.
    const timeoutMs = source === 'master' ? 0 : undefined;
    const query = { stream: this.starts.map(textOf), committed: true, linearizable, at, holds: this.holds, timeoutMs };
    const spec = {
      path: '/stream-pages',
      query,
      ...(token !== undefined && { headers: { Authorization: `Bearer ${token}` } }),
      isForMaster: source !== 'any',
    };
    return linearizable ? withTimeout(spec, this.params.timeoutMs ?? Number.POSITIVE_INFINITY) : spec;
  }

  /** Returns a page for each start. A page is null if the body lacks it, or its versions have a gap. */
  pagesIn(body: unknown): readonly (StreamPage | null)[] {
    return this.starts.map(({ stream, fromVersion }, at) => {
      const page = (Array.isArray(body) ? body[at] : null) as (StreamPage & { readonly stream: unknown }) | null;
      if (page?.stream !== stream || typeof page.version !== 'number' || !Array.isArray(page.entries)) return null;
      return page.entries.every((entry: Entry | null, nth) => entry?.version === fromVersion + nth) ? page : null;
    });
  }
}

function textOf({ stream, fromVersion }: StreamStart): string {
  return fromVersion === 1 ? stream : `${stream},${fromVersion}`;
}

/** Returns an upper bound for the number of characters that a start adds to the query. */
function lengthOf(start: StreamStart): number {
  const values = [textOf(start), ...(start.holds ?? [])];
  // Escaping turns a special character into three characters, such as `:` into `%3A`.
  return values.reduce((sum, value) => sum + '&stream='.length + value.replace(/[^\w.-]/g, '%00').length, 0);
}
