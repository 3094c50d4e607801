/** A writer's `appendEach` against a whole master that takes bodies of 64 KiB. */
import { RlogClient } from '#client/client';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let master: Awaited<ReturnType<typeof startLoneMaster>>;
beforeEach(async () => {
  master = await startLoneMaster();
});
afterEach(() => master.stop());

const entriesOf = (count: number, bytes = 1) =>
  Array.from({ length: count }, (_, at) => ({ id: `id-${at}`, message: `${at}\n"status":201}`.padEnd(bytes) }));

/** `change` may replace the text of each answer to an append. */
function connect(change = (text: string, _number: number) => text, retryMs = undefined) {
  const requests = [];
  const link = async (url, init) => {
    const answer = await fetch(url, init);
    if (init.method !== 'POST') return answer;
    requests.push({ lines: init.body.split('\n').length, order: init.headers['Rlog-Order'] });
    const headers = { 'Content-Type': answer.headers.get('Content-Type') };
    return new Response(change(await answer.text(), requests.length), { status: answer.status, headers });
  };
  const log = new RlogClient({ urls: [master.url], fetch: link, retryMs });
  const stored = async () => {
    const entries = [];
    for await (const { id, message, part } of log.read()) entries.push({ id, message, part });
    return entries;
  };
  return { log, writer: log.writer(), requests, stored };
}

test('entries are stored separately and in call order, in one request with other calls', async () => {
  const { log, writer, requests, stored } = connect();
  const entries = entriesOf(8);
  const [, each, , again] = await Promise.all([
    writer.append(entries[0].message, { id: 'id-0' }),
    writer.appendEach(entries.slice(1, 5)),
    writer.append(entries[5].message, { id: 'id-5' }),
    writer.appendEach([...entries.slice(6), entries[2]]),
  ]);
  expect([each, again]).toEqual([
    { count: 4, repeated: 0, last: 5 },
    { count: 3, repeated: 1, last: 8 },
  ]);
  expect(requests).toMatchObject([{ lines: 9 }]);
  expect(await stored()).toEqual(entries);
  await expect(log.writer().appendEach([])).rejects.toThrow(TypeError);
});

test('a call that exceeds a request is sent in parts', async () => {
  const { writer, stored } = connect();
  const entries = entriesOf(1_300, 200);
  const [each] = await Promise.all([writer.appendEach(entries), writer.append('after', { id: 'after' })]);
  expect(each).toEqual({ count: 1_300, repeated: 0, last: 1_300 });
  expect(await stored()).toEqual([...entries, { id: 'after', message: 'after' }]);
});

test('a refused entry stops the writer, and the error names the entries without a receipt', async () => {
  const { writer, stored } = connect();
  const entries = entriesOf(5).with(3, { id: 'id-3', message: 'x'.repeat(3_000) });
  const [each, later] = await Promise.allSettled([writer.appendEach(entries), writer.appendEach(['later'])]);
  expect(each.reason).toMatchObject({ kind: 'too-large', stored: false, ids: ['id-3', 'id-4'] });
  expect(later.reason).toMatchObject({ name: 'AbortedError', stored: false });
  expect(await stored()).toEqual(entries.slice(0, 3));
});

test('after a cut answer only the rest is sent again, to a log that holds the last receipt', async () => {
  const cut = (text: string, number: number) => (number === 1 ? text.slice(0, text.indexOf('"seq":4') + 9) : text);
  const { writer, requests, stored } = connect(cut);
  const entries = entriesOf(6);
  expect(await writer.appendEach(entries)).toEqual({ count: 6, repeated: 3, last: 6 });
  expect(requests[1]).toEqual({ lines: 3, order: expect.stringContaining('seq=3, epoch=1') });
  expect(await stored()).toEqual(entries);
});

test('a refusal is not reported as "nothing stored" if the master has continued after it', async () => {
  const refusal = JSON.stringify({ type: '/problems/id-conflict', status: 409, stored: false });
  const { writer } = connect((text) => text.split('\n').with(1, refusal).join('\n'));
  await expect(writer.appendEach(entriesOf(3))).rejects.toMatchObject({ stored: 'unknown', ids: ['id-1', 'id-2'] });
});

test('a new entry behind known ones is sent again without costing a retry', async () => {
  const entries = entriesOf(3);
  await connect().writer.appendEach(entries.slice(0, 2));
  const outOfOrder = JSON.stringify({ type: '/problems/out-of-order', status: 503, stored: false });
  const refuseThird = (text: string, number: number) =>
    number === 1 ? text.split('\n').with(2, outOfOrder).join('\n') : text;
  const { writer, requests } = connect(refuseThird, 0);
  expect(await writer.appendEach(entries)).toMatchObject({ count: 3, last: 3 });
  expect(requests).toMatchObject([{ lines: 3 }, { lines: 1 }]);
});
