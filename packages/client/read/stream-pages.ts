/** Forms one request to `GET /stream-pages`, and checks its answer. */
import type { Entry } from '../answers';
import type { RequestSpec } from '../transport/request-spec';

/** Of the streams, and of the tokens, in a request: the limits of a node. */
const NAMES_MAX = 32;
/** Characters of a query. Some proxies refuse more than 2,048. */
const QUERY_LENGTH_MAX = 1_900;
/** One invalid name would fail the request for all. */
const STREAM_NAME = /^[A-Za-z0-9][\w.:@-]{0,127}$/;

export interface StreamStart {
  readonly stream: string;
  readonly fromVersion: number;
  /** Resume tokens that the node must hold. */
  readonly holds?: readonly string[];
}

/** Reads with equal parameters can share a request. */
export interface PageParams {
  /** `master`: the node that is believed to be the master, without its confirmation. */
  readonly source: 'any' | 'master' | 'linearizable';
  /** The commit of an earlier answer. Left out: the node's. */
  readonly at?: number | undefined;
  /** Of the reads. It bounds their wait for the client's own write, and their search for a current node. */
  readonly timeoutMs?: number | undefined;
  /** The bearer token, if a function gives it. */
  readonly token?: string | undefined;
}

export interface StreamPage {
  /** At the commit. The page is complete if its entries reach this version. */
  readonly version: number;
  /** Of the stream's last entry at the commit. */
  readonly token: string | null;
  readonly entries: readonly Entry[];
}

export class PagesRequest {
  readonly starts: StreamStart[] = [];
  private readonly holds: string[] = [];
  private length = 0;

  constructor(readonly params: PageParams) {}

  /** The number of the first `starts` that are valid and fit in. */
  roomFor(starts: readonly StreamStart[]): number {
    let [length, holds] = [this.length, this.holds.length];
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
    // A node that lacks a token or the commit is not waited for: the confirmed master decides.
    const timeoutMs = source === 'master' ? 0 : undefined;
    const query = { stream: this.starts.map(textOf), committed: true, linearizable, at, holds: this.holds, timeoutMs };
    return {
      path: '/stream-pages',
      query,
      ...(token !== undefined && { headers: { Authorization: `Bearer ${token}` } }),
      isForMaster: source !== 'any',
    };
  }

  /** A page for each start; null where the body has none, or one with a gap. */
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

function lengthOf(start: StreamStart): number {
  const values = [textOf(start), ...(start.holds ?? [])];
  // Other characters are escaped, as %3A.
  return values.reduce((sum, value) => sum + '&stream='.length + value.replace(/[^\w.-]/g, '%00').length, 0);
}
