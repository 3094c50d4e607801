/** Pins the bytes that clients get for each answer of the core, through every way of asking. */
import pino from 'pino';
import { answerOf } from '#master/broker/appends/answers';
import { dispositionOf } from '#master/broker/appends/disposition';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import type { AppendAnswer } from '#master/core/events';
import { MasterMachine } from '#master/core/master';
import { MemoryLogStore } from '#storage/memory';
import { appendUnit } from '#tests/support/append-unit';
import { eventually } from '#tests/support/eventually';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const STAYING = { hasLeft: false, onLeave: () => undefined };
const BODY = '\n{"message":"a","id":"a"}\n\n{"message":"b","id":"b"}';

let node: MasterNode;
let service: HttpService;
let scripted: AppendAnswer;

beforeAll(async () => {
  const fail = (error: unknown): never => {
    throw error;
  };
  const settings = readMasterSettings({ SECONDARIES: '' });
  const logger = pino({ level: 'silent' });
  node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
  node.start('http://localhost:8000');
  service = await serveMaster(node, { defaultWriteConcern: 1, messageBytesMax: 2_000, bodyBytesMax: 2 ** 16 });
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  await WAYS.bulk();
  const { step } = MasterMachine.prototype;
  jest.spyOn(MasterMachine.prototype, 'step').mockImplementation(function (this: MasterMachine, now, event) {
    if (event.type !== 'append' && event.type !== 'await') return step.call(this, now, event);
    const isOne = event.type === 'await' || event.entries.length === 1;
    const answer = isOne && 'first' in scripted ? { ...scripted, first: scripted.seq } : scripted;
    return [{ do: 'answer', request: event.request, answer }];
  });
});

afterAll(async () => {
  node.release();
  await service.stop();
  await node.stop();
});

async function http(method: string, path: string, body = '', type = 'application/x-ndjson'): Promise<string> {
  const { status, headers, text } = await service.ask({ method, path, body, headers: { 'Content-Type': type } });
  const named = ['content-type', 'location', 'retry-after', 'rlog-position'].filter((name) => name in headers);
  return `${status} ${named.map((name) => `${name}=${headers[name]}`).join(' ')}\n${text}`;
}

const WAYS = {
  single: () => http('POST', '/messages', '{"message":"b","id":"b"}', 'application/json'),
  bulk: () => http('POST', '/messages', BODY),
  separate: () => http('POST', '/messages?atomic=false', BODY),
  concern: () => http('GET', '/messages/2/replication?w=1'),
  amqp: async (): Promise<string> => {
    const outcome = await appendUnit(node, { message: 'b', id: 'b', writeConcern: 1, timeoutMs: null }, STAYING);
    const { status, text } = await answerOf(outcome, node);
    return `${status} ${dispositionOf(outcome).is}\n${text}`;
  },
};

type Way = keyof typeof WAYS;

const APPENDS: readonly Way[] = ['single', 'bulk', 'separate', 'amqp'];
const ALL: readonly Way[] = [...APPENDS, 'concern'];
const HELD = { repeated: false, first: 1, seq: 2, w: 2, acks: ['master'] } as const;
const WAITED = { outcome: 'unresolved', ...HELD, id: 'b' } as const;
const REFUSED = {
  outcome: 'refused',
  detail: 'Why.',
  retryAfterS: 1,
  quorum: { required: 2, alive: 1 },
  missing: [{ id: 's1', status: 'Unhealthy', lastSeenMs: 5, left: true }],
} as const;

it.each<[string, AppendAnswer, readonly Way[]]>([
  ['acknowledged', { outcome: 'acknowledged', ...HELD }, ALL],
  ['repeated', { outcome: 'acknowledged', ...HELD, repeated: true }, APPENDS],
  ['trimmed', { outcome: 'trimmed', first: 1, seq: 2, id: 'b', compared: true }, APPENDS],
  ['timeout', { ...WAITED, problem: 'write-concern-timeout', stored: true }, ALL],
  ['uncommitted timeout', { ...WAITED, first: 3, seq: 4, problem: 'write-concern-timeout', stored: true }, ALL],
  ['trimmed while waiting', { ...WAITED, problem: 'trimmed', stored: true }, ALL],
  ['deposed while waiting', { ...WAITED, problem: 'deposed', stored: 'unknown' }, ALL],
  ['stopped while waiting', { ...WAITED, problem: 'shutting-down', stored: 'unknown' }, ALL],
  ['no quorum', { ...REFUSED, problem: 'no-quorum' }, ALL],
  ['refused retry', { ...REFUSED, problem: 'recovering', quorum: { required: 0, alive: 0 }, stored: 'unknown' }, ALL],
  ['lost', { ...REFUSED, problem: 'lost' }, APPENDS],
  ['unsatisfiable', { outcome: 'unsatisfiable', w: 5, nodes: 3 }, ALL],
  ['unsatisfiable retry', { outcome: 'unsatisfiable', w: 5, nodes: 3, stored: true }, APPENDS],
  ['id-conflict', { outcome: 'id-conflict', lines: [2], seq: 7 }, APPENDS],
  ['id-reserved', { outcome: 'id-reserved', lines: [2] }, APPENDS],
  ['too-large', { outcome: 'too-large', lines: [2], bytesMax: 9 }, APPENDS],
  ['wrong-expected-seq', { outcome: 'wrong-expected-seq', head: 9, stored: 'unknown' }, APPENDS],
  ['wrong-expected-version', { outcome: 'wrong-expected-version', stream: 's', version: 3, seq: 8, line: 2 }, APPENDS],
  ['position-ahead', { outcome: 'position-ahead', commit: 2 }, APPENDS],
  ['ids-known', { outcome: 'ids-known', lines: [2] }, ['bulk']],
  ['ids-expired', { outcome: 'ids-known', lines: [2], idsFrom: 8 }, ['bulk']],
  ['too-many-streams', { outcome: 'too-many-streams' }, ['bulk']],
  ['no-such-entry', { outcome: 'no-such-entry' }, ['concern']],
])('%s', async (_, answer, ways) => {
  scripted = answer;
  const texts: string[] = [];
  for (const way of ways) texts.push(`${way}: ${await WAYS[way]()}`);
  expect(texts.join('\n').replace(/"ts":"[^"]+"/g, '"ts":"…"')).toMatchSnapshot();
});
