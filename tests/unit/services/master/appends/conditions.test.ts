/** A condition is honoured or refused, whatever its spelling, place and transport. */
import { RlogClient } from '#client/client';
import { getRlogEventStore } from '#emmett/event-store';
import { appendHeadersOf, readAppend } from '#master/broker/appends/message';
import { wholeMasterForEachTest } from '#tests/support/http/whole-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const HEADER_NAMES = [
  ...[
    'expected_version',
    'ExpectedVersion',
    'expectedversion',
    'expected-version',
    'expected.version',
    'expectedVerison',
  ],
  ...[
    'expectedRevision',
    'expectedStreamVersion',
    'ES-ExpectedVersion',
    'X-Expected-Version',
    'Rlog-Expected-Version',
    'rlog_expected_version',
  ],
  ...[
    'If-Match',
    'Expected-Aggregate-Version',
    'Rlog-Version',
    'Rlog-Hold',
    'If-None-Match',
    'expected_seq',
    'x-expected-seq',
    'Rlog-Expected-Seq',
    'Nats-Expected-Last-Sequence',
  ],
  ...['holds', 'rlog_holds', 'X-Rlog-Order', 'expected-log', 'Rlog_Log', 'Rlog-Atomic', 'rlog_position', 'rlogStream'],
  ...['X-Idempotency-Key', 'idempotency_key', 'Rlog-Id', 'write-concern', 'Rlog-W'],
];
const NAMES = [...HEADER_NAMES, 'expectedVersion\u200b', '\ufeffrlog-expected-version', 'expected version', 'w\u00a0'];
const FOREIGN = [
  'expect-ct',
  'x-envoy-expected-rq-timeout-ms',
  'x-expected-size',
  'expected-region',
  'x-api-version',
  'version',
  'id',
  'type',
  'stream',
  'order',
  'log',
  'seq',
  'rlogin',
];

