import { pino } from 'pino';
import type { MasterEffect, MasterEvent } from '#master/core/events';
import { MasterDriver, type MasterDriverParts } from '#master/driver';
import type { MessageOf, WireMessage } from '#protocol/wire/messages';
import { MemoryLogStore } from '#storage/memory';

const EPOCH = { epoch: 1, reign: 'r', log: 'l' };
const VOTE_REQUEST: MessageOf<'claim'> = {
  type: 'claim',
  ...EPOCH,
  lastIndex: 0,
  lastEpoch: 0,
  lastReign: '',
  lastLog: null,
  lastSeq: 0,
  node: 'master',
  store: 's',
};

/** A driver whose machine answers the next event with these effects, and what became of them. */
function driverOf(effects: MasterEffect[], adapter: Partial<MasterDriverParts['broker']> = {}) {
  const told: MasterEvent['type'][] = [];
  const sent: WireMessage[] = [];
  const lines: Record<string, unknown>[] = [];
  const retention = { start: jest.fn(), stop: jest.fn() };
  const fail = (error: unknown): never => {
    throw error;
  };
  const broker = {
    start: () => undefined,
    close: async () => undefined,
    sendControl: (message: WireMessage) => sent.push(message),
    ...adapter,
  } as unknown as MasterDriverParts['broker'];
  const driver = new MasterDriver({
    machine: {
      httpUrl: '',
      view: { members: [], epoch: { epoch: 1, reign: '' }, identity: null },
      step: (_now, { type }) => {
        told.push(type);
        return effects;
      },
    },
    store: new MemoryLogStore(),
    backups: { isReading: false },
    reader: { moved: () => undefined },
    broker,
    queues: null,
    retention,
    requests: { answer: () => undefined, load: () => undefined },
    pending: { reply: () => undefined },
    logger: pino({ level: 'debug' }, { write: (line) => lines.push(JSON.parse(line)) }),
    fail,
    restart: fail,
  });
  driver.dispatch({ type: 'down' });
  return { driver, told, sent, lines, retention };
}

test('announcements and vote requests go to the control exchange', () => {
  const { sent, lines } = driverOf([{ do: 'broadcast', message: VOTE_REQUEST }]);
  expect(sent).toEqual([VOTE_REQUEST]);
  expect(lines).toEqual([]);
});

test('the broker is asked for the lock once at a time, and the machine hears only that it is held', async () => {
  const answers: ((isHeld: boolean) => void)[] = [];
  const confirmLock = () => new Promise<boolean>((resolve) => answers.push(resolve));
  const { driver, told } = driverOf([{ do: 'confirmLock' }], { confirmLock });
  driver.dispatch({ type: 'down' });
  expect(answers).toHaveLength(1);
  answers[0]?.(false);
  await Promise.resolve();
  driver.dispatch({ type: 'down' });
  expect(answers).toHaveLength(2);
  answers[1]?.(true);
  await Promise.resolve();
  expect(told).toEqual(['down', 'down', 'down', 'lockConfirmed']);
});

test('the log is trimmed by the settings until this node is no master any more', async () => {
  const { driver, retention } = driverOf([]);
  driver.start('');
  expect([retention.start.mock.calls.length, retention.stop.mock.calls.length]).toEqual([1, 0]);
  await driver.stop();
  expect([retention.start.mock.calls.length, retention.stop.mock.calls.length]).toEqual([1, 1]);
});
