/** Appends that name a history: the master refuses them in any other, also one that uses the same epochs. */
import { Appender } from '#client/append/appender';
import { OwnEntries } from '#client/append/own-entries';
import { RlogClient } from '#client/client';
import { Nodes } from '#client/transport/nodes';
import { parseResumePoint, tokenText } from '#protocol/resume-token';
import { all, messagesOf } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let masters: Awaited<ReturnType<typeof startLoneMaster>>[];
let url: string;
let requests: Record<string, string>[];

beforeAll(async () => {
  masters = await Promise.all([startLoneMaster(), startLoneMaster()]);
  // Both logs have the same seqs in the same epoch, and the second one stays the longer.
  for (const [at, master] of masters.entries())
    await new RlogClient({ urls: [master.url] }).appendMany(Array(2 + at * 200).fill('old'));
});
afterAll(() => Promise.all(masters.map(({ stop }) => stop())));
beforeEach(() => {
  url = masters[0].url;
  requests = [];
});

const link = (to, init) => {
  if (init.method === 'POST') requests.push(init.headers);
  return fetch(to.replace('http://log', url), init);
};
const appenderOver = (fetch = link) =>
  new Appender(new Nodes({ urls: ['http://log'], token: null, retryMs: 1_000, fetch }), new OwnEntries());
const stored = async (stream) => messagesOf(await all(new RlogClient({ urls: [url] }).read({ stream })));

async function tokenOf(seq, change = (_token) => ({})) {
  const response = await fetch(`${url}/messages?from=${seq}&limit=1`);
  await response.text();
  const { token } = parseResumePoint(response.headers.get('Rlog-Position'));
  return tokenText({ ...token, ...change(token) });
}

it.each([
  ['another log', () => ({ log: 'ffff' })],
  ['another reign with the same epoch', () => ({ reign: 'ffff' })],
  ['an entry beyond the end', () => ({ seq: 9_999 })],
  ['the start of another log', () => ({ seq: 0, epoch: 0, reign: '', log: 'ffff' })],
])('an append that holds %s is refused', async (_, change) => {
  const append = appenderOver().appendMany([{ stream: 'refused', message: 'x' }], {}, await tokenOf(2, change));
  await expect(append).rejects.toMatchObject({ kind: 'other-history', status: 409, stored: false });
  expect(await stored('refused')).toEqual([]);
});

it('a master that is behind the token asks for a retry', async () => {
  const headers = {
    'Content-Type': 'application/json',
    'Rlog-Holds': await tokenOf(2, () => ({ seq: 999, epoch: 9 })),
  };
  const response = await fetch(`${url}/messages`, { method: 'POST', headers, body: '{"message":"x"}' });
  expect(await response.json()).toMatchObject({ type: '/problems/recovering', stored: 'unknown' });
});

it.each(['', '7', '7:1', Array(65).fill('0-0.0..ff').join()])(
  'the header Rlog-Holds is invalid (%#)',
  async (holds) => {
    const headers = { 'Content-Type': 'application/x-ndjson', 'Rlog-Holds': holds };
    const response = await fetch(`${url}/messages`, { method: 'POST', headers, body: '"x"' });
    expect(await response.json()).toMatchObject({ status: 400, errors: [{ path: 'Rlog-Holds' }] });
  },
);

it('appends with and without tokens share a request, which names the furthest in Rlog-Order too', async () => {
  const tokens = [await tokenOf(1), undefined, await tokenOf(2), await tokenOf(1)];
  const appender = appenderOver();
  await Promise.all(tokens.map((token) => appender.appendMany([{ message: 'x' }], {}, token)));
  expect(requests).toMatchObject([{ 'Rlog-Holds': tokens[2], 'Rlog-Order': expect.stringMatching(/seq=2, epoch=1$/) }]);
});

it('a lost token refuses only its own append, and the others keep their order', async () => {
  const tokens = [undefined, await tokenOf(1, () => ({ reign: 'ffff' })), await tokenOf(2), undefined];
  const appender = appenderOver();
  const ends = await Promise.allSettled(
    tokens.map((token, at) => appender.appendMany([{ stream: 'shared', message: `${at}` }], {}, token)),
  );
  expect(ends.map(({ reason }) => reason?.kind)).toEqual([undefined, 'other-history', undefined, undefined]);
  expect(await stored('shared')).toEqual(['0', '2', '3']);
});

it('a retry that reaches another log is not stored there', async () => {
  const replacing = async (to, init) => {
    const response = await link(to, init);
    if (url === masters[1].url) return response;
    await response.text();
    url = masters[1].url;
    return new Response('', { status: 502 });
  };
  const append = appenderOver(replacing).appendMany([{ stream: 'retried', message: 'x' }], {}, await tokenOf(2));
  await expect(append).rejects.toMatchObject({ kind: 'other-history', stored: 'unknown' });
  expect(await stored('retried')).toEqual([]);
});

it.each(['append', 'appendMany', 'appendEach'])('a writer stops at a replaced log after %s', async (method) => {
  const writer = new RlogClient({ urls: ['http://log'], fetch: link }).writer();
  for (const message of ['a', 'b']) await writer[method](method === 'append' ? message : [message, message]);
  url = masters[1].url;
  await expect(writer.append('c', { stream: method })).rejects.toMatchObject({ kind: 'predecessor-lost' });
  expect(await stored(method)).toEqual([]);
});

it('a writer names the log of its newest receipt, also if that receipt has an earlier epoch', async () => {
  const answers = [
    { token: '1-1.1.aa.old', seq: 1, epoch: 1 },
    { token: '9-5.9.cc.new', seq: 2, epoch: 3 },
    { token: '9-5.9.cc.new', seq: 9, epoch: 5 },
  ];
  const restored = async (_, init) => {
    requests.push(init.headers);
    const { token, ...position } = answers.shift();
    const receipt = { status: 200, ...position, id: JSON.parse(init.body).id, acks: [] };
    return new Response(`${JSON.stringify(receipt)}\n`, {
      headers: { 'Content-Type': 'application/x-ndjson', 'Rlog-Token': token },
    });
  };
  const writer = new RlogClient({ urls: ['http://log'], fetch: restored }).writer();
  for (const message of ['a', 'b', 'c']) await writer.append(message);
  expect(requests.map((headers) => headers['Rlog-Holds'])).toEqual([undefined, '1-1.1.aa.old', '0-5.9.cc.new']);
});
