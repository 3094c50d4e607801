/** Concurrent linearizable reads share a request, and none is answered by a request that left before it began. */
import { RlogClient } from '#client/client';
import { getRlogEventStore } from '#emmett/event-store';

/** A master that fixes each answer when the request arrives, and sends it when the test says so. */
class Master {
  version = 1;
  /** The most entries of a shared page. */
  pageMax = Number.POSITIVE_INFINITY;
  readonly requests: { readonly url: URL; readonly answer: (response?: Response) => void }[] = [];
  private onRequest = () => undefined;

  readonly fetch = (input) =>
    new Promise<Response>((resolve) => {
      const url = new URL(input);
      const fixed = this.answerTo(url);
      if (url.pathname === '/livez') return resolve(fixed);
      this.requests.push({ url, answer: (response = fixed) => resolve(response) });
      this.onRequest();
    });

  get asked(): string[] {
    return this.requests.map(({ url: { pathname, searchParams } }) =>
      [pathname, ...searchParams.getAll('stream'), searchParams.has('linearizable') ? 'linearizable' : 'plain'].join(
        ' ',
      ),
    );
  }

  async until(count: number): Promise<void> {
    while (this.requests.length < count) await new Promise((resolve) => (this.onRequest = resolve));
  }

  async answerAll(count: number): Promise<void> {
    await this.until(count);
    for (const { answer } of this.requests) answer();
  }

  private answerTo({ pathname, searchParams }: URL): Response {
    const { version } = this;
    const [from, to] = [Number(searchParams.get('from') ?? 1), pathname === '/stream-pages' ? this.pageMax : version];
    const entriesOf = (stream) =>
      Array.from({ length: version }, (_, at) => ({
        seq: at + 1,
        epoch: 1,
        id: 'i',
        stream,
        version: at + 1,
        message: '{}',
      }));
    const pages = searchParams
      .getAll('stream')
      .map((stream) => ({ stream, version, token: `${version}-t`, entries: entriesOf(stream).slice(from - 1, to) }));
    const lines = pages.flatMap(({ entries }) => entries.map((entry) => `${JSON.stringify(entry)}\n`));
    const positions = ['Head', 'Commit', 'Count'].map((name) => [`Rlog-${name}`, `${version}`]);
    const headers = { 'Rlog-Role': 'master', 'Rlog-Epoch': '1', 'Rlog-First': '1', ...Object.fromEntries(positions) };
    return new Response(pathname === '/stream-pages' ? JSON.stringify(pages) : lines.join(''), { headers });
  }
}

let master: Master;
let log: RlogClient;

beforeEach(() => {
  master = new Master();
  log = new RlogClient({ urls: ['http://master'], fetch: master.fetch });
});

async function versionOf(stream: string, linearizable = true): Promise<number> {
  let last = 0;
  for await (const { version } of log.read({ stream, linearizable })) last = version;
  return last;
}

test('linearizable reads share one request, and plain ones another', async () => {
  const reads = Promise.all([versionOf('a'), versionOf('b', false), versionOf('c'), versionOf('d', false)]);
  await master.answerAll(2);
  expect(await reads).toEqual([1, 1, 1, 1]);
  expect(master.asked.sort()).toEqual(['/stream-pages a c linearizable', '/stream-pages b d plain']);
});

test('a lone linearizable read keeps its ordinary request', async () => {
  const read = versionOf('a');
  await master.answerAll(1);
  expect([await read, master.asked]).toEqual([1, ['/messages a linearizable']]);
});

test('a read does not join a request that has left, even for the same stream', async () => {
  const early = Promise.all([versionOf('a'), versionOf('b')]);
  await master.until(1);
  master.version = 2;
  const late = Promise.all([versionOf('a'), versionOf('b')]);
  await master.answerAll(2);
  expect([await early, await late]).toEqual([
    [1, 1],
    [2, 2],
  ]);
});

test('after a failed shared request, each read is repeated linearizably', async () => {
  const reads = Promise.all([versionOf('a'), versionOf('b')]);
  await master.until(1);
  master.version = 2;
  master.requests[0].answer(new Response('no majority', { status: 503 }));
  await master.answerAll(3);
  expect(await reads).toEqual([2, 2]);
  expect(master.asked.slice(1)).toEqual(['/messages a linearizable', '/messages b linearizable']);
});

test('the rest of a long stream is read from the master, because a secondary may lag', async () => {
  Object.assign(master, { version: 3, pageMax: 2 });
  const reads = Promise.all([versionOf('a'), versionOf('b')]);
  await master.answerAll(1);
  await master.answerAll(3);
  expect(await reads).toEqual([3, 3]);
  expect(master.asked.slice(1)).toEqual(['/messages a linearizable', '/messages b linearizable']);
  expect(master.requests.slice(1).map(({ url }) => url.searchParams.get('from'))).toEqual(['3', '3']);
});

test("Emmett's reads share a request", async () => {
  const store = getRlogEventStore(log);
  const reads = Promise.all([store.readStream('a'), store.readStream('b')]);
  await master.answerAll(1);
  expect((await reads).map(({ currentStreamVersion }) => currentStreamVersion)).toEqual([1n, 1n]);
  expect(master.asked).toEqual(['/stream-pages a b linearizable']);
});
