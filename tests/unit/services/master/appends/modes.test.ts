/**
 * Pins the response of a whole master to each kind of input in each append mode, and what it then stores.
 * answer-bytes.test.ts has the outcomes that need a cluster.
 */
import pino from 'pino';
import { createMaster } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { MemoryLogStore } from '#storage/memory';
import { eventually } from '#tests/support/eventually';
import { serveMaster } from '#tests/support/http/master-service';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const NDJSON = 'application/x-ndjson';
const around = (line) => `{"message":"before","id":"before"}\n\n${line}\n{"message":"after","id":"after"}`;
const MODES = {
  single: (line) => ['application/json', '', line],
  atomic: (line) => [NDJSON, '', around(line)],
  'atomic, alone': (line) => [NDJSON, '', line],
  separate: (line) => [NDJSON, 'atomic=false', around(line)],
  lines: (line) => [NDJSON, 'atomic=lines', around(`{"entries":[${line}]}\n${line}`)],
};

const m = (fields = {}) => JSON.stringify({ message: 'm', id: 'm', ...fields });
const FAIL_STOP = { 'Rlog-Order': 'producer=p, request=1, failStop=true' };
const BAD_HEADERS = { 'Rlog-Order': 'request=0', 'Rlog-Holds': 'x', 'Idempotency-Key': 'k' };

async function responseTo([type, atomic, body], { query = '', headers = {}, env = {}, isHeld = false }) {
  const fail = (error) => {
    throw error;
  };
  const settings = readMasterSettings({ SECONDARIES: 's1', QUORUM_APPEND: 'false', ...env });
  const logger = pino({ level: 'silent' });
  const node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
  node.start('http://localhost:8000');
  const service = await serveMaster(node, { defaultWriteConcern: 1, messageBytesMax: 100, bodyBytesMax: 5_000 });
  try {
    await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
    await service.send('POST', '/messages', { message: 'old', id: 'old' });
    const holds = isHeld && { 'Rlog-Holds': (await service.ask({ path: '/messages' })).headers['rlog-position'] };
    const path = `/messages?${[atomic, query].filter(Boolean).join('&')}`;
    const sent = { 'Content-Type': type, ...headers, ...holds };
    const answer = await service.ask({ method: 'POST', path, body, headers: sent });
    const named = Object.entries(answer.headers).filter(([name]) => /^(content-type|location|retry|rlog-)/.test(name));
    const stored = (await service.ask({ path: '/messages?from=2' })).json().map(({ id, part }) => [id, part].join(''));
    return `${answer.status} ${named.sort().join(' ')} [${stored.join(' ')}]\n${answer.text}`
      .replace(/"ts":"[^"]+"/g, '"ts":"…"')
      .replace(/[0-9a-f]{16}/g, 'REIGN');
  } finally {
    node.release();
    await service.stop();
    await node.stop();
  }
}

it.each([
  ['every field', m({ stream: 's', type: 't', headers: { k: 'ü\u2028' }, expectedVersion: '0', position: 1 }), {}],
  ['a string', '"m"', {}],
  ['a repeat', m({ id: 'old', message: 'old' }), {}],
  ['the id of another message', m({ id: 'old' }), {}],
  ['the id of an earlier line', m({ id: 'before', message: 'before' }), {}],
  ['a wrong version', m({ stream: 's', expectedVersion: 3 }), {}],
  ['a position ahead', m({ stream: 's', expectedVersion: 0, position: 9 }), {}],
  ['a check', '{"stream":"s","expectedVersion":1,"check":true}', {}],
  ['an expectedSeq', m({ expectedSeq: 2 }), {}],
  ['an expectedSeq in the query', m(), { query: 'expectedSeq=7' }],
  ['a timeout', m({ id: null }), { query: 'w=2&timeoutMs=0' }],
  ['too many nodes', m(), { query: 'w=3' }],
  ['terms that differ from the query', m({ w: 2, timeoutMs: 5, type: 1 }), { query: 'w=1&timeoutMs=6' }],
  ['timeouts that differ beyond the longest wait', m({ timeoutMs: 9e9 }), { query: 'timeoutMs=8000000000' }],
  ['a bulk line with terms', '{"entries":["a","b"],"w":1,"expectedSeq":2}', {}],
  ['a bulk line with every fault', '{"entries":[1,{}],"w":0,"timeoutMs":5,"x":1}', { query: 'w=1&timeoutMs=6' }],
  ['invalid fields', '{"mesage":"m","w":0,"stream":"a b","id":""}', {}],
  ['invalid JSON', '{"message":', {}],
  ['nothing', '', {}],
  ['invalid headers', m({ type: 1 }), { headers: BAD_HEADERS }],
  ['an invalid query too', m({ type: 1 }), { headers: BAD_HEADERS, query: 'w=0&x=1' }],
  ['a large message', m({ message: 'é'.repeat(51) }), {}],
  ['a large message and an invalid query', m({ message: 'é'.repeat(51) }), { query: 'w=0' }],
  ['a large body', m({ headers: { k: 'v'.repeat(5_000) } }), {}],
  ['a large import', `${m()}${' '.repeat(5_000)}`, { headers: { 'Rlog-Import': 'true' } }],
  ['a held token', m({ stream: 's' }), { isHeld: true }],
  ['an invalid line of a fail-stop request', m({ type: 1 }), { headers: FAIL_STOP }],
  ['a conflict in a fail-stop request', m({ id: 'old' }), { headers: FAIL_STOP }],
  ['an overtaking request', m(), { headers: { 'Rlog-Order': 'producer=p, request=2, after=1, failStop=true' } }],
])('%s', async (_, line, request) => {
  const rows = Object.entries(MODES).map(async ([mode, frame]) => `${mode}: ${await responseTo(frame(line), request)}`);
  expect((await Promise.all(rows)).join('\n')).toMatchSnapshot();
});
