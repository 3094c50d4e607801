/** Nodes with a finite capacity, in simulated time. A node pays for a request even if it is abandoned. */
export const REQUEST_MS = 24;
export const PROBE_MS = 8;
/** From the master's turn to its answer to an append: the sync, and the ack of a secondary. */
const REPLICATION_MS = 5;

export const NODES = ['master', 'secondary-1', 'secondary-2'];

interface Arrival {
  readonly node: string;
  readonly at: number;
  readonly isProbe: boolean;
}

const after = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * The secondaries forward what only the master does, at no cost, and never notice its stall. The address
 * `balancer` leads to the nodes in turn.
 */
export class FiniteNodes {
  readonly arrivals: Arrival[] = [];
  private readonly freeAt = new Map(NODES.map((node) => [node, 0]));
  private turn = 0;
  private seq = 0;

  /** As SIGSTOP, and SIGCONT after `ms`. */
  stall(node: string, ms: number): void {
    this.freeAt.set(node, Math.max(this.freeAt.get(node), performance.now()) + ms);
  }

  readonly fetch = (url, request) =>
    new Promise((resolve, reject) => {
      request.signal.addEventListener('abort', () => reject(new Error('aborted')));
      const { host } = new URL(url);
      const node = host === 'balancer' ? NODES[this.turn++ % NODES.length] : host;
      this.serve(node, new URL(url), request).then(resolve, reject);
    });

  private async serve(node: string, url: URL, request): Promise<Response> {
    const isAppend = request.method === 'POST';
    if (node !== 'master' && (isAppend || url.searchParams.has('linearizable'))) {
      const response = await this.serve('master', url, request);
      response.headers.set('Rlog-Master', 'http://master');
      return response;
    }
    const [at, isProbe] = [performance.now(), url.pathname === '/livez'];
    this.arrivals.push({ node, at, isProbe });
    const endsAt = Math.max(this.freeAt.get(node), at) + (isProbe ? PROBE_MS : REQUEST_MS);
    this.freeAt.set(node, endsAt);
    await after(endsAt - at + (isAppend ? REPLICATION_MS : 0));
    const headers = { 'Rlog-Role': node === 'master' ? node : 'secondary', 'Rlog-Epoch': '1' };
    if (isProbe) return new Response(null, { headers });
    const positions = { 'Rlog-First': '1', 'Rlog-Head': `${this.seq}`, 'Rlog-Commit': `${this.seq}` };
    const body = isAppend ? this.receiptsFor(url, request.body) : emptyStreams(url);
    return new Response(body, {
      status: isAppend ? 201 : 200,
      headers: { ...headers, ...positions, 'Rlog-Count': '0' },
    });
  }

  private receiptsFor(url: URL, body: string): string {
    const receipts = body.split('\n').map(() => ({ seq: ++this.seq, status: 201 }));
    if (url.searchParams.has('atomic')) return receipts.map((each) => JSON.stringify(each)).join('\n');
    return JSON.stringify({ first: receipts[0].seq, last: this.seq, count: receipts.length });
  }
}

function emptyStreams({ pathname, searchParams }: URL): string {
  const pages = searchParams.getAll('stream').map((stream) => ({ stream, version: 0, token: null, entries: [] }));
  return pathname === '/stream-pages' ? JSON.stringify(pages) : '';
}