describe('over HTTP', () => {
  const service = wholeMasterForEachTest();
  const count = async () => (await service().ask({ path: '/messages' })).json().length;
  const post = (path: string, type: string, body: unknown, more: object = {}) =>
    service().ask({ method: 'POST', path, headers: { 'Content-Type': type, ...more }, body: JSON.stringify(body) });
  const [JSON_TYPE, NDJSON] = ['application/json', 'application/x-ndjson'];
  const ENTRY = { message: 'm', stream: 's' };

  test('no other name in a body, line, check or query stores anything', async () => {
    for (const name of NAMES) {
      const line = { ...ENTRY, [name]: 7 };
      const check = { stream: 's', expectedVersion: 0, check: true, [name]: 7 };
      const query = `/messages?${encodeURIComponent(name)}=7`;
      const answers = await Promise.all([
        post('/messages', JSON_TYPE, line),
        post('/messages', NDJSON, line),
        post('/messages?atomic=false', NDJSON, line),
        post('/messages?atomic=lines', NDJSON, { entries: [ENTRY, check] }),
        post('/messages?atomic=lines', NDJSON, { entries: [ENTRY], [name]: 7 }),
        post(query, JSON_TYPE, ENTRY),
        post(query, NDJSON, ENTRY),
        post('/log/trim', JSON_TYPE, { before: 1, [name]: 7 }),
      ]);
      expect([name, answers.map((answer) => answer.json().status)]).toEqual([name, answers.map(() => 400)]);
    }
    expect(await count()).toBe(0);
  });

  test('the right name in the wrong place stores nothing', async () => {
    const answers = await Promise.all([
      post('/messages?expectedVersion=7', JSON_TYPE, ENTRY),
      post('/messages?atomic=lines', NDJSON, { entries: [ENTRY], expectedVersion: 7 }),
      post('/messages', NDJSON, { ...ENTRY, expectedSeq: 7 }),
      post('/messages?stream=s&expectedVersion=7', 'text/plain', 'm'),
    ]);
    expect(answers.map((answer) => answer.json().status)).toEqual([400, 400, 400, 415]);
    expect(await count()).toBe(0);
  });

  test('a header that is meant as a parameter is refused by name', async () => {
    for (const name of [...HEADER_NAMES, 'expectedVersion', 'expectedSeq', 'w', 'atomic', 'position'])
      for (const type of [JSON_TYPE, NDJSON]) {
        const problem = (await post('/messages', type, ENTRY, { [name]: '7' })).json();
        expect(problem).toMatchObject({ status: 400, stored: false, errors: [{ path: name.toLowerCase() }] });
      }
    expect(await count()).toBe(0);
  });

  test('foreign, empty and repeating headers, and null, are no conditions', async () => {
    const headers = {
      ...Object.fromEntries(FOREIGN.map((name) => [name, '7'])),
      Expect: '100-continue',
      'If-Match': '',
      'Idempotency-Key': 'k',
      'X-Idempotency-Key': 'k',
    };
    expect((await post('/messages', JSON_TYPE, { ...ENTRY, expectedVersion: null }, headers)).status).toBe(201);
  });

  test('other requests refuse the conditions that they do not check', async () => {
    for (const name of ['If-Match', 'Rlog-Holds', 'Rlog-Order', 'Expected-Seq', 'Rlog_Log'])
      expect((await post('/log/trim', JSON_TYPE, { before: 1 }, { [name]: '7' })).status).toBe(400);
    expect((await service().ask({ path: '/messages', headers: { 'Rlog-Holds': '7' } })).status).toBe(400);
    expect((await service().ask({ path: '/messages', headers: { 'If-None-Match': '"7"' } })).status).toBe(200);
  });

  test('a condition that is given in two ways must hold in both', async () => {
    await post('/messages', JSON_TYPE, ENTRY);
    const token = (await service().ask({ path: '/messages' })).headers['rlog-position'];
    expect((await post('/messages', JSON_TYPE, ENTRY, { 'Rlog-Holds': token, 'Last-Event-ID': 'x' })).status).toBe(400);
    const { log } = (await service().ask({ path: '/health' })).json();
    const answer = await post(`/in-log/${log}/messages`, JSON_TYPE, ENTRY, { 'Rlog-Log': 'other' });
    expect(answer.json()).toMatchObject({ type: '/problems/wrong-log', expectedLog: 'other' });
  });

  test('no call of the client ignores another name', async () => {
    const log = new RlogClient({ urls: [service().url] });
    const update = { streams: ['s'], initial: () => 0, evolve: () => 0 };
    for (const name of ['expected_version', 'ExpectedVersion', 'expectedRevision', 'expectedVersion\u200b']) {
      const given = { stream: 's', [name]: 7 };
      const calls = await Promise.allSettled([
        log.append('m', given),
        log.session().append('m', given),
        log.writer().append('m', given),
        log.writer().appendEach([{ message: 'm', ...given }]),
        log.appendMany([{ message: 'm', ...given }]),
        log.appendMany([ENTRY], { [name]: 7 }),
        log.appendMany([ENTRY], { expectedVersion: 7 }),
        log.json().append(1, given),
        getRlogEventStore(log).appendToStream('s', [{ type: 't', data: {} }], given),
        log.events().appendMany([{ type: 't', value: 1, ...given }]),
        log.update({ ...update, decide: () => [{ message: 'm', ...given }] }),
        log.update({ ...update, decide: () => [ENTRY], [name]: 7 }),
      ]);
      expect(calls.map(({ status }) => status)).toEqual(calls.map(() => 'rejected'));
    }
    expect(await count()).toBe(0);
  });

  test('a condition of the client may be a getter of a class', async () => {
    class Guarded {
      get expectedSeq() {
        return 7;
      }
    }
    const log = new RlogClient({ urls: [service().url] });
    await expect(log.appendMany(['m'], new Guarded())).rejects.toMatchObject({ kind: 'wrong-expected-seq' });
    await expect(log.json().append(1, new Guarded())).rejects.toMatchObject({ kind: 'wrong-expected-seq' });
    const delayed = log.json(async (value) => value).appendMany([{ value: 1 }], new Guarded());
    await expect(delayed).rejects.toMatchObject({ kind: 'wrong-expected-seq' });
    const line = Object.assign(new Guarded(), ENTRY);
    await expect(log.writer().appendEach([line])).rejects.toMatchObject({ kind: 'wrong-expected-seq' });
  });
});

describe('over AMQP', () => {
  function read(headers: object) {
    const properties = { messageId: 'a', headers: { 'rlog-stream': 's', ...headers } } as never;
    return readAppend({ properties, content: Buffer.from('m') }, { messageBytesMax: 100, logName: 'rlog' });
  }

  test.each([...NAMES, 'expectedVersion', 'Idempotency-Key'])(
    'the header %j is refused, and stays in the copy',
    (name) => {
      for (const value of [7, '7', Buffer.from('7'), false, { '!': 'timestamp', value: 7 }, [7]])
        expect(read({ [name]: value })).toMatchObject({ problem: { members: { errors: [{ path: name }] } } });
      expect(appendHeadersOf({ [name]: 7 })).toEqual({ [name]: '7' });
    },
  );

  test('the refusal names the proper header', () => {
    const detail = 'position: is not read; give the value as rlog-position';
    expect(read({ 'rlog-expected-version': 1, position: 3 })).toMatchObject({ problem: { detail } });
  });

  test.each([
    Object.fromEntries([...FOREIGN, 'position', 'atomic'].map((name) => [name, 7])),
    { expectedVersion: null, 'rlog-expected-version': null },
    { expectedVersion: '7', 'rlog-expected-version': 7, 'Idempotency-Key': 'a' },
  ])('foreign, void and repeating headers pass: %#', (headers) => {
    expect(read(headers)).toHaveProperty('request');
  });
});
